/**
 * Checks the requests about transactions before they reach the log, and answers those that need no entry.
 *
 * @module
 */
import { Effect, Result, type Schema } from "effect"
import * as JsonLength from "../../../model/JsonLength.ts"
import * as ClusterVersion from "../../machine/log/ClusterVersion.ts"
import { digestOf } from "../../machine/sessions/IdempotencyCache.ts"
import { OpenTransaction } from "../../machine/transactions/OpenTransaction.ts"
import type { TransactionRecords } from "../../machine/transactions/TransactionRecords.ts"
import { tooManyAborts } from "../../machine/transactions/Transactions.ts"
import type { Waiter } from "../../machine/transactions/Waiters.ts"
import type { TransactionCall, TransactionQuery } from "../../wire/control.ts"
import type * as messages from "../../wire/messages.ts"
import * as Wire from "../../wire/transactions.ts"
import type { ServiceClock } from "../clocks.ts"
import type { Host, Leaders } from "../peers/cluster.ts"
import type { Core } from "../core.ts"
import type { Outcome, RequestQueue, Resolve } from "../RequestQueue.ts"
import type { Reads } from "../reads/Reads.ts"
import type { CommonRules } from "../peers/versions.ts"
import type { Clusters, CommitCoordinator, Unreachable } from "./CommitCoordinator.ts"

interface Dependencies extends Pick<Core, "self" | "origin" | "seed" | "machine" | "fork"> {
  readonly queue: RequestQueue
  readonly reads: Reads
  readonly leaders: Leaders
  readonly rules: CommonRules
  readonly clock: ServiceClock
  readonly host: Host | undefined
  /** A replica without them has only transactions of its own cluster. */
  readonly clusters: Clusters | undefined
  readonly coordinator: CommitCoordinator | undefined
  readonly maxPayloadLength: number
}

/** A call of a procedure, and the transaction that it belongs to, if any. */
export interface Enlisted extends messages.Call {
  readonly transaction?: Wire.Ticket
}

type Request = TransactionQuery | (TransactionCall & { readonly envelope: messages.Call })

const answered = (value: Schema.Json): Outcome => ({ _tag: "Answered", exit: { _tag: "Success", value }, ageMs: 0 })
const invalid = (problem: string): Outcome => ({ _tag: "Invalid", problem, code: "BadRequest" })

/** The client of an aborted attempt makes another. */
const outcomeOf = ({ isFinal, problem }: Unreachable): Outcome =>
  isFinal ? invalid(problem) : { _tag: "Invalid", problem, reason: "Aborted" }

/** In hexadecimal digits. It leaves an id nine characters for its counter. */
const prefixLength = 22

const alone = "this replica is no deployed node, so it has no transactions with other clusters; use Server.layer"

/** Takes the requests about transactions. Only the leader does. */
export class TransactionRequests {
  private prefixes = 0
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Answers a request, or passes the call within it to `proceed`. */
  take(request: Request, resolve: Resolve, proceed: (call: Enlisted) => void): void {
    const { host, leaders: { leader }, rules, self } = this.with
    if (leader !== self) return resolve({ _tag: "NotLeader", leader })
    const why = rules.need(ClusterVersion.withTransactions)
    if (why !== undefined) {
      return resolve({ _tag: "Unavailable", why, isFinal: rules.areUnknown(ClusterVersion.withTransactions) })
    }
    const { id, name } = host?.identity() ?? { name: "", id: "" }
    if (id === null) return resolve({ _tag: "Unavailable", why: "the cluster has no id yet" })
    switch (request._tag) {
      case "Enlist":
        return this.call(id, request.envelope, request.call, resolve, proceed)
      case "Order":
        return this.order(id, request.envelope, request.addressed, resolve)
      case "Identify":
        return resolve(
          answered(Wire.identified().encode({ cluster: { name, id }, nowMs: this.nowMs, prefix: this.nextPrefix() })),
        )
      case "ListTransactions":
        return this.whenCurrent(resolve, () => resolve(answered(Wire.list().encode(this.listed))))
      case "EndTransaction":
        return this.whenCurrent(resolve, () => this.end(request.end, resolve))
    }
  }

  private nextPrefix(): string {
    const { origin, seed } = this.with
    return digestOf([origin, this.prefixes++, seed(), seed()]).slice(0, prefixLength)
  }

  private get nowMs(): number {
    return Math.floor(this.with.clock.nowMs)
  }

  private get listed(): ReadonlyArray<Wire.Listed> {
    const { coordinator, machine } = this.with
    return listOf(machine.transactions, this.nowMs, (cluster) => coordinator?.problemWith(cluster))
  }

  private call(
    own: string,
    request: messages.Call,
    call: Wire.Call,
    resolve: Resolve,
    proceed: (call: Enlisted) => void,
  ) {
    const { payload, procedure, service, ticket, to } = call
    if (to !== own) return resolve(this.misdirected(to))
    if (this.with.coordinator?.admits(ticket, request.session) === false) {
      return resolve({ _tag: "Invalid", problem: tooManyAborts, reason: "Aborted" })
    }
    const enlisted = { ...request, service, procedure, payload, transaction: ticket }
    this.whenKnown(request, ticket.home === null ? [] : [ticket.home], resolve, () => proceed(enlisted))
  }

  private order(own: string, request: messages.Call, { order, to }: Wire.Addressed, resolve: Resolve): void {
    const { host, maxPayloadLength, queue } = this.with
    // A restored cluster may hold transactions of its source. But it cannot know what that has decided since the backup.
    const isOwn = to === own || (order._tag === "Finish" && host?.identity().ancestors.includes(to) === true)
    if (!isOwn) return resolve(this.misdirected(to))
    const payload = Wire.order().encode(order)
    const length = JsonLength.of(payload)
    if (length > maxPayloadLength) return resolve(invalid(`the order is longer than ${maxPayloadLength} characters`))
    const { procedure, request: number, service, session, settled } = request
    const propose = () =>
      queue.add({ _tag: "Call", session, request: number, settled, service, procedure, payload }, length, resolve)
    this.whenKnown(request, order._tag === "Commit" ? order.others : [], resolve, propose)
  }

  private misdirected(to: string): Outcome {
    const isSource = this.with.host?.identity().ancestors.includes(to) === true
    return invalid(
      isSource
        ? `cluster ${to} has been restored from a backup, and no longer knows what it has decided`
        : `it is meant for the cluster with the id ${to}, and this one has another`,
    )
  }

  /** A transaction must not depend on a cluster that this node cannot reach. */
  private whenKnown(call: messages.Call, others: ReadonlyArray<Wire.Cluster>, resolve: Resolve, go: () => void): void {
    const { clusters, fork, machine } = this.with
    if (others.length === 0) return go()
    if (clusters === undefined) return resolve(invalid(alone))
    if (others.every(clusters.knows) || machine.sessions.knows(call.session, call.request)) return go()
    const check = Effect.forEach(others, clusters.check, { concurrency: "unbounded", discard: true })
    fork(Effect.match(check, { onSuccess: go, onFailure: (unreachable) => resolve(outcomeOf(unreachable)) }))
  }

  private whenCurrent(resolve: Resolve, onCurrent: () => void): void {
    this.with.reads.whenCurrent({ onCurrent, onRefused: (why) => resolve({ _tag: "Unavailable", why }) })
  }

  private end(ending: Wire.End, resolve: Resolve): void {
    const { clusters, fork, machine } = this.with
    if (clusters === undefined) return resolve(invalid(alone))
    fork(Effect.match(endByOperator(machine.transactions, clusters, ending), {
      onSuccess: (refusal) => resolve(refusal === undefined ? answered(null) : invalid(refusal)),
      onFailure: ({ problem }) => resolve({ _tag: "Unknown", why: problem }),
    }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Shows an operator the transactions of a cluster.

/** Any client may list transactions. So the list hides their ids, which are enough to settle them. */
export const listedNameOf = (name: string): string => name.replace(/^\w+/, (id) => digestOf(id).slice(0, 16))

const nameOfClaim = (claim: OpenTransaction | Waiter): string => {
  if (claim instanceof OpenTransaction) return listedNameOf(claim.name)
  const { job } = claim
  if (job._tag !== "Call") return job._tag === "Read" ? "a read" : `due work of ${job.name}`
  return job.transaction === undefined
    ? `a call of ${job.service}.${job.procedure}`
    : listedNameOf(Wire.nameOf(job.transaction))
}

/** For a call that waits, the list names at most so many of those that it waits for. */
const maxNamed = 8

/** All transactions that are open or untold, the oldest first. */
const listOf = (
  transactions: TransactionRecords,
  nowMs: number,
  problemWith: (cluster: Wire.Cluster) => string | undefined,
): ReadonlyArray<Wire.Listed> => {
  const waiters = Map.groupBy(transactions.waiters.all, ({ rank }) => rank.name)
  const obstaclesOf = (waiter: Waiter) => transactions.blockersOf(waiter).slice(0, maxNamed).map(nameOfClaim)
  const ageOf = (sinceMs: number) => Math.max(Math.round(nowMs - sinceMs), 0)
  const open = Array.from(
    transactions.open.values(),
    ({ lockSet, name, rank, sinceMs, ticket: { home } }): Wire.Listed => ({
      name: listedNameOf(name),
      state: "open",
      home,
      ageMs: ageOf(sinceMs),
      services: lockSet.locks.flatMap(({ _tag, service }) => _tag === "Shared" ? [service] : []),
      locks: lockSet.size,
      waitsFor: [...new Set(waiters.get(rank.name)?.flatMap(obstaclesOf))],
      untold: [],
      problem: (home && problemWith(home)) ?? null,
    }),
  )
  const committed = Array.from(transactions.decisions.committed, ([name, { clusters, sinceMs }]): Wire.Listed => ({
    name: listedNameOf(name),
    state: "committed",
    home: null,
    ageMs: ageOf(sinceMs),
    services: [],
    locks: 0,
    waitsFor: [],
    untold: clusters,
    problem: clusters.map(problemWith).find((problem) => problem !== undefined) ?? null,
  }))
  return [...open, ...committed].sort((a, b) => b.ageMs - a.ageMs)
}

// ---------------------------------------------------------------------------------------------------------------------
// Ends a transaction for an operator. The operator's outcome counts only if the other cluster does not answer.

/** How long another cluster has to answer. Twice that fits into a client's default timeout. */
const answerTimeout = "4 seconds"

const finishOrder = ({ name, outcome }: Wire.End): Wire.Order => ({
  _tag: "Finish",
  committed: outcome === "committed" ? [name] : [],
  aborted: outcome === "aborted" ? [name] : [],
})

/** The answer of another cluster; `undefined` if it gives none. */
const answerOf = (clusters: Clusters, to: Wire.Cluster, order: Wire.Order): Effect.Effect<Wire.Receipt | undefined> =>
  Effect.map(Effect.result(Effect.timeout(clusters.send(to, order), answerTimeout)), Result.getOrUndefined)

const endOpen = Effect.fnUntraced(
  function* (clusters: Clusters, attempt: Wire.Attempt, home: Wire.Cluster | null, end: Wire.End) {
    const ask: Wire.Order = { _tag: "Ask", attempts: [{ attempt, aborts: end.outcome === "aborted" }] }
    const receipt = home === null ? yield* clusters.send(null, ask) : yield* answerOf(clusters, home, ask)
    const found = receipt?.found[0]
    const fate = found === undefined || (found === "open" && end.outcome === "aborted") ? end.outcome : found
    if (fate === "open") return "its home answers, and only its client can commit it there; abort it, or wait"
    if (home !== null) yield* clusters.send(null, finishOrder({ ...end, outcome: fate }))
    return fate === end.outcome ? undefined : `its home has ${fate} it, and so has this cluster now`
  },
)

const endCommitted = Effect.fnUntraced(
  function* (clusters: Clusters, untold: ReadonlyArray<Wire.Cluster>, end: Wire.End) {
    if (end.outcome === "aborted") return "it is committed, and cannot be aborted any more"
    const finishAt = Effect.fnUntraced(function* (cluster: Wire.Cluster) {
      const isAbandoned = (yield* answerOf(clusters, cluster, finishOrder(end))) === undefined
      yield* clusters.send(null, { _tag: "Forget", cluster: cluster.id, names: [end.name], isAbandoned })
    })
    yield* Effect.forEach(untold, finishAt, { concurrency: "unbounded" })
    return undefined
  },
)

/** Returns the reason if the transaction has not ended as the operator asked. */
const endByOperator = (
  { decisions, open, waiters }: TransactionRecords,
  clusters: Clusters,
  ending: Wire.End,
): Effect.Effect<string | undefined, Unreachable> => {
  // A cluster of an older version lists the name itself.
  const isMeant = (name: string) => name === ending.name || listedNameOf(name) === ending.name
  for (const { name, rank, ticket } of open.values()) {
    if (!isMeant(name)) continue
    return ending.outcome === "committed" && waiters.of(rank).length > 0
      ? Effect.succeed("one of its calls still waits here, so its client cannot have committed it; abort it")
      : endOpen(clusters, ticket, ticket.home, { ...ending, name })
  }
  for (const [name, untold] of decisions.committed) {
    if (isMeant(name)) return endCommitted(clusters, untold.clusters, { ...ending, name })
  }
  return Effect.succeed("this cluster has no such transaction; synod transactions lists those that it has")
}
