/**
 * A client's connection to a replica. It checks each request, and passes it to the part that answers it. A call goes
 * through four methods, and its payload is decoded once:
 *
 * 1. `admit` checks that the caller is allowed to make it, and that this replica can serve it.
 * 2. `accept` decodes its payload, and runs its middleware if it has any.
 * 3. `call` turns it into an entry of the log.
 * 4. `propose` puts the entry into the leader's queue, and responds when it has an outcome.
 *
 * @module
 */
import { Effect } from "effect"
import { invariant, violated } from "../../internal/invariant.ts"
import { nestsAtMost } from "../../model/Json.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { type Answer, type Call, Close, decoded, type Entry, KeepAlive, Open } from "../machine/Batch.ts"
import { recognise } from "../machine/callers/repeats.ts"
import * as ClusterVersion from "../machine/log/ClusterVersion.ts"
import { mustNotWait } from "../machine/MachineState.ts"
import { inPlace, refusalFor, refusalOfStream } from "../machine/Obstacle.ts"
import * as Provided from "../machine/callers/Provided.ts"
import type { Fullness } from "../machine/service/Service.ts"
import { nonceOfConnection } from "../machine/transactions/Room.ts"
import { nonceOf } from "../wire/calls.ts"
import { badRequest } from "../wire/codes.ts"
import type { Connection } from "../wire/Connection.ts"
import type { Control } from "../wire/control.ts"
import { isOfFeed, tagOf, unwrap } from "../wire/envelopes.ts"
import { payloadLength } from "../wire/frames.ts"
import { deferred } from "../machine/transactions/Scheduler.ts"
import { maxDepth } from "../wire/limits.ts"
import * as messages from "../wire/messages.ts"
import { isOfOperator } from "../wire/rows.ts"
import { isLive } from "../wire/watches.ts"
import type { Identification, ViewRequests } from "./peers/cluster.ts"
import { Congestion } from "./reads/Congestion.ts"
import { Descriptions } from "./reads/Descriptions.ts"
import type { Core } from "./core.ts"
import type { Refusal } from "./Engine.ts"
import type { Guard, Guards } from "./admission/Guards.ts"
import { type Chosen, chosenKeysOf, withCaller } from "./admission/keys.ts"
import { Feed, type FeedParts } from "./live/Feed.ts"
import { Reader } from "./live/Runs.ts"
import { MiddlewareCalls, type MiddlewareParts } from "./admission/MiddlewareCalls.ts"
import { admitOperator, listServices, type OperatorParts } from "./admission/operatorRequests.ts"
import {
  type Accepted,
  type Checked,
  checkPayload,
  problemWithIndexes,
  refusalOfGrowth,
  responseTo,
} from "./admission/payloads.ts"
import { payloadChecksOf } from "./turns/PayloadChecks.ts"
import type { Queries, Reading } from "./reads/Queries.ts"
import { type Requester, type Respond, Subscriptions } from "./admission/Requester.ts"
import type { Outcome } from "./RequestQueue.ts"
import { type CallTimer, isTraffic } from "./reports/TrafficMeter.ts"
import type { BlockedRequests } from "./transactions/BlockedRequests.ts"
import type { Enlisted, TransactionRequests } from "./transactions/TransactionRequests.ts"
import type { CommonServices } from "./peers/versions.ts"
import type { Waiters } from "./Waiters.ts"

export interface ClientParts
  extends
    Omit<MiddlewareParts, "feed">,
    FeedParts,
    OperatorParts,
    Pick<Core, "seed" | "meter" | "timers" | "hostClock" | "hooks" | "onDefect"> {
  /** By service. */
  readonly guards: ReadonlyMap<string, Guards>
  readonly commonServices: CommonServices
  readonly queries: Queries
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
  /** Every response passes through it, and may be delayed there. */
  readonly outlet: (respond: Respond) => Respond
  readonly isDeploying: () => boolean
  readonly askStatus: (request: messages.AskStatus, respond: Respond) => void
  /** Why the replica has stopped; `undefined` while it runs. Invariant: while it gives a reason, so does `unavailable`. */
  readonly stopped: () => string | undefined
}

/** A call or a query. */
type Invocation = Enlisted | messages.Query

/** A literal is several times as fast as a spread, and nearly all outcomes are answers. */
const responseOf = (outcome: Outcome, id: number): messages.Response =>
  outcome._tag === "Answered" ? { _tag: "Answered", id, exit: outcome.exit, ageMs: outcome.ageMs } : { ...outcome, id }

export class ClientConnection implements Connection {
  private isClosed = false
  private readonly number: number
  /** The nonce that all sessions of this connection share, so that they use one transaction quota. */
  private nonce: string | undefined
  /** Each of these ends a wait for another leader, or for a later view. */
  private readonly waits = new Set<() => void>()
  private readonly congestion = new Congestion()
  private readonly descriptions = new Descriptions()
  private stopAwaitingId: (() => void) | undefined
  private readonly with: ClientParts
  private readonly respond: Respond
  /** The requester of each request that has no middleware. */
  private readonly client: Requester
  private readonly middleware: MiddlewareCalls
  private readonly feed: Feed
  private readonly timer: CallTimer
  private readonly onParked: (id: number) => void
  private readonly address: string | undefined

  constructor(parts: ClientParts, respond: Respond, onParked: (id: number) => void = () => {}, address?: string) {
    this.with = parts
    this.number = parts.queries.nextConnection++
    this.respond = parts.outlet((response) => {
      if (this.isClosed) return
      this.timer.stop(response)
      respond(this.descriptions.hasUnsent ? this.descriptions.addTo(response) : response)
      if (isLive(response)) this.feed.answered(response.id)
    })
    const withFeed = { ...parts, feed: this.feed = new Feed(parts, this.respond) }
    this.client = { respond: this.respond, subscriptions: new Subscriptions(withFeed, this.respond) }
    this.middleware = new MiddlewareCalls(withFeed, this.respond)
    this.timer = parts.meter.timer((request) => isTraffic(request, parts.machine) ? 1 : 0)
    this.onParked = onParked
    this.address = address
  }

  request(request: messages.Request): void {
    const { _tag, id } = request
    this.timer.start(request)
    if (_tag === "Call" || _tag === "Query") {
      const inner = tagOf(request)
      return inner === undefined ? this.admit(request) : this.control(inner, request)
    }
    if (_tag === "Watch") return this.admit(request)
    if (_tag === "Unwatch") this.middleware.end(id)
    const asksForNothing = _tag === "AskStatus" || _tag === "AwaitLeader" || _tag === "Unwatch"
    const why = asksForNothing ? this.with.stopped() : this.with.unavailable()
    if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    switch (_tag) {
      case "Open":
        return this.open(request)
      case "KeepAlive":
        return this.propose(id, KeepAlive({ session: request.session }), 0, this.respond)
      case "Close":
        return this.propose(id, Close({ session: request.session }), 0, this.respond)
      case "Unwatch":
        return this.client.subscriptions.end(id)
      case "AwaitLeader":
        return this.awaitLeader(request)
      case "AskStatus":
        return this.askStatus(request)
      case "Submit":
      case "Relay":
        return this.respond(badRequest(id, "the nodes of this cluster have no keys: connect without any"))
    }
  }

  close(): void {
    this.isClosed = true
    this.setCongested(false)
    this.client.subscriptions.close()
    this.middleware.close()
    for (const end of this.waits) end()
    this.stopAwaitingId?.()
  }

  setCongested(isCongested: boolean): void {
    this.congestion.set(isCongested)
  }

  // Requests to services.

  private admit(request: Invocation | messages.Watch): void {
    const { guest, id, service } = request
    const { descriptions } = this
    if ("wantsShape" in request && request.wantsShape === true && !descriptions.isWanted) {
      descriptions.begin(this.with.machine)
    }
    const guards = this.with.guards.get(service)
    if (guest !== undefined && guards?.isOpen !== true) return this.respond(messages.needsToken(id))
    const why = this.with.unavailable()
    if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    if (request._tag === "Watch") return this.watch(request, guards?.watch)
    const guard = guards?.procedures.get(request.procedure)
    if (guard !== undefined) {
      const refusal = this.middleware.refusalOf(request)
      return refusal === undefined ? this.accept(request, this.client, guard) : this.respond(refusal)
    }
    // Each procedure of an open service has a guard. The replica's own refusal would list them all.
    if (guest !== undefined) {
      const problem = `service "${service}" has no procedure "${request.procedure}"; check its name`
      return this.respond(messages.Invalid({ id, problem, code: "NoProcedure" }))
    }
    if (isOfOperator(request)) {
      return admitOperator(this.with, request, this.client, (operator) => this.accept(request, operator))
    }
    this.accept(request, this.client)
  }

  private accept(request: Invocation, requester: Requester, guard?: Guard): void {
    const { hostClock, machine, timers } = this.with
    const located = machine.find(request.service, request.procedure)
    const checks = typeof located === "string" ? undefined : payloadChecksOf(located.procedure, timers, hostClock)
    if (checks === undefined || !nestsAtMost(request.payload, maxDepth)) {
      return this.take(request, checkPayload(machine, request, located), requester, guard)
    }
    checks.submit({
      payload: request.payload,
      client: `${this.number}`,
      run: (): Checked =>
        this.isClosed ? { problem: "its connection is closed", code: "BadRequest" } : checkPayload(machine, request),
      warn: (message) => this.with.fork(Effect.logWarning(message)),
      onParked: () => this.onParked(request.id),
      onEnd: (checked) => {
        const refusal = this.lateRefusalOf(request, guard)
        return refusal === undefined ? this.take(request, checked, requester, guard) : requester.respond(refusal)
      },
    })
  }

  /** Things may have changed while a request has waited for its check. */
  private lateRefusalOf(request: Invocation, guard?: Guard): messages.Response | undefined {
    const why = this.with.unavailable()
    return why === undefined
      ? guard && this.middleware.refusalOf(request)
      : messages.Unavailable({ id: request.id, why })
  }

  private take(request: Invocation, accepted: Checked, requester: Requester, guard?: Guard): void {
    if (accepted.problem !== undefined) {
      return requester.respond(messages.Invalid({ id: request.id, ...accepted }))
    }
    if (guard === undefined) return this.proceed(request, accepted, requester)
    this.middleware.invoke(request, accepted, guard, (middleware) => this.proceed(request, accepted, middleware))
  }

  private proceed(request: Invocation, accepted: Accepted, requester: Requester): void {
    if (request.wantsShape === true) this.descriptions.ask(accepted.located.procedure)
    if (request._tag === "Call") this.call(request, accepted, requester)
    else this.query(request, accepted, requester)
  }

  private call(call: Enlisted, accepted: Accepted, { respond, values }: Requester): void {
    invariant(call.guest === undefined || values !== undefined, "a guest's call has passed no middleware")
    const length = lengthOf(call, accepted, values)
    const entry = entryOf(this.with, call, accepted, values, length)
    if (entry._tag !== "Call") return respond(entry)
    const { machine: { limits, sessions }, queue } = this.with
    const session = sessions.inTheWayOf(entry.session, limits)
    if (session !== undefined) queue.add(Close({ session }), 0, () => {})
    this.propose(call.id, entry, length, respond)
  }

  private propose(id: number, entry: Entry, length: number, respond: Respond): void {
    const onParked = () => this.onParked(id)
    this.with.queue.add(entry, length, (outcome) => {
      if (outcome._tag !== "Unknown" || entry._tag !== "Call") return respond(responseOf(outcome, id))
      // A call that waits for locks comes back as `Unknown`. A later batch brings its answer.
      const onLate = (late: Outcome) =>
        late === deferred ? this.propose(id, entry, length, respond) : respond(responseOf(late, id))
      this.with.blocked.call(entry, outcome, onLate, onParked)
    }, onParked)
  }

  private query(request: messages.Query, accepted: Accepted, requester: Requester): void {
    const { respond, services: provided, subscriptions, values } = requester
    invariant(request.guest === undefined || provided !== undefined, "a guest's query has passed no middleware")
    const { consistency, id } = request
    const { blocked, liveQueries, longAnswers, machine, queries, readClock, reads } = this.with
    const { congestion, number: connection } = this
    const query = { request, accepted, provided, connection, isClosed: () => this.isClosed, congestion }
    const ageMs = () => consistency === "stale" ? reads.ageMs : 0
    const answer = (reading: Reading) => {
      const response = this.refusalOf(request, accepted, reading) ??
        messages.Answered({ id, exit: reading.exit, ageMs: ageMs() })
      longAnswers.whenReady(reading, () => respond(response))
    }
    const onParked = () => this.onParked(id)
    const beginLive = () => {
      const reader = new Reader(query, values)
      liveQueries.begin(reader, (result) => {
        const refusal = this.refusalOf(request, accepted, result)
        return refusal === undefined ? subscriptions.answerLive(reader, result, ageMs()) : respond(refusal)
      }, onParked)
    }
    if (consistency === "stale") return isLive(request) ? beginLive() : queries.soon(query, undefined, answer, onParked)
    reads.whenCurrent(readClock.onTime(accepted.located.service, {
      onCurrent: () =>
        isLive(request) && !machine.mayMeetLocks(accepted.located.service) ? beginLive() : blocked.read({
          query,
          onAnswer: isLive(request) ? beginLive : answer,
          onRefused: (why) => respond(responseOf(why, id)),
          onParked,
        }),
      onRefused: (why) => respond(messages.Unavailable({ id, why })),
    }))
  }

  /** The response to a query that has run, if this node must not give its answer. */
  private refusalOf(
    { consistency, id, isLive }: messages.Query,
    { located }: Accepted,
    { hasToldTime, obstacle }: Pick<Reading, "hasToldTime" | "obstacle">,
  ): messages.Response | undefined {
    const referral = hasToldTime && consistency !== "stale" ? this.with.readClock.referral() : undefined
    if (referral !== undefined) return { ...referral, id }
    if (obstacle === undefined) return undefined
    const refuse = isLive === true && !mustNotWait(located) ? refusalOfStream : refusalFor
    const refusal = { ...refuse(this.with.explain(obstacle), this.with.isDeploying), id }
    return this.with.isAsGoodAsAny() ? inPlace(refusal, mustNotWait(located)) : refusal
  }

  private watch(request: messages.Watch, guard: Guard | undefined): void {
    invariant(request.guest === undefined || guard !== undefined, "the watches of an open service have no guard")
    const { isDeploying, machine } = this.with
    const watched = machine.services.get(request.service)
    const obstacle = watched && machine.ownership?.obstacleTo(watched.service, undefined, request)
    if (obstacle !== undefined) this.respond({ ...refusalOfStream(obstacle, isDeploying), id: request.id })
    else if (guard === undefined) this.client.subscriptions.watch(request)
    else this.middleware.watch(request, guard)
  }

  // Requests that the replica answers itself.

  private control(tag: Control["_tag"], envelope: messages.Call | messages.Query): void {
    const { guest, id } = envelope
    // A feed serves the live queries that its connection has been allowed, and ends them itself.
    if (!isOfFeed(envelope)) {
      if (guest !== undefined) return this.respond(messages.needsToken(id))
      const why = this.with.unavailable()
      if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    }
    const request = unwrap(tag, envelope)
    switch (request._tag) {
      case "Invalid":
        return this.respond(request)
      case "NextPart":
      case "Barrier":
        return this.feed.ask(id, request)
      case "Renew":
        return this.middleware.renew(envelope, request.requests)
      case "ListMembers":
      case "ChangeMembers":
        return this.with.fork(Effect.map(this.with.viewRequests.answer(id, request), this.respond))
      case "ListServices":
        return listServices(this.with, id, this.respond)
      default: {
        const resolve = (outcome: Outcome) => this.respond(responseOf(outcome, id))
        return this.with.transactions.take(request, resolve, (call) => this.isClosed ? undefined : this.admit(call))
      }
    }
  }

  private open({ guest, id }: messages.Open): void {
    if (guest === undefined) {
      const random = this.with.seed()
      this.nonce ??= nonceOfConnection(random, this.address)
      return this.propose(id, Open({ nonce: this.nonce }), 0, this.respond)
    }
    const why = this.with.rules.need(ClusterVersion.withCallers)
    if (why !== undefined) return this.respond(messages.Unavailable({ id, why }))
    this.propose(id, Open({ nonce: nonceOf(guest), guest: guest.address }), 0, this.respond)
  }

  private awaitLeader({ id, other }: messages.AwaitLeader): void {
    const { leaders, stopped } = this.with
    const responseNow = () => {
      const why = stopped()
      const { leader } = leaders
      if (why !== undefined) return messages.Unavailable({ id, why })
      return leader === null || leader === other ? undefined : messages.Leads({ id, leader })
    }
    const answer = () => this.respond(responseNow() ?? violated("a wait for a leader has ended too soon"))
    this.wait(leaders.waiters, () => responseNow() !== undefined, answer)
  }

  private askStatus(request: messages.AskStatus): void {
    const { afterView = 0, id, onceIdentified = false } = request
    const { askStatus, identification, viewRequests } = this.with
    const answer = () => askStatus(request, this.respond)
    const isLater = () => viewRequests.view === undefined || viewRequests.view.number > afterView
    if (!onceIdentified) this.wait(viewRequests.waiters, isLater, answer)
    else if (this.stopAwaitingId === undefined) this.stopAwaitingId = identification.await(answer)
    else this.respond(badRequest(id, "a connection may wait for the cluster's id only once"))
  }

  /** Answers once a condition holds, unless the connection closes first. */
  private wait(waiters: Waiters, isReady: () => boolean, answer: () => void): void {
    if (isReady()) return answer()
    const end = waiters.when(isReady, () => {
      this.waits.delete(end)
      answer()
    })
    this.waits.add(end)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Turns a call into an entry of the log. `provided` is what its middleware has provided, if it has any.

const hasKeys =
  "its answer is remembered by its key, even if a transaction is rolled back; call it outside the transaction"

/** The `JsonLength` that a call adds to its batch. */
const lengthOf = (call: messages.Call, { json }: Accepted, provided: Provided.Values | undefined): number =>
  (json === call.payload ? payloadLength(call) : JsonLength.of(json)) +
  (provided === undefined ? 0 : JsonLength.of(provided))

/** The entry of a call, or the response that refuses it. */
const entryOf = (
  parts: ClientParts,
  call: Enlisted,
  accepted: Accepted,
  provided: Provided.Values | undefined,
  length: number,
): Call | messages.Response => {
  const { id, procedure, request, service, session, settled, transaction } = call
  const { hooks, machine, maxPayloadLength } = parts
  const problem = problemWithIndexes(call, accepted, hooks)
  if (problem !== undefined) return badRequest(id, problem)
  if (length > maxPayloadLength) return tooLong(id, length, provided, maxPayloadLength)
  const keys = chosenKeysOf(call, accepted)
  if (typeof keys === "string") return badRequest(id, keys)
  if (keys !== undefined && transaction !== undefined) return badRequest(id, hasKeys)

  const plain: Call = { _tag: "Call", session, request, settled, service, procedure, payload: accepted.json }
  if (machine.isStored) plain[decoded] = accepted.payload
  const entry = keys === undefined && provided === undefined
    ? plain
    : guardedEntryOf(parts, plain, call, accepted, keys, provided)
  if (entry._tag !== "Call") return { ...entry, id }
  const noRoom = refusalWhenFull(parts, call, accepted, entry)
  if (noRoom !== undefined) return noRoom
  const incompatibility = parts.refusalOf(entry)
  if (incompatibility !== undefined) return messages.Unavailable({ id, ...incompatibility })
  if (transaction !== undefined) return { ...entry, transaction }
  return call.isLocal === true && machine.isStored ? { ...entry, isLocal: true } : entry
}

/** The payload and the caller share one limit. The refusal blames the longer one. */
const tooLong = (
  id: number,
  length: number,
  provided: Provided.Values | undefined,
  maxLength: number,
): messages.Invalid => {
  const ofCaller = provided === undefined ? 0 : JsonLength.of(provided)
  const ofPayload = length - ofCaller
  const problem = ofCaller > ofPayload
    ? `the caller that middleware has provided is about ${ofCaller} characters of JSON; at most ${maxLength} are allowed ` +
      `together with the payload of ${ofPayload}, so let middleware provide less`
    : `the payload${ofPayload > maxLength ? "" : " with its caller"} is about ${length} characters of JSON; ` +
      `at most ${maxLength} are allowed, so split it`
  return messages.Invalid({ id, problem, code: "BadPayload" })
}

/** Refuses a call for which a full node has no room, unless its answer is known or it belongs to another partition. */
const refusalWhenFull = (
  parts: ClientParts,
  call: messages.Call,
  accepted: Accepted,
  entry: Call,
): messages.Response | undefined => {
  const full = parts.full()
  const { nowMs, idempotencyCache, sessions } = parts.machine
  if (full === undefined || sessions.knows(call.session, call.request)) return undefined
  const repeat = recognise(parts.machine, entry)
  if (repeat._tag !== "Call" || repeat.keys?.some((key) => idempotencyCache.knows(key, nowMs))) return undefined
  const { procedure, service } = accepted.located
  if (parts.machine.ownership?.obstacleTo(service.service, procedure, call)?.moved !== undefined) return undefined
  const refusal = refusalOfGrowth(accepted, full, parts)
  const response = refusal && responseTo(call, refusal)
  return response?._tag === "Unavailable" ? { ...response, code: "NodeFull" } : response
}

/**
 * Adds the keys and the provided values to an entry, or says why the cluster cannot apply them yet. Members that run
 * an older version of Synod know neither field. So during an upgrade, a call without an idempotency key and without
 * provided values goes into the log unchanged. Its primary key, if any, is dropped only once such a member has
 * reported its version.
 */
const guardedEntryOf = (
  { commonServices, machine, rules }: ClientParts,
  entry: Call,
  { idempotencyKey }: messages.Call,
  { located: { service: { service } } }: Accepted,
  keys: ReadonlyArray<Chosen> | undefined,
  provided: Provided.Values | undefined,
): Call | Answer => {
  const isKnownToOlder = idempotencyKey === undefined && Object.keys(provided ?? {}).length === 0
  if (
    isKnownToOlder && rules.latest < ClusterVersion.withCallers &&
    (keys === undefined || rules.areUnknown(ClusterVersion.withCallers))
  ) {
    return entry
  }
  const why = rules.need(ClusterVersion.withCallers)
  if (why !== undefined) {
    return { _tag: "Unavailable", why, ...rules.areUnknown(ClusterVersion.withCallers) && { isFinal: true } }
  }
  // In a log of commands, older replicas would ignore a mark, and come to another outcome.
  const logged = machine.isStored || provided === undefined ? provided : Provided.withoutMarks(provided)
  const guarded = withCaller(entry, keys, logged, service.provided, commonServices.atOlderMembers(service.name))
  return machine.isStored ? guarded : recognise(machine, guarded)
}
