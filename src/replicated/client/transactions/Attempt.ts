/**
 * One attempt of a transaction, at its client. The cluster of its first call is its home.
 *
 * @module
 */
import { Clock, Deferred, Effect, Option, Schema, Stream } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import type { Exit } from "../../wire/messages.ts"
import * as Wire from "../../wire/transactions.ts"
import type { Procedure } from "../calls.ts"
import {
  type CallError,
  clientClosed,
  OutcomeUnknown,
  type QueryError,
  Rejected,
  type TokenRefused,
  type Unavailable,
} from "../errors.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import { Current, type Enclosing } from "./Current.ts"
import * as Requests from "./requests.ts"

/**
 * A transaction has had no effect, and never will.
 *
 * - "TooLong": its own code took longer than `timeout`.
 * - "GaveUp": no attempt got through within `retryFor`. You may run it again.
 * - "Incomplete": it went on after one of its calls was interrupted, a nested transaction had failed, or a client had
 *   closed.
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

/** How long a rollback waits for a cluster. One that does not hear of it asks the home, or waits for the deadline. */
const rollbackTimeout = "1 second"

const afterTheEnd = ({ procedure, service }: Procedure): Error =>
  new Error(
    `${service}.${procedure} was called after its transaction had ended; join the fiber within Transaction.run, or ` +
      "wrap it in Transaction.outside",
  )

const closedTooSoon = new TransactionAborted({
  reason: "Incomplete",
  problem: "a client was closed before the commit; provide the client around Transaction.run, and not within it",
})

const unfinished = ({ procedure, service }: Procedure): string =>
  `${service}.${procedure} had no answer yet, so it may or may not be part of it. A timeout, a race, a fork or the failure ` +
  "of a concurrent call can cause that: let every call finish, or let the whole transaction fail"

/** Why a call has waited for so long. */
const causeOfWait = ({ procedure, service }: Procedure, client: ReplicatedClientService): Effect.Effect<string> =>
  Effect.map(Stream.runHead(client.outage), (outage) =>
    Option.match(Option.flatMap(outage, Option.fromUndefinedOr), {
      onSome: (problem) => `${service}.${procedure} reached no node (${problem})`,
      onNone: () =>
        `${service}.${procedure} waited too long for a lock or a leader; see synod transactions and synod status`,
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

/** Makes the calls of an attempt, and ends it. */
export class Attempt implements Enclosing {
  /** Why the attempt cannot go on, as soon as that is known. */
  stop: Stop | undefined
  private readonly stopped = Deferred.makeUnsafe<never>()
  private readonly plan: Plan
  private firstClient: ReplicatedClientService | undefined
  private begun: Begun | undefined
  private readonly others: Array<Participant> = []
  private readonly unanswered = new Map<Procedure, ReplicatedClientService>()
  private spoiled: string | undefined
  private isOver = false
  /** The time that it has spent with no call under way, apart from the present stretch. */
  private ownMs = 0
  private idleSinceMs: number
  private readonly nowMs: () => number

  constructor(plan: Plan, nowMs: () => number) {
    this.plan = plan
    this.nowMs = nowMs
    this.idleSinceMs = nowMs()
  }

  /** Runs the code of the transaction, and interrupts it if the attempt stops. */
  run<A, E, R>(body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const expiry = Effect.sleep(this.plan.timeoutMs).pipe(
      Effect.flatMap(() => this.lateness()),
      Effect.flatMap((stop) => this.halt(stop)),
    )
    return Effect.raceAllFirst([Effect.provideService(body, Current, this), Deferred.await(this.stopped), expiry])
  }

  call(client: ReplicatedClientService, procedure: Procedure): Effect.Effect<Exit> {
    return Effect.suspend(() => {
      if (this.isOver) return Effect.die(afterTheEnd(procedure))
      if (this.stop !== undefined) return Effect.interrupt
      if (this.unanswered.size === 0) this.ownMs += this.nowMs() - this.idleSinceMs
      this.unanswered.set(procedure, client)
      const firstClient = this.firstClient ??= client
      const sent = Effect.flatMap(
        participantOf(firstClient),
        (home) => Effect.flatMap(participantOf(client), (participant) => this.send(home, participant, procedure)),
      )
      return Effect.matchEffect(sent, {
        onSuccess: (exit) => {
          this.unanswered.delete(procedure)
          this.idleSinceMs = this.nowMs()
          return Effect.succeed(exit)
        },
        onFailure: (stop) => this.halt(stop),
      })
    })
  }

  spoil(problem: string): void {
    this.spoiled ??= problem
  }

  /** Commits. Fails with `Again` only if that has certainly not happened. */
  commit(): Effect.Effect<void, Stop> {
    this.isOver = true
    const { begun, others, spoiled } = this
    const [waiting] = this.unanswered.keys()
    const problem = waiting === undefined ? spoiled : unfinished(waiting)
    if (problem !== undefined) return this.giveUp(new TransactionAborted({ reason: "Incomplete", problem }))
    if (begun === undefined) return Effect.void
    const { home, ticket: attempt } = begun
    return Effect.matchEffect(home.send({ _tag: "Commit", attempt, others: others.map(({ cluster }) => cluster) }), {
      onSuccess: ({ found: [found] }) =>
        found === "aborted" ? Effect.andThen(this.release(), Effect.fail(new Again("it was aborted"))) : Effect.void,
      onFailure: (error) =>
        error._tag === "OutcomeUnknown" || error._tag === "SessionExpired"
          ? Effect.fail(unknown(error._tag === "OutcomeUnknown" ? error.problem : "the client's session expired"))
          : Effect.flatMap(this.explain(home, { service: "Transaction", procedure: "run" }, error), this.giveUp),
    })
  }

  /** Rolls back. Returns whether the attempt was still open, which means that its reads were consistent. */
  rollBack(): Effect.Effect<boolean> {
    this.isOver = true
    if (this.begun === undefined) return Effect.succeed(true)
    const { home, ticket: attempt } = this.begun
    const abort = home.send({ _tag: "Ask", attempts: [{ attempt, aborts: true }] }).pipe(
      Effect.timeout(rollbackTimeout),
      Effect.match({ onSuccess: ({ found: [found] }) => found === "open", onFailure: () => false }),
    )
    return this.others.length === 0 ? abort : Effect.zipWith(abort, this.release(), (was) => was, { concurrent: true })
  }

  private readonly giveUp = (stop: Stop): Effect.Effect<never, Stop> =>
    Effect.andThen(this.rollBack(), Effect.fail(stop))

  /** Frees the locks in the other clusters. Only this client could commit, and it never will. */
  private release(): Effect.Effect<void> {
    const aborted = this.begun === undefined ? [] : [Wire.nameOf(this.begun.ticket)]
    const finish = (participant: Participant) =>
      Effect.ignore(Effect.timeout(participant.send({ _tag: "Finish", committed: [], aborted }), rollbackTimeout))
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
    if (waiting === undefined) return Effect.succeed(new Again("its calls waited too long for locks or leaders"))
    return Effect.map(causeOfWait(...waiting), (problem) => new Again(problem))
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
    const payload = Wire.call().encode({
      // If the cluster has been restored meanwhile, it must refuse this attempt.
      to: (known ?? participant).cluster.id,
      ticket: isHome ? ticket : { ...ticket, home: home.cluster },
      service: procedure.service,
      procedure: procedure.procedure,
      payload: procedure.payload,
    })
    return Effect.catch(
      participant.client.call({ ...procedure, service: Wire.service, procedure: "Call", payload }),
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
          ? new Rejected({ service, procedure, problem: error.problem })
          : new Again(error.problem),
      onFailure: stopOf,
    })
  }
}

const unknown = (problem: string): OutcomeUnknown =>
  new OutcomeUnknown({ service: "Transaction", procedure: "run", problem })

// ---------------------------------------------------------------------------------------------------------------------
// A cluster as one client knows it. The client asks once, and every later receipt sets its idea of the cluster's time.

const known = new WeakMap<ReplicatedClientService, Participant>()

/** A cluster that takes part in transactions, and the client that reaches it. */
export class Participant {
  readonly client: ReplicatedClientService
  readonly cluster: Wire.Cluster
  private readonly clock: Clock.Clock
  private readonly prefix: string
  private offsetMs: number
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
    this.offsetMs = nowMs - monotonicMs(clock)
  }

  static of(client: ReplicatedClientService): Effect.Effect<Participant, QueryError> {
    const participant = known.get(client)
    return participant === undefined ? Participant.anew(client) : Effect.succeed(participant)
  }

  /** Asks again, as after a restore. */
  static anew(client: ReplicatedClientService): Effect.Effect<Participant, QueryError> {
    return Effect.zipWith(Requests.identify(client), Clock.Clock, (identified, clock) => {
      const participant = new Participant(client, identified, clock)
      known.set(client, participant)
      return participant
    })
  }

  /** An estimate of the service's time. If it is wrong, an attempt ends early, and the next one knows better. */
  get nowMs(): number {
    return Math.floor(this.offsetMs + monotonicMs(this.clock))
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
      this.offsetMs = receipt.nowMs - monotonicMs(this.clock)
      return receipt
    })
  }
}
