/**
 * Everything that a process tells the service about its groups. One call is under way at a time, and is repeated until it is
 * answered. So each letter is sent once and in order, and those that wait meanwhile share the next call.
 *
 * @module
 */
import { Deferred, Effect, Queue } from "effect"
import type { CallError, Rejected, TokenRefused } from "../../../replicated/client/errors.ts"
import type { LimitExceeded } from "../../LimitExceeded.ts"
import { mostLength, mostLetters, mostParcels, mostUnsent } from "../limits.ts"
import type { Letter, Parcel, ProcessExpired } from "../service/messages.ts"
import type { Client } from "../service/ProcessGroups.ts"
import type { Lease } from "./Lease.ts"
import { broken, expired, type Loss } from "./Loss.ts"

/** A letter from the member in a seat. */
export interface Post extends Omit<Parcel, "letters"> {
  readonly letter: Letter
}

/** A request to join. */
export type Joining = Omit<Parameters<Client["Join"]>[0], "lease" | "turn">

/** The service will not take this call, however often it is repeated. */
export type Refusal = LimitExceeded | Rejected | TokenRefused

type Turn = { readonly lease: string; readonly turn: number }
type Call = (turn: Turn) => Effect.Effect<void, ProcessExpired | LimitExceeded | CallError>

/** A join or a leave, and its caller. */
interface Errand {
  readonly call: Call
  readonly done: Deferred.Deferred<void, Refusal>
}

/** The letters for one call. */
class Batch {
  readonly parcels: Array<Parcel & { readonly letters: Array<Letter> }> = []
  private letters = 0
  private length = 0

  /** Returns false if the batch has no room for it. */
  add({ letter, seat, to }: Post): boolean {
    const last = this.parcels.at(-1)
    const isAlike = last?.seat === seat && last.to === to
    const isFull = this.letters === mostLetters || (!isAlike && this.parcels.length === mostParcels)
    if (isFull || this.length + letter.text.length > mostLength) return false
    if (isAlike) last.letters.push(letter)
    else this.parcels.push({ seat, to, letters: [letter] })
    this.letters++
    this.length += letter.text.length
    return true
  }
}

const batched = (items: ReadonlyArray<Post | Errand>): ReadonlyArray<Batch | Errand> => {
  const calls: Array<Batch | Errand> = []
  for (const item of items) {
    const last = calls.at(-1)
    if ("call" in item) calls.push(item)
    else if (!(last instanceof Batch && last.add(item))) {
      const batch = new Batch()
      if (!batch.add(item)) throw new Error(`a letter of ${item.letter.text.length} characters fits into no call`)
      calls.push(batch)
    }
  }
  return calls
}

/** The calls of a process. Their callers must stop waiting when `run` ends. */
export interface Outbox {
  /** Returns when the letter is in line. */
  readonly post: (post: Post) => Effect.Effect<void>
  readonly join: (joining: Joining) => Effect.Effect<void, Refusal>
  readonly leave: (seat: number) => Effect.Effect<void, Refusal>
  /** Makes the calls. */
  readonly run: Effect.Effect<never, Loss>
}

export const make: (client: Client, lease: Lease) => Effect.Effect<Outbox> = Effect.fnUntraced(
  function* (client, { id, retries }) {
    const queue = yield* Queue.bounded<Post | Errand>(mostUnsent)
    let turns = 0
    const insist = (call: Call): Effect.Effect<void, Loss | Refusal> =>
      call({ lease: id, turn: ++turns }).pipe(
        Effect.retry({
          while: ({ _tag }) => _tag === "Unavailable" || _tag === "OutcomeUnknown" || _tag === "SessionExpired",
          schedule: retries,
        }),
        Effect.catchTag(["Unavailable", "OutcomeUnknown", "SessionExpired"], Effect.die),
        Effect.catchTag("ProcessExpired", () => Effect.fail(expired())),
      )
    const refusals = ["LimitExceeded", "Rejected", "TokenRefused"] as const
    const perform = (next: Batch | Errand): Effect.Effect<unknown, Loss> =>
      next instanceof Batch
        ? insist((turn) => client.Send({ ...turn, parcels: next.parcels })).pipe(
          Effect.catchTag(refusals, ({ message }) => Effect.fail(broken(`a call was refused (${message})`))),
        )
        : insist(next.call).pipe(
          Effect.andThen(Deferred.succeed(next.done, undefined)),
          Effect.catchTag(refusals, (refusal) => Deferred.fail(next.done, refusal)),
        )
    const errand = Effect.fnUntraced(function* (call: Call) {
      const done = yield* Deferred.make<void, Refusal>()
      yield* Queue.offer(queue, { call, done })
      yield* Deferred.await(done)
    })
    return {
      post: (post) => Queue.offer(queue, post),
      join: (joining) => errand((turn) => client.Join({ ...turn, ...joining })),
      leave: (seat) => errand((turn) => client.Leave({ ...turn, seat })),
      run: Queue.takeAll(queue).pipe(
        Effect.flatMap((items) => Effect.forEach(batched(items), perform, { discard: true })),
        Effect.forever,
        Effect.ensuring(Queue.shutdown(queue)),
      ),
    }
  },
)
