/**
 * Clients that run one operation after another until they are stopped.
 *
 * @module
 */
import { Clock, Effect, Fiber, Layer, Random, type Scope } from "effect"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { type Counts, mostPauseMs, type Options, shortTimeout, timeout } from "./Load.ts"

/** How an operation ended. */
export type Outcome = keyof Counts

/** Running clients. */
export interface Workers {
  readonly counts: () => Counts
  /** The number of answers received by each client that knows all nodes. */
  readonly progress: () => ReadonlyArray<number>
  readonly stop: Effect.Effect<void>
}

/** How long a client lives before a new one replaces it, which has to find the leader again. */
const [leastLifeMs, mostLifeMs] = [500, 10_000]

/**
 * Starts `clients` clients that must make progress, and `further` ones that need not. `begin` connects a client anew, and
 * returns the operation that it repeats.
 */
export const repeat: (
  clients: number,
  further: number,
  begin: (client: number) => Effect.Effect<Effect.Effect<Outcome>, never, Scope.Scope>,
) => Effect.Effect<Workers, never, Scope.Scope> = Effect.fnUntraced(
  function* (clients, further, begin) {
    const clock = yield* Clock.Clock
    const counts = { answered: 0, refused: 0, unknown: 0 }
    const progress = new Array<number>(clients).fill(0)
    let isStopped = false

    const life = Effect.fnUntraced(function* (client: number) {
      const operation = yield* begin(client)
      const endMs = monotonicMs(clock) + (yield* Random.nextBetween(leastLifeMs, mostLifeMs))
      while (!isStopped && monotonicMs(clock) < endMs) {
        const outcome = yield* operation
        counts[outcome]++
        const answers = progress[client]
        if (outcome === "answered" && answers !== undefined) progress[client] = answers + 1
        yield* Effect.sleep(yield* Random.nextBetween(0, mostPauseMs))
      }
    }, Effect.scoped)
    const work = Effect.fnUntraced(function* (client: number) {
      while (!isStopped) yield* life(client)
    })
    const fibers = yield* Effect.all(
      Array.from({ length: clients + further }, (_, client) => Effect.forkScoped(work(client))),
    )
    return {
      counts: () => ({ ...counts }),
      progress: () => [...progress],
      stop: Effect.suspend(() => {
        isStopped = true
        return Effect.forEach(fibers, Fiber.join, { discard: true })
      }),
    }
  },
)

/**
 * Starts clients that know all `urls`, and one client for each address in `alone` that knows only that node. Such a
 * client stays when the others have found a new leader, so it notices stale answers. Each client repeats the operation.
 */
export const start = (
  { clients, connect }: Options,
  urls: ReadonlyArray<string>,
  alone: ReadonlyArray<string>,
  operation: (client: number) => Effect.Effect<Outcome, never, ReplicatedClient>,
): Effect.Effect<Workers, never, Scope.Scope> =>
  repeat(clients, alone.length, (client) => {
    const url = alone[client - clients]
    const layer = url === undefined ? connect(urls, timeout) : connect([url], shortTimeout)
    // The cluster's own addresses are always valid.
    return Effect.map(Effect.orDie(Layer.build(layer)), (context) => Effect.provideContext(operation(client), context))
  })
