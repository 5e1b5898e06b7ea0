/**
 * One attempt of a transaction, at its client. The cluster of its first call is its home.
 *
 * @module
 */
import { Clock, Deferred, Effect, type Fiber, Option, Schema, Stream } from "effect"
import { counted } from "../../../internal/counted.ts"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { maxDeadlineMs } from "../../wire/limits.ts"
import type { Exit } from "../../wire/messages.ts"
import { wrap } from "../../wire/envelopes.ts"
import * as Wire from "../../wire/transactions.ts"
import type { Procedure } from "../calls.ts"
import {
  type CallError,
  clientClosed,
  OutcomeUnknown,
  type QueryError,
  Rejected,
  type TokenRefused,
  Unavailable,
} from "../errors.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import type { Enclosing } from "./Current.ts"
import { Fibers } from "./Fibers.ts"
import * as Requests from "./requests.ts"

/**
 * A transaction has had no effect, and never will.
 *
 * - "TooLong": its own code took longer than `timeout`.
 * - "GaveUp": no attempt got through within `retryFor`. You may run it again.
 * - "Incomplete": it went on after one of its calls was interrupted, a nested transaction had failed, or a client had
 *   closed. Or a fork made a call after its effect had ended, or the batch of a resolver made one outside it.
 */
export class TransactionAborted extends Schema.TaggedError<TransactionAborted>()("TransactionAborted", {
  reason: Schema.Literals(["TooLong", "GaveUp", "Incomplete"]),
  problem: Schema.String,
}) {
  override get message(): string {
    return `the transaction was rolled back, because ${this.problem}`
  }
}

/** The errors of a transaction itself. Only after `OutcomeUnknown` can it have taken effect. */
export type TransactionError = TransactionAborted | OutcomeUnknown | Rejected | TokenRefused | Unavailable

/** An attempt has had no effect, and another one may succeed. */
export class Again {
  readonly problem: string

  constructor(problem: string) {
    this.problem = problem
  }
}

/** Why an attempt ends without a commit. */
export type Stop = Again | TransactionError

/** How long a rollback waits for a near cluster. One that does not hear of it asks the home, or waits for the deadline. */
const rollbackTimeoutMs = 1000

/** How long a commit waits for forks that still run. Only a call shows that a fork was meant to take part. */
const forkTimeoutMs = 1000

const afterTheEnd = ({ procedure, service }: Procedure): string =>
  `${service}.${procedure} was called after its transaction had ended; join the fiber within Transaction.run, or ` +
  "wrap it in Transaction.outside"

const closedTooSoon = new TransactionAborted({
  reason: "Incomplete",
  problem: "a client was closed before the commit; provide the client around Transaction.run, and not within it",
})

const unfinished = ({ procedure, service }: Procedure): string =>
  `${service}.${procedure} had no answer yet, so it may or may not be part of it. A timeout, a race, a fork or the failure ` +
  "of a concurrent call can cause that: let every call finish, or let the whole transaction fail"

/** Why a call has waited for so long. */
const causeOfWait = ({ client, procedure: { procedure, service } }: Unanswered): Effect.Effect<string> =>
  Effect.map(Stream.runHead(client.outage), (outage) =>
    Option.match(Option.flatMap(outage, Option.fromUndefinedOr), {
      onSome: (problem) => `${service}.${procedure} reached no node (${problem})`,
      onNone: () =>
        `${service}.${procedure} waited too long for a lock, a leader or a slow network; see synod transactions and ` +
        `synod status, or raise the option "timeout"`,
    }))

/** The transaction is rolled back anyway, so a lost answer to a call leaves no doubt. */
const stopOf = (error: CallError): Stop => {
  switch (error._tag) {
    case "Rejected":
      return error.reason === "Aborted" ? new Again(error.problem) : error
    case "Unavailable":
      if (error === clientClosed) return closedTooSoon
      return error.isRefused === true ? error : new Again(error.problem)
    case "OutcomeUnknown":
      return new Again(error.problem)
    case "SessionExpired":
      return new Again("the client's session expired")
    case "TokenRefused":
      return error
  }
}

/** Why the home had aborted an attempt, if it had. */
const abortIn = ({ found: [found], nowMs }: Wire.Receipt, attempt: Wire.Attempt): Again | undefined =>
  found === "aborted" ? new Again(Wire.causeOfAbort(attempt, nowMs)) : undefined

const unconfirmed = new Again("its effect failed, but its home did not confirm what it had read; see synod status")

/** Each partition takes part as a cluster of its own. */
const ownerOf = (client: ReplicatedClientService, procedure: Procedure): Effect.Effect<ReplicatedClientService> =>
  client.partitions?.directory.length ? client.partitions.clientFor(procedure) : Effect.succeed(client)

const participantOf = (client: ReplicatedClientService): Effect.Effect<Participant, Stop> =>
  Effect.mapError(Participant.of(client), stopOf)

/** What is known of an attempt before its first call. */
interface Plan extends Pick<Wire.Ticket, "number" | "beganMs" | "timeoutMs"> {
  /** The transaction's id. The first attempt that makes a call takes it from its home. */
  readonly idAt: (home: Participant) => string
}

/** The home, and the ticket as the home gets it. */
interface Begun {
  readonly home: Participant
  readonly ticket: Wire.Ticket
}

/** A call that has no answer yet. */
interface Unanswered {
  readonly procedure: Procedure
  readonly client: ReplicatedClientService
  readonly fiber: Fiber.Fiber<unknown, unknown>
  readonly sinceMs: number
}

/** Makes the calls of an attempt, and ends it. */
export class Attempt implements Enclosing {
  /** Why the attempt cannot go on, as soon as that is known. */
  stop: Stop | undefined
  private readonly stopped = Deferred.makeUnsafe<never>()
  private readonly plan: Plan
  private firstClient: ReplicatedClientService | undefined
  private begun: Begun | undefined
  private readonly others: Array<Participant> = []
  private readonly unanswered = new Set<Unanswered>()
  private answered = 0
  /** How long its slowest answer took. */
  private roundTripMs = 0
  private spoiled: string | undefined
  private phase: "running" | "awaiting forks" | "over" = "running"
  private readonly startMs: number
  /** The time that it has spent with no call under way, apart from the present stretch. */
  private ownMs = 0
  private idleSinceMs: number
  private readonly nowMs: () => number

  constructor(plan: Plan, nowMs: () => number) {
    this.plan = plan
    this.nowMs = nowMs
    this.startMs = this.idleSinceMs = nowMs()
  }

  /** Runs the code of the transaction, and interrupts it if the attempt stops. */
  run<A, E, R>(body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const expiry = Effect.sleep(this.plan.timeoutMs).pipe(
      Effect.flatMap(() => this.lateness()),
      Effect.flatMap((stop) => this.halt(stop)),
    )
    const fibers = new Fibers(this, (caller) => this.unanswered.values().some(({ fiber }) => fiber === caller))
    const whole = Effect.tap(body, () => {
      if (this.unanswered.size > 0) return Effect.void
      this.phase = "awaiting forks"
      return fibers.awaitForks(Math.min(forkTimeoutMs, (this.startMs + this.plan.timeoutMs - this.nowMs()) / 2))
    })
    return Effect.raceAllFirst([fibers.run(whole), Deferred.await(this.stopped), expiry])
  }

  call(client: ReplicatedClientService, procedure: Procedure): Effect.Effect<Exit> {
    return Effect.withFiber((fiber) => {
      if (this.phase !== "running") return this.refuse(afterTheEnd(procedure))
      if (this.stop !== undefined) return Effect.interrupt
      if (this.unanswered.size === 0) this.ownMs += this.nowMs() - this.idleSinceMs
      const call = { procedure, client, fiber, sinceMs: this.nowMs() }
      this.unanswered.add(call)
      const sent = Effect.flatMap(ownerOf(client, procedure), (owner) =>
        Effect.flatMap(
          participantOf(this.firstClient ??= owner),
          (home) => Effect.flatMap(participantOf(owner), (participant) => this.send(home, participant, procedure)),
        ))
      return Effect.matchEffect(sent, {
        onSuccess: (exit) => {
          this.unanswered.delete(call)
          this.answered++
          this.roundTripMs = Math.max(this.roundTripMs, this.nowMs() - call.sinceMs)
          this.idleSinceMs = this.nowMs()
          return Effect.succeed(exit)
        },
        onFailure: (stop) => {
          const hasMoved = stop instanceof Unavailable && client.partitions?.follows(stop, procedure)
          return this.halt(hasMoved ? new Again(stop.problem) : stop)
        },
      })
    })
  }

  spoil(problem: string): void {
    this.spoiled ??= problem
  }

  /** Commits. Fails with `Again` only if that has certainly not happened. */
  commit(): Effect.Effect<void, Stop> {
    this.phase = "over"
    const { begun, others, spoiled } = this
    const [waiting] = this.unanswered
    const problem = waiting === undefined ? spoiled : unfinished(waiting.procedure)
    if (problem !== undefined) return this.giveUp(new TransactionAborted({ reason: "Incomplete", problem }))
    if (begun === undefined) return Effect.void
    const { home, ticket: attempt } = begun
    return Effect.matchEffect(home.send({ _tag: "Commit", attempt, others: others.map(({ cluster }) => cluster) }), {
      onSuccess: (receipt) => {
        const again = abortIn(receipt, attempt)
        return again === undefined ? Effect.void : Effect.andThen(this.release(), Effect.fail(again))
      },
      onFailure: (error) =>
        error._tag === "OutcomeUnknown" || error._tag === "SessionExpired"
          ? Effect.fail(unknown(error._tag === "OutcomeUnknown" ? error.problem : "the client's session expired"))
          : Effect.flatMap(this.explain(home, { service: "Transaction", procedure: "run" }, error), this.giveUp),
    })
  }

  /** Rolls back. Returns `Again` unless the attempt was still open, which means that its reads were consistent. */
  rollBack(): Effect.Effect<Again | undefined> {
    this.phase = "over"
    if (this.begun === undefined) return Effect.undefined
    const { home, ticket: attempt } = this.begun
    const abort = home.send({ _tag: "Ask", attempts: [{ attempt, aborts: true }] }).pipe(
      Effect.timeout(Math.max(rollbackTimeoutMs, 2 * this.roundTripMs)),
      Effect.match({ onSuccess: (receipt) => abortIn(receipt, attempt), onFailure: () => unconfirmed }),
    )
    return this.others.length === 0 ? abort : Effect.zipWith(abort, this.release(), (was) => was, { concurrent: true })
  }

  /** Refuses the call of a fork. Once it is too late to roll back, the log must tell, since nobody may join the fork. */
  private refuse(problem: string): Effect.Effect<never> {
    if (this.phase === "awaiting forks") return this.halt(new TransactionAborted({ reason: "Incomplete", problem }))
    return Effect.andThen(Effect.logError(problem), Effect.die(new Error(problem)))
  }

  private readonly giveUp = (stop: Stop): Effect.Effect<never, Stop> =>
    Effect.andThen(this.rollBack(), Effect.fail(stop))

  /** Frees the locks in the other clusters. Only this client could commit, and it never will. */
  private release(): Effect.Effect<void> {
    const aborted = this.begun === undefined ? [] : [Wire.nameOf(this.begun.ticket)]
    const finish = (participant: Participant) =>
      Effect.ignore(Effect.timeout(participant.send({ _tag: "Finish", committed: [], aborted }), rollbackTimeoutMs))
    return Effect.forEach(this.others, finish, { concurrency: "unbounded", discard: true })
  }

  /** Why the attempt has timed out. It may be retried if it spent most of its time waiting for clusters. */
  private lateness(): Effect.Effect<Stop> {
    const { timeoutMs } = this.plan
    const [waiting] = this.unanswered
    if (this.ownMs + (waiting === undefined ? this.nowMs() - this.idleSinceMs : 0) > timeoutMs / 2) {
      const problem =
        `it took longer than ${timeoutMs} ms, mostly outside its own calls. It must not wait for anything ` +
        `that needs its locks, such as a plain call of the same row. Do slow work before it, or raise the option "timeout"`
      return Effect.succeed(new TransactionAborted({ reason: "TooLong", problem }))
    }
    if (waiting !== undefined && this.nowMs() - waiting.sinceMs > 2 * this.roundTripMs) {
      return Effect.map(causeOfWait(waiting), (problem) => new Again(problem))
    }
    const calls = `${counted(this.answered, "call")} of up to ${Math.round(this.roundTripMs)} ms`
    const cure = `make fewer calls, make them concurrently, or raise the option "timeout"`
    return Effect.succeed(new Again(`its ${timeoutMs} ms were over after ${calls}; ${cure}`))
  }

  /** Interrupts the whole attempt, and the caller. */
  private halt(stop: Stop): Effect.Effect<never> {
    this.stop ??= stop
    Deferred.doneUnsafe(this.stopped, Effect.interrupt)
    return Effect.interrupt
  }

  private send(first: Participant, participant: Participant, procedure: Procedure): Effect.Effect<Exit, Stop> {
    const { idAt, ...plan } = this.plan
    const { home, ticket } = this.begun ??= {
      home: first,
      ticket: { ...plan, id: idAt(first), deadlineMs: first.nowMs + plan.timeoutMs, home: null },
    }
    const isHome = participant.isSameAs(home)
    const known = isHome ? home : this.others.find((other) => other.isSameAs(participant))
    if (known === undefined) this.others.push(participant)
    const call: Wire.Call = {
      // If the cluster has been restored meanwhile, it must refuse this attempt.
      to: (known ?? participant).cluster.id,
      ticket: isHome ? ticket : { ...ticket, home: home.cluster },
      service: procedure.service,
      procedure: procedure.procedure,
      payload: procedure.payload,
    }
    return Effect.catch(
      participant.client.call({ ...procedure, ...wrap({ _tag: "Enlist", call }) }),
      (error) => Effect.flatMap(this.explain(known ?? participant, procedure, error), Effect.fail),
    )
  }

  /** A cluster that was restored refuses requests for its source. The next attempt knows its new id. */
  private explain(
    participant: Participant,
    { procedure, service }: Pick<Procedure, "procedure" | "service">,
    error: CallError,
  ): Effect.Effect<Stop> {
    if (error._tag !== "Rejected" || error.reason === "Aborted") return Effect.succeed(stopOf(error))
    return Effect.match(Participant.anew(participant.client), {
      onSuccess: ({ cluster }) =>
        cluster.id === participant.cluster.id
          ? new Rejected({ service, procedure, problem: error.problem, ...error.code && { code: error.code } })
          : new Again(error.problem),
      onFailure: stopOf,
    })
  }
}

const unknown = (problem: string): OutcomeUnknown =>
  new OutcomeUnknown({ service: "Transaction", procedure: "run", problem })

// ---------------------------------------------------------------------------------------------------------------------
// A cluster as one client knows it. Every receipt sets its idea of the cluster's time.

/** The service's time stands still in an outage, so an older estimate could put a deadline too far ahead. */
const estimateLifeMs = maxDeadlineMs / 2

const known = new WeakMap<ReplicatedClientService, Participant>()

/** A cluster that takes part in transactions, and the client that reaches it. */
export class Participant {
  readonly client: ReplicatedClientService
  readonly cluster: Wire.Cluster
  private readonly clock: Clock.Clock
  private readonly prefix: string
  /** The service's time in the latest answer, and when that came. */
  private heard: { readonly nowMs: number; readonly atMs: number }
  private ids = 0

  private constructor(
    client: ReplicatedClientService,
    { cluster, nowMs, prefix }: Wire.Identified,
    clock: Clock.Clock,
  ) {
    this.client = client
    this.cluster = cluster
    this.clock = clock
    this.prefix = prefix
    this.heard = { nowMs, atMs: monotonicMs(clock) }
  }

  static of(client: ReplicatedClientService): Effect.Effect<Participant, QueryError> {
    const participant = known.get(client)
    const isFresh = participant !== undefined && participant.nowMs - participant.heard.nowMs < estimateLifeMs
    return isFresh ? Effect.succeed(participant) : Participant.anew(client)
  }

  /** Asks again, as after a restore. */
  static anew(client: ReplicatedClientService): Effect.Effect<Participant, QueryError> {
    return Effect.zipWith(Requests.identify(client), Clock.Clock, (identified, clock) => {
      const earlier = known.get(client)
      const participant = earlier?.cluster.id === identified.cluster.id
        ? earlier
        : new Participant(client, identified, clock)
      participant.hear(identified)
      known.set(client, participant)
      return participant
    })
  }

  /** An estimate of the service's time. If it is wrong, an attempt ends early, and the next one knows better. */
  get nowMs(): number {
    return Math.floor(this.heard.nowMs + monotonicMs(this.clock) - this.heard.atMs)
  }

  /** An id that no other transaction has. It does not come from `Random`, because callers may seed that alike. */
  nextId(): string {
    return `${this.prefix}_${(this.ids++).toString(36)}`
  }

  /** Clusters without an id differ if their clients do. */
  isSameAs({ client, cluster: { id } }: Participant): boolean {
    return client === this.client || (id !== "" && id === this.cluster.id)
  }

  send(order: Wire.Order): Effect.Effect<Wire.Receipt, CallError> {
    return Effect.map(Requests.send(this.client, this.cluster.id, order), (receipt) => {
      this.hear(receipt)
      return receipt
    })
  }

  private hear({ nowMs }: Wire.Receipt | Wire.Identified): void {
    this.heard = { nowMs, atMs: monotonicMs(this.clock) }
  }
}
