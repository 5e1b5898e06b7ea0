/**
 * A process of `workerd` that serves counters as Durable Objects.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { ProcessFailed, start } from "../../../src/internal/Process.ts"
import { at } from "../../../src/testing/compare/at.ts"
import { temporaryDirectory } from "../../harness/temporaryDirectory.ts"
import { freePorts, hostname } from "../../live/ports.ts"

/** The version of its npm package. That is not in `deno.json`, since every clone would then install a program of 150 MB. */
export const version = "1.20270101.1"

/** Installs the package in Deno's cache, unless it is there, and returns the path of its program. */
const install = Effect.scoped(Effect.gen(function* () {
  const script = `import workerd from "npm:workerd@${version}"; console.log(JSON.stringify(workerd.default))`
  const args = ["eval", "--quiet", "--no-config", "--no-lock", "--node-modules-dir=none", script]
  return yield* (yield* start({ command: Deno.execPath(), args })).hear(Schema.String)
})).pipe(
  Effect.mapError(({ command, problem }) =>
    new ProcessFailed({
      command,
      problem: `${problem}\nthe first run downloads workerd, so it needs a package registry`,
    })
  ),
)

const Listening = Schema.Struct({ event: Schema.Literal("listen") })

/** Starts it on a new directory, and waits until it listens. */
export const startWorkerd = Effect.gen(function* () {
  const address = `${hostname}:${at(yield* freePorts(1), 0)}`
  const { hear, pid } = yield* start({
    command: yield* install,
    args: [
      "serve",
      "bench/actors/workerd/config.capnp",
      `--socket-addr=http=${address}`,
      `--directory-path=data=${yield* temporaryDirectory}`,
      "--control-fd=1",
    ],
  })
  yield* hear(Listening)
  return { pid, url: `http://${address}` }
})
