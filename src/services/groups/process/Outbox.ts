/**
 * Everything that a process tells the service about its groups. One call is under way at a time, and is repeated until it is
 * answered. So each letter is sent once and in order, and those that wait meanwhile share the next call.
 *
 * @module
 */
import { Deferred, Effect } from "effect"
import type { CallError, Rejected, TokenRefused } from "../../../replicated/client/errors.ts"
import type { LimitExceeded } from "../../LimitExceeded.ts"
import { mostLength, mostLetters, mostParcels } from "../limits.ts"
import type { Letter, Parcel, ProcessExpired } from "../service/messages.ts"
import type { Client } from "../service/ProcessGroups.ts"
import type { Lease } from "./Lease.ts"
import { Line } from "./Line.ts"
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
  readonly onDone: Effect.Effect<unknown>
  readonly onRefused: (refusal: Refusal) => Effect.Effect<unknown, Loss>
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
  /** Puts the letter in line at once. The result waits while the line is too long. */
  readonly post: (post: Post) => Effect.Effect<void>
  readonly join: (joining: Joining) => Effect.Effect<void, Refusal>
  /** The member leaves even if the caller stops waiting. */
  readonly leave: (seat: number) => Effect.Effect<void>
  /** Makes the calls. */
  readonly run: Effect.Effect<never, Loss>
}

const giveUp = ({ message }: Refusal) => Effect.fail(broken(`a call was refused (${message})`))

export const make = (client: Client, { id, retries }: Lease): Outbox => {
  const line = new Line<Post | Errand>()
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
      ? Effect.catchTag(insist((turn) => client.Send({ ...turn, parcels: next.parcels })), refusals, giveUp)
      : insist(next.call).pipe(Effect.andThen(next.onDone), Effect.catchTag(refusals, next.onRefused))
  return {
    post: (post) => line.add(post),
    join: Effect.fnUntraced(function* (joining) {
      const done = yield* Deferred.make<void, Refusal>()
      yield* line.add({
        call: (turn) => client.Join({ ...turn, ...joining }),
        onDone: Deferred.succeed(done, undefined),
        onRefused: (refusal) => Deferred.fail(done, refusal),
      })
      yield* Deferred.await(done)
    }),
    leave: (seat) => {
      const done = Deferred.makeUnsafe<void>()
      const onDone = Deferred.succeed(done, undefined)
      // After a refusal, the others would wait for this member as long as the lease is renewed.
      line.add({ call: (turn) => client.Leave({ ...turn, seat }), onDone, onRefused: giveUp })
      return Deferred.await(done)
    },
    run: line.takeAll.pipe(
      Effect.flatMap((items) => Effect.forEach(batched(items), perform, { discard: true })),
      Effect.forever,
      Effect.ensuring(line.close),
    ),
  }
}
