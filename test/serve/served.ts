/** A cluster within this process. Its nodes run as with `synod serve`, each with its own settings. */
import { Effect, Exit, Layer, References, Scope } from "effect"
import { onTestFinished } from "vitest"
import { deployed } from "./fixture.ts"
import { freePorts } from "../cli/program.ts"

/** The nodes. */
export const names = ["a", "b", "c"] as const

/** A node's name. */
export type Name = typeof names[number]

/** Settings by name. An empty one counts as not set. */
export type Lines = Readonly<Record<string, string>>

/** A running cluster. */
export interface Served {
  /** The address of each node for clients: `HOST:PORT`. */
  readonly addresses: ReadonlyArray<string>
  /**
   * Restarts one node after the other with these further settings. While a node is down, the two others must accept a
   * write. So each step shows that nodes with the old and the new settings work together.
   */
  readonly restart: (linesOf: (name: Name) => Lines) => Promise<void>
}

/**
 * Runs three nodes until the test has finished, with their disks in a directory. `write` writes something at the
 * address of a node, and returns when that is done.
 */
export const serveThree = async (
  directory: string,
  linesOf: (name: Name) => Lines,
  write: (address: string) => Promise<void>,
): Promise<Served> => {
  const port = freePorts()
  const portOf = (name: Name) => port + names.indexOf(name)
  const addressOf = (name: Name) => `127.0.0.1:${100 + portOf(name)}`
  const members = names.map((name) => `${name}=127.0.0.1:${portOf(name)}:${100 + portOf(name)}`).join(", ")
  const lines = new Map<Name, Lines>()
  const running = new Map<Name, Scope.Closeable>()

  const start = (name: Name, more: Lines, disk: string) =>
    Effect.gen(function* () {
      const common = { node: name, members, secret: "correct horse battery staple", directory: `${directory}/${name}` }
      const all = { ...lines.get(name), ...more }
      lines.set(name, all)
      const flags = Object.fromEntries(Object.entries({ ...common, ...all, disk }).filter(([, value]) => value !== ""))
      const scope = yield* Scope.make()
      running.set(name, scope)
      yield* Layer.buildWithScope(deployed(flags), scope)
    }).pipe(
      Effect.provideService(References.MinimumLogLevel, "None"),
      Effect.runPromise,
    )
  const stop = (name: Name) => {
    const scope = running.get(name)
    running.delete(name)
    return scope === undefined ? Promise.resolve() : Effect.runPromise(Scope.close(scope, Exit.void))
  }

  onTestFinished(async () => {
    for (const name of names) await stop(name)
  })
  for (const name of names) await start(name, linesOf(name), "new")
  for (const name of names) await write(addressOf(name))
  return {
    addresses: names.map(addressOf),
    restart: async (linesOf) => {
      for (const name of names) {
        await stop(name)
        for (const other of names) if (other !== name) await write(addressOf(other))
        await start(name, linesOf(name), "existing")
        await write(addressOf(name))
      }
    },
  }
}
