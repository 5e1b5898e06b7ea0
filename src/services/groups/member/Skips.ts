/**
 * The messages on which `apply` has failed. A member skips such a message, and tells the others. If all members with a
 * state do so, their states are still equal. Otherwise this one has diverged, and must leave. Until it knows which, it
 * shows its state to nobody.
 *
 * @module
 */
import { Cause, Deferred, Effect, Latch } from "effect"
import type { Seat } from "../Connection.ts"
import { skipTimeoutMs } from "../limits.ts"
import type { Peer, View } from "../Member.ts"
import { signal } from "./Flow.ts"
import { summaryOf } from "./summaryOf.ts"

interface Skip {
  readonly defect: unknown
  /** The ids of the members that have not said that they skip it. */
  readonly missing: Set<number>
  readonly agreed: Deferred.Deferred<void>
  /** Done when all earlier ones are agreed too. */
  readonly settled: Deferred.Deferred<void>
}

export class Skips {
  /** Waits until the present state is known to be that of the group; `undefined` if it is. */
  settled: Effect.Effect<void> | undefined
  /** By the text of their signal, the oldest first. */
  private readonly open = new Map<string, Skip>()
  private readonly hasAny = Latch.makeUnsafe()
  private readonly post: Seat["post"]

  /** Dies with the defect of a message that not all members skip. */
  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function* () {
    yield* this.hasAny.await
    this.hasAny.closeUnsafe()
    for (const [text, { agreed, defect, settled }] of this.open) {
      yield* Effect.timeoutOrElse(Deferred.await(agreed), { duration: skipTimeoutMs, orElse: () => Effect.die(defect) })
      this.open.delete(text)
      if (this.open.size === 0) this.settled = undefined
      yield* Deferred.succeed(settled, undefined)
      yield* Effect.logWarning(`all members have skipped a message: ${JSON.stringify(summaryOf(Cause.die(defect)))}`)
    }
  }))

  constructor(post: Seat["post"]) {
    this.post = post
  }

  /** Skips a message. Throws its defect if this member is the only one to know, so that the sender sees it leave. */
  add(from: Peer, number: number, { members }: View, defect: unknown): void {
    const missing = new Set(members.filter(({ hasState }) => hasState).map(({ id }) => id))
    if (missing.size === 1 && !from.hasState) throw defect
    const [text, settled] = [`skips ${from.id} ${number}`, Deferred.makeUnsafe<void>()]
    this.open.set(text, { defect, missing, agreed: Deferred.makeUnsafe(), settled })
    this.settled = Deferred.await(settled)
    this.hasAny.openUnsafe()
    this.post(null, signal(text))
  }

  /** Takes the text of a signal. */
  hear({ id }: Peer, text: string): void {
    const skip = this.open.get(text)
    if (skip?.missing.delete(id) === true && skip.missing.size === 0) Deferred.doneUnsafe(skip.agreed, Effect.void)
  }
}
