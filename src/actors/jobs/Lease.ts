/**
 * A worker's end of the lease on one attempt.
 *
 * @module
 */
import { type Clock, Effect, Option, Schedule, Stream } from "effect"
import { retryThroughOutage } from "../../effect/calls.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { CallError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Intake } from "./Intake.ts"
import { pieceLength, renewalMs, trustedMs } from "./limits.ts"
import type { Claimed, Held, Outcome, Source } from "./procedures.ts"
import type { TransferWindow } from "./TransferWindow.ts"

/** Most attempts have ended by then, and need no live query. */
const watchAfterMs = 100

/** A result still counts after its lease, so a worker tries this much longer to report it. */
const lateReportMs = 300_000

/** The part of an extension that a worker counts on. The service's time may run faster than its clock. */
const trustedShare = 0.9

const trustedMsWith = (extensionMs = 0): number => trustedMs + trustedShare * extensionMs

/** Reaches the jobs of a type of actor in whichever partition has them. */
export interface Owner {
  readonly client: Effect.Success<Source["client"]>
  readonly live: Source["live"]
  readonly transfers: TransferWindow
}

/** Why an attempt must stop: its job no longer wants it, or another one may soon begin. */
export type Recall = "withdrawn" | "expired"

/** Repeats a call. The end of the lease interrupts that. */
const untilAnswered = <A, E>(call: Effect.Effect<A, E>): Effect.Effect<A> =>
  call.pipe(Effect.sandbox, Effect.retry(Schedule.spaced("200 millis")), Effect.orDie)

export class Lease {
  private readonly held: Held
  private trustedMs: number
  private readonly owner: Owner
  private readonly clock: Clock.Clock
  /** When the last call that granted it was sent, by the monotonic clock. */
  private grantedMs: number

  constructor({ extensionMs, held }: Claimed, owner: Owner, clock: Clock.Clock, grantedMs: number) {
    this.held = held
    this.trustedMs = trustedMsWith(extensionMs)
    this.owner = owner
    this.clock = clock
    this.grantedMs = grantedMs
  }

  /** How much longer no other attempt can begin. */
  get leftMs(): number {
    return this.grantedMs + this.trustedMs - monotonicMs(this.clock)
  }

  /** Keeps the lease until the attempt must stop. */
  keep(intake: Intake): Effect.Effect<Recall, never, ReplicatedClient> {
    return Effect.delay(Effect.suspend(() => Effect.raceFirst(this.renewals(intake), this.withdrawal())), watchAfterMs)
  }

  /** Reads a payload that was too long for its claim. Gives nothing if the job no longer wants this attempt. */
  readPayload(length: number): Effect.Effect<Option.Option<string>, CallError> {
    const { held, held: { entry: [actor] }, owner: { client, transfers } } = this
    const readAll = Effect.gen(function* () {
      let payload = ""
      while (payload.length < length) {
        const read = client._payload({ ...held, from: payload.length })
        const piece = yield* retryThroughOutage(transfers.run(actor, Math.min(length, pieceLength), read))
        if (piece === null) return Option.none()
        payload += piece
      }
      return Option.some(payload)
    })
    return transfers.inPieces(actor, length, readAll)
  }

  /** Stores the id of the job's work elsewhere. If the attempt must not go on, this waits until `keep` says so. */
  identify(workId: string): Effect.Effect<void> {
    return Effect.suspend(() => this.owner.client._identify({ ...this.held, workId })).pipe(
      untilAnswered,
      Effect.flatMap((mayGoOn) => mayGoOn ? Effect.void : Effect.never),
    )
  }

  /** Says that the attempt is no longer alone in its process. If that fails, other jobs still have to go on. */
  get acquit(): Effect.Effect<void> {
    const told = Effect.suspend(() => this.owner.client._renew({ ...this.held, isAlone: false }))
    return Effect.ignoreCause(Effect.timeout(told, renewalMs))
  }

  /** Keeps the lease of an attempt whose finalizers run, or whose report waits for a lock. */
  get prolong(): Effect.Effect<never> {
    return Effect.forever(Effect.delay(this.acquit, renewalMs))
  }

  /** Returns whether the attempt still had its lease. */
  report(outcome: Outcome): Effect.Effect<boolean, CallError> {
    const { held, owner: { client, transfers } } = this
    const call = Effect.catchTag(
      client._report({ ...held, outcome }),
      "Rejected",
      // An older version has come to lead. It takes a result, but does not stop another attempt for it.
      (error) =>
        outcome._tag === "Ended" && error.code === "NoProcedure" && this.leftMs > 0
          ? Effect.as(client._finish({ entry: held.entry, id: held.id, ...outcome.ending }), true)
          : Effect.fail(error),
    )
    if (outcome._tag !== "Ended") return retryThroughOutage(call, () => this.leftMs > 0)
    const [actor] = held.entry
    const transfer = transfers.run(actor, outcome.ending.result.length, call)
    return retryThroughOutage(transfer, () => this.leftMs > -lateReportMs)
  }

  private renewals(intake: Intake): Effect.Effect<Recall> {
    const renew = Effect.suspend(() => {
      const sentMs = monotonicMs(this.clock)
      const renewed = this.owner.client._renew({ ...this.held, isAlone: true })
      return Effect.map(renewed, (renewal) => ({ ...renewal, sentMs }))
    }).pipe(untilAnswered)
    return Effect.gen({ self: this }, function* () {
      while (true) {
        yield* Effect.sleep(Math.max(0, this.grantedMs + renewalMs - monotonicMs(this.clock)))
        const answer = this.leftMs > 0 ? yield* Effect.timeoutOption(renew, this.leftMs) : Option.none()
        if (Option.isNone(answer)) return "expired"
        if (!answer.value.mayGoOn) return "withdrawn"
        const nowMs = monotonicMs(this.clock)
        intake.renewed(nowMs - this.grantedMs - renewalMs, nowMs)
        this.grantedMs = answer.value.sentMs
        this.trustedMs = trustedMsWith(answer.value.extensionMs)
      }
    })
  }

  /** If the live query fails, the next renewal brings the same news. */
  private withdrawal(): Effect.Effect<Recall, never, ReplicatedClient> {
    return Effect.matchCauseEffect(
      Stream.runHead(Stream.filter(this.owner.live._holds(this.held), (holds) => !holds)),
      {
        onSuccess: (found) => Option.isSome(found) ? Effect.succeed("withdrawn") : Effect.never,
        onFailure: () => Effect.never,
      },
    )
  }
}
