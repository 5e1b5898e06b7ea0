/**
 * The systems that the suite compares: their servers, and the process that makes transfers on them.
 *
 * @module
 */
import { Effect, type FileSystem, type Scope } from "effect"
import { type Process, type ProcessFailed, type Spawner, start } from "../../src/internal/Process.ts"
import { place } from "../live/SynodCluster.ts"
import { startPostgres } from "../stores/servers.ts"
import type { Both } from "./Banks.ts"
import { type Backend, connections, Figures, type Order, Ready } from "./orders.ts"

/** A system that takes orders. */
export interface Running {
  /** The addresses of each bank's servers, with commas between them. */
  readonly urls: Both<string>
  /** The client and all nodes of Synod, by name. */
  readonly processes: ReadonlyMap<string, Process>
  readonly follow: (order: Order) => Effect.Effect<Figures, ProcessFailed>
}

/** A column of the tables. */
export interface System {
  readonly title: string
  /** Starts it. The flags go to every process of Deno. */
  readonly start: (
    flags: ReadonlyArray<string>,
  ) => Effect.Effect<Running, unknown, FileSystem.FileSystem | Spawner | Scope.Scope>
}

const startClient = Effect.fnUntraced(function* (
  backend: Backend,
  urls: Both<string>,
  flags: ReadonlyArray<string>,
  nodes: ReadonlyArray<readonly [string, Process]>,
) {
  const client = yield* start({
    command: Deno.execPath(),
    args: ["run", "--quiet", "-A", ...flags, "bench/transactions/clientMain.ts", backend, urls.paris, urls.tokyo],
  })
  yield* client.hear(Ready)
  return {
    urls,
    processes: new Map([["client", client], ...nodes]),
    follow: (order) => Effect.andThen(client.say(order), client.hear(Figures)),
  } satisfies Running
})

const synod = (size: number): System["start"] =>
  Effect.fnUntraced(function* (flags) {
    const program = [...flags, "bench/transactions/nodeMain.ts", "serve", "--log-level", "warn"]
    const places = { paris: yield* place({ program, size }), tokyo: yield* place({ program, size }) }
    const urls = { paris: places.paris.urls.join(), tokyo: places.tokyo.urls.join() }
    const serve = (cluster: keyof typeof urls, other: keyof typeof urls) =>
      Effect.forEach(places[cluster].members, (member) =>
        Effect.map(
          places[cluster].serve(member, "new", {
            cluster,
            clusters: `${other}=${urls[other].replaceAll("ws://", "")}`,
          }),
          (node) => [`${cluster} ${member}`, node] as const,
        ))
    return yield* startClient("synod", urls, flags, [
      ...yield* serve("paris", "tokyo"),
      ...yield* serve("tokyo", "paris"),
    ])
  })

const postgres = (backend: Backend): System["start"] =>
  Effect.fnUntraced(function* (flags) {
    const server = startPostgres("-c", `max_prepared_transactions=${connections}`)
    return yield* startClient(backend, yield* Effect.all({ paris: server, tokyo: server }), flags, [])
  })

/** The systems, by their names on the command line. */
export const systems = {
  "synod": { title: "Synod, 3 nodes", start: synod(3) },
  "synod-single": { title: "Synod, 1 node", start: synod(1) },
  "postgres-both": { title: "PostgreSQL, both prepare", start: postgres("postgres-both") },
  "postgres-one": { title: "PostgreSQL, one prepares", start: postgres("postgres-one") },
} as const satisfies Record<string, System>
