/**
 * Starts the backends on this machine. Each function returns the address of a server that answers.
 *
 * @module
 */
import { resolve } from "node:path"
import { Effect, Schedule } from "effect"
import { output, ProcessFailed, start } from "../../src/internal/Process.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { freePorts, hostname } from "../live/ports.ts"
import { place } from "../live/SynodCluster.ts"

const commandOf = (...[command = "", ...args]: ReadonlyArray<string>) => ({ command, args })

const untilSuccess = (...command: ReadonlyArray<string>) =>
  Effect.retry(output(commandOf(...command)), { schedule: Schedule.spaced("200 millis"), times: 100 })

const needing = (name: string) =>
  Effect.mapError(({ message }: Error) =>
    new ProcessFailed({ command: name, problem: `${message}\nif it is missing, install it: apt-get install ${name}` })
  )

/** Three nodes that sync every write. */
export const startSynod = Effect.gen(function* () {
  const { members, serve, urls } = yield* place({
    program: ["examples/effect/group.ts", "serve", "--log-level", "warn"],
  })
  for (const member of members) yield* serve(member, "new")
  return urls.join(",")
})

/** One server, with its defaults and these flags. */
export const startRedis = (...flags: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const [directory, [port]] = [yield* temporaryDirectory, yield* freePorts(1)]
    yield* start(commandOf("redis-server", "--bind", hostname, "--port", `${port}`, "--dir", directory, ...flags))
    yield* untilSuccess("redis-cli", "-h", hostname, "-p", `${port}`, "ping")
    return `redis://${hostname}:${port}`
  }).pipe(needing("redis-server"))

/** One server with its defaults, which sync every commit, and these flags. */
export const startPostgres = (...flags: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const [directory, [port]] = [resolve(yield* temporaryDirectory), yield* freePorts(1)]
    const bin = (yield* output(commandOf("pg_config", "--bindir"))).trim()
    // PostgreSQL does not run as root.
    const isRoot = (yield* output(commandOf("id", "-u"))).trim() === "0"
    const asUser = isRoot ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : []
    if (isRoot) yield* output(commandOf("chown", "postgres", directory))
    yield* output(commandOf(...asUser, `${bin}/initdb`, "-D", directory, "-U", "bench", "-E", "UTF8", "--auth=trust"))
    yield* start(
      commandOf(...asUser, `${bin}/postgres`, "-D", directory, "-h", hostname, "-p", `${port}`, "-k", "", ...flags),
    )
    yield* untilSuccess(`${bin}/pg_isready`, "-h", hostname, "-p", `${port}`)
    return `postgres://bench@${hostname}:${port}/postgres`
  }).pipe(needing("postgresql"))
