/**
 * Checks the requests of a client, and passes each to the part of the replica that answers it.
 *
 * @module
 */
import { type Context, Effect } from "effect"
import * as JsonLength from "../../model/JsonLength.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { type Call, Close, decoded, type Entry, KeepAlive, Open } from "../machine/Batch.ts"
import * as ClusterVersion from "../machine/ClusterVersion.ts"
import type { Key } from "../machine/IdempotencyCache.ts"
import type * as Provided from "../machine/Provided.ts"
import type { Fullness } from "../machine/Service.ts"
import { nonceOfConnection } from "../machine/transactions/Room.ts"
import { nonceOf } from "../wire/calls.ts"
import type { Connection } from "../wire/Connection.ts"
import { payloadLength } from "../wire/frames.ts"
import * as Members from "../wire/members.ts"
import * as messages from "../wire/messages.ts"
import type { ReadClock } from "./clocks.ts"
import type { Identification, Leaders, LeaderWaiter, ViewRequests, ViewWaiter } from "./cluster.ts"
import type { Core } from "./core.ts"
import { maxWatches } from "./limits.ts"
import { type Accepted, checkPayload, keysOf, problemWithIndexes, refusalOfGrowth, responseTo } from "./payloads.ts"
import type { Outcome } from "./Pipeline.ts"
import type { Proposer } from "./Proposer.ts"
import type { LiveQueries, LiveQuery, Queries, Reading } from "./Queries.ts"
import type { Reads } from "./Reads.ts"
import type { BlockedRequests } from "./transactions/BlockedRequests.ts"
import type { Enlisted, TransactionRequests } from "./transactions/TransactionRequests.ts"
import type { CommonRules, Refusal } from "./versions.ts"
import type { Watcher } from "./Watches.ts"

/** The parts of the replica that serve clients. */
export interface ClientParts extends Pick<Core, "machine" | "watches" | "seed" | "fork" | "nowMs"> {
  readonly proposer: Proposer
  readonly reads: Reads
  readonly queries: Queries
  readonly readClock: ReadClock
  readonly liveQueries: LiveQueries
  readonly leaders: Leaders
  readonly rules: CommonRules
  readonly viewRequests: ViewRequests
  readonly transactions: TransactionRequests
  readonly blocked: BlockedRequests
  readonly identification: Identification
  /** The greatest `JsonLength` of a payload. */
  readonly maxPayloadLength: number
  /** Why another node could not apply a call, if this node leads and knows of one. */
  readonly refusalOf: (call: Call) => Refusal | undefined
  /** A node without memory for more data, if this node leads and knows of one. */
  readonly full: () => Fullness | undefined
  readonly isDeploying: () => boolean
  readonly askStatus: (request: messages.AskStatus, respond: (response: messages.Response) => void) => void
  /** Why the replica has stopped; `undefined` while it runs. */
  readonly stopped: () => string | undefined
  /** Why the replica cannot serve clients now; `undefined` if it can. */
  readonly unavailable: () => string | undefined
}

const tooMany = (id: number, what: string): messages.Response => {
  const why = `this connection has ${maxWatches} ${what}, the most that it may have: end some, or use another client`
  return messages.Unavailable({ id, why, isFinal: true })
}

const hasKeys =
  "its answer is remembered by its key, even if a transaction is rolled back; call it outside the transaction"

/** A literal is several times as fast as a spread, and nearly all outcomes are answers. */
const responseOf = (outcome: Outcome, id: number): messages.Response =>
  outcome._tag === "Answered" ? { _tag: "Answered", id, exit: outcome.exit, ageMs: outcome.ageMs } : { ...outcome, id }

/** What middleware has provided: for the log, and for the handler of a query. */
export interface FromMiddleware {
  readonly values: Provided.Values
  readonly services: Context.Context<never>
}

/** The requests of one connection. They have passed its `Gate`. */
export class ClientConnection implements Connection {
  readonly address: string | undefined
  private isClosed = false
  /** The nonce that all sessions of this connection share, so that they use one transaction quota. */
  private nonce: string | undefined
  private readonly watches = new Map<number, Watcher>()
  private readonly live = new Map<number, LiveQuery>()
  private readonly leaderWaiters = new Set<LeaderWaiter>()
  private readonly viewWaiters = new Set<ViewWaiter>()
  private stopAwaitingId: (() => void) | undefined
  private readonly with: ClientParts
  private readonly respond: (response: messages.Response) => void
  private readonly onParked: (id: number) => void
  private readonly fromMiddleware: FromMiddleware | undefined

  constructor(
    dependencies: ClientParts,
    respond: (response: messages.Response) => void,
    onParked: (id: number) => void,
    address: string | undefined,
    fromMiddleware?: FromMiddleware,
  ) {
    this.with = dependencies
    this.onParked = onParked
    this.address = address
    this.fromMiddleware = fromMiddleware
    this.respond = (response) => {
      if (!this.isClosed) respond(response)
    }
  }

  request(request: messages.Request): void {
    const { id } = request
    const asksForNothing = request._tag === "AskStatus" || request._tag === "AwaitLeader" || request._tag === "Unwatch"
    const why = this.with.stopped() ?? (asksForNothing ? undefined : this.with.unavailable())
    if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    switch (request._tag) {
      case "Open":
        return this.open(request)
      case "Call":
        return this.call(request)
      case "KeepAlive":
        return this.propose(id, KeepAlive({ session: request.session }))
      case "Close":
        return this.propose(id, Close({ session: request.session }))
      case "Query":
        if (request.service !== Members.service) return this.query(request)
        return this.with.fork(Effect.map(this.with.viewRequests.answer(request), this.respond))
      case "Watch":
        return this.watch(request)
      case "Unwatch":
        return this.unwatch(id)
      case "AwaitLeader":
        return this.awaitLeader(id, request.other)
      case "AskStatus":
        return this.askStatus(request)
      case "Submit":
      case "Relay":
        return this.refuse(id, "the nodes of this cluster have no keys: connect without any")
    }
  }

  /** Answers a request about transactions, or passes the call within it to `proceed`. */
  requestOfTransaction(request: messages.Call | messages.Query, proceed: (call: Enlisted) => void): void {
    const resolve = (outcome: Outcome) => this.respond(responseOf(outcome, request.id))
    const why = this.with.stopped() ?? this.with.unavailable()
    if (why !== undefined) return resolve({ _tag: "Unavailable", why })
    this.with.transactions.take(request, resolve, (call) => this.isClosed ? undefined : proceed(call))
  }

  close(): void {
    this.isClosed = true
    for (const id of [...this.watches.keys(), ...this.live.keys()]) this.unwatch(id)
    for (const waiter of this.leaderWaiters) this.with.leaders.forget(waiter)
    for (const waiter of this.viewWaiters) this.with.viewRequests.forget(waiter)
    this.stopAwaitingId?.()
  }

  private propose(id: number, entry: Entry, length = 0): void {
    this.with.proposer.add(entry, length, (outcome) => {
      // A call that waits for locks comes back as `Unknown`. A later batch brings its answer.
      if (outcome._tag !== "Unknown" || entry._tag !== "Call") return this.respond(responseOf(outcome, id))
      this.with.blocked.call(entry, outcome, (late) => this.respond(responseOf(late, id)), () => this.onParked(id))
    })
  }

  private open({ guest, id }: messages.Open): void {
    if (guest === undefined) {
      const random = this.with.seed()
      this.nonce ??= nonceOfConnection(random, this.address)
      return this.propose(id, Open({ nonce: this.nonce }))
    }
    const why = this.with.rules.need(ClusterVersion.withCallers)
    if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    this.propose(id, Open({ nonce: nonceOf(guest), guest: guest.address }))
  }

  private call(call: Enlisted): void {
    const { id, procedure, request, service, session, settled, transaction } = call
    const checked = checkPayload(this.with.machine, call)
    if (checked.problem !== undefined) return this.refuse(id, checked.problem)
    const problem = problemWithIndexes(call, checked)
    if (problem !== undefined) return this.refuse(id, problem)
    const { json } = checked
    const length = (json === call.payload ? payloadLength(call) : JsonLength.of(json)) +
      (this.fromMiddleware === undefined ? 0 : JsonLength.of(this.fromMiddleware.values))
    const { maxPayloadLength } = this.with
    if (length > maxPayloadLength) {
      return this.refuse(
        id,
        `the payload is about ${length} characters of JSON; at most ${maxPayloadLength} are allowed, so split it`,
      )
    }
    const keys = keysOf(call, checked, this.fromMiddleware?.values)
    if (typeof keys === "string") return this.refuse(id, keys)
    if (keys !== undefined && transaction !== undefined) return this.refuse(id, hasKeys)
    const refusal = this.refusalOfGrowth(call, checked, keys)
    if (refusal !== undefined) return this.respond(refusal)
    const plain: Call = { _tag: "Call", session, request, settled, service, procedure, payload: json }
    if (this.with.machine.commands === undefined) plain[decoded] = checked.payload
    const entry = keys === undefined && this.fromMiddleware === undefined ? plain : this.withCaller(plain, keys, call)
    if (typeof entry === "string") {
      const isFinal = this.with.rules.areUnknown(ClusterVersion.withCallers)
      return this.respond(messages.Unavailable({ id, why: entry, ...isFinal && { isFinal } }))
    }
    const incompatibility = this.with.refusalOf(entry)
    if (incompatibility !== undefined) return this.respond(messages.Unavailable({ id, ...incompatibility }))
    this.propose(id, transaction === undefined ? entry : { ...entry, transaction }, length)
  }

  /**
   * Adds the keys and the provided values to an entry, or says why the cluster cannot apply them yet. Members that run
   * an older version of Synod know neither field. So during an upgrade, a call without an idempotency key and without
   * provided values goes into the log unchanged. Its primary key, if any, is dropped only once such a member has
   * reported its version.
   */
  private withCaller(
    entry: Call,
    keys: ReadonlyArray<Key> | undefined,
    { idempotencyKey }: messages.Call,
  ): Call | string {
    const { rules } = this.with
    const provided = this.fromMiddleware?.values
    const isKnownToOlder = idempotencyKey === undefined && Object.keys(provided ?? {}).length === 0
    if (
      isKnownToOlder && rules.latest < ClusterVersion.withCallers &&
      (keys === undefined || rules.areUnknown(ClusterVersion.withCallers))
    ) {
      return entry
    }
    return rules.need(ClusterVersion.withCallers) ?? { ...entry, ...provided && { provided }, ...keys && { keys } }
  }

  /** Refuses a call for which a full node has no room, unless its answer is known. */
  private refusalOfGrowth(
    call: messages.Call,
    accepted: Accepted,
    keys: ReadonlyArray<Key> | undefined,
  ): messages.Response | undefined {
    const full = this.with.full()
    const { nowMs, idempotencyCache, sessions } = this.with.machine
    if (full === undefined || sessions.knows(call.session, call.request)) return undefined
    if (keys?.some((key) => idempotencyCache.knows(key, nowMs))) return undefined
    const refusal = refusalOfGrowth(accepted, full)
    return refusal && responseTo(call, refusal)
  }

  private query(request: messages.Query): void {
    const { consistency, id, isLive = false } = request
    const accepted = checkPayload(this.with.machine, request)
    if (accepted.problem !== undefined) return this.refuse(id, accepted.problem)
    const { blocked, readClock, queries, reads } = this.with
    const query = { request, accepted, provided: this.fromMiddleware?.services }
    const onAnswer = ({ exit, hasToldTime, obstacle }: Reading, ageMs = 0) => {
      if (obstacle !== undefined) {
        const isFinal = obstacle.isLasting && !this.with.isDeploying()
        return this.respond(messages.Unavailable({ id, why: obstacle.why, ...isFinal && { isFinal } }))
      }
      const referral = hasToldTime && consistency !== "stale" ? readClock.referral() : undefined
      if (referral !== undefined) return this.respond({ ...referral, id })
      if (isLive) return this.answerLive(id, () => queries.now(query).exit, exit, ageMs)
      this.respond(messages.Answered({ id, exit, ageMs }))
    }
    if (consistency === "stale") return queries.soon(query, undefined, (reading) => onAnswer(reading, reads.ageMs))
    reads.whenCurrent(readClock.onTime(accepted.located.service, {
      onCurrent: () =>
        blocked.read({
          query,
          onAnswer,
          onRefused: (why) => this.respond(responseOf(why, id)),
          onParked: () => this.onParked(id),
        }),
      onRefused: (why) => this.respond(messages.Unavailable({ id, why })),
    }))
  }

  private answerLive(id: number, run: LiveQuery["run"], exit: messages.Exit, ageMs: number): void {
    if (this.isClosed) return
    if (this.live.size >= maxWatches) return this.respond(tooMany(id, "live queries"))
    const end = (response: messages.Response) => {
      this.live.delete(id)
      this.respond(response)
    }
    const query = { id, run, end }
    this.endLive(id)
    this.live.set(id, query)
    this.with.liveQueries.add(query, exit)
    this.respond(messages.Answered({ id, exit, ageMs, isLive: true }))
  }

  private endLive(id: number): void {
    const query = this.live.get(id)
    if (query !== undefined) this.with.liveQueries.delete(query)
    this.live.delete(id)
  }

  private watch({ epoch, from, id, service, topics }: messages.Watch): void {
    const { machine } = this.with
    if (!machine.services.has(service)) return this.refuse(id, `there is no service "${service}"`)
    if (this.watches.has(id)) return this.refuse(id, `watch ${id} has not ended; give each request a number of its own`)
    if (this.watches.size >= maxWatches) return this.respond(tooMany(id, "watches"))
    const watch: Watcher = { id, service, topics, respond: this.respond, onEnd: () => this.watches.delete(id) }
    this.watches.set(id, watch)
    const after = from === null ? null : { index: Math.max(from, 1) - 1, epoch }
    const begin = () => {
      if (this.watches.get(id) === watch) this.with.watches.begin(watch, after, machine.recordOf(service).history)
    }
    if (after === null || after.index < machine.recordOf(service).history.next) return begin()
    // Either this replica lags behind, or the cluster never had these changes.
    this.with.reads.whenCurrent({
      onCurrent: begin,
      onRefused: (why) => {
        if (this.watches.delete(id)) this.respond(messages.Unavailable({ id, why }))
      },
    })
  }

  private unwatch(id: number): void {
    this.endLive(id)
    const watch = this.watches.get(id)
    if (watch === undefined) return
    this.watches.delete(id)
    this.with.watches.end(watch)
  }

  private awaitLeader(id: number, other: NodeId | null): void {
    const waiter: LeaderWaiter = {
      id,
      other,
      respond: (response) => {
        this.leaderWaiters.delete(waiter)
        this.respond(response)
      },
    }
    this.leaderWaiters.add(waiter)
    this.with.leaders.await(waiter)
  }

  private askStatus(request: messages.AskStatus): void {
    const { afterView = 0, id, onceIdentified = false } = request
    if (onceIdentified) {
      if (this.stopAwaitingId !== undefined) {
        return this.refuse(id, "a connection may wait for the cluster's id only once")
      }
      this.stopAwaitingId = this.with.identification.await(() => this.with.askStatus(request, this.respond))
      return
    }
    const waiter: ViewWaiter = {
      after: afterView,
      wake: () => {
        this.viewWaiters.delete(waiter)
        this.with.askStatus(request, this.respond)
      },
    }
    this.viewWaiters.add(waiter)
    this.with.viewRequests.await(waiter)
  }

  private refuse(id: number, problem: string): void {
    this.respond(messages.Invalid({ id, problem }))
  }
}
