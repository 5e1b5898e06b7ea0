/**
 * Spreads streams of answers over several clients. The live queries of one client show one moment and share one turn at the
 * leader, so a costly one delays the others. A client for each stream would cost a socket to the leader for each.
 *
 * @module
 */
import { Array as Arr, Effect, Order, type Scope } from "effect"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { withOwnLiveQueries } from "../../replicated/client/siblings.ts"

const maxClients = 64

/** So one caller cannot reach the streams of all others. */
const maxClientsPerCaller = 16

interface Slot {
  readonly client: ReplicatedClientService
  /** The caller of each of its streams. */
  readonly callers: Array<string>
}

/** Lends a caller's stream the least used client. */
export type LiveClients = (caller: string) => Effect.Effect<ReplicatedClientService, never, Scope.Scope>

const byUse = Order.mapInput(Order.Number, ({ callers }: Slot) => callers.length)

/** Each client connects at its first use. */
export const make: (client: ReplicatedClientService) => Effect.Effect<LiveClients, never, Scope.Scope> = Effect
  .fnUntraced(function* (client) {
    const makeSlot = Effect.map(withOwnLiveQueries(client), (own): Slot => ({ client: own, callers: [] }))
    const slots = yield* Effect.all(Arr.replicate(makeSlot, maxClients))
    const enter = (caller: string): Slot => {
      const used = slots.filter(({ callers }) => callers.includes(caller))
      const slot = Arr.min(used.length >= maxClientsPerCaller && Arr.isArrayNonEmpty(used) ? used : slots, byUse)
      slot.callers.push(caller)
      return slot
    }
    return (caller) =>
      Effect.acquireRelease(
        Effect.sync(() => enter(caller)),
        ({ callers }) => Effect.sync(() => callers.splice(callers.indexOf(caller), 1)),
      ).pipe(Effect.map((slot) => slot.client))
  })
