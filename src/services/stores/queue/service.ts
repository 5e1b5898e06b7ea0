/**
 * Queues as a replicated service. A worker takes an element under a lease, and gets a ticket. The ticket is void once
 * the lease has run out and another worker has taken the element. The service signals the name of a queue when that queue
 * is no longer empty.
 *
 * @module
 */
import { Clock, Effect, Metric, Option, Schema } from "effect"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../../model/Table.ts"
import { NonTransactional } from "../../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { freshId } from "../../Leases.ts"
import { maxGivenUp } from "../../limits.ts"
import { find, fromReserve, keyOf, letIn, sweep, without } from "../rows.ts"
import * as Admin from "./admin.ts"
import {
  complete,
  dateMsOf,
  type Element,
  Elements,
  enqueue,
  giveBack,
  giveUp,
  heldWith,
  lastReadyIn,
  lease,
  type Now,
  nowOf,
  readyIn,
  release,
  State,
  store,
} from "./Element.ts"
import { isDurable, nameOf, NoRoom, type Outcome, Procedures } from "./procedures.ts"

type Rpcs = RpcGroup.Rpcs<typeof Procedures>
type Handler<Tag extends string> = ReplicatedService.Handler<State, Extract<Rpcs, { readonly _tag: Tag }>, string>

const counter = (name: string, description: string) => (queue: string) =>
  Metric.update(Metric.counter(name, { description, incremental: true, attributes: { queue } }), 1)

export const countFailure = counter("synod_queue_failures_total", "Attempts at a job that failed.")
export const countLostLease = counter("synod_queue_lost_leases_total", "Jobs that were taken from a silent worker.")

/**
 * The order of a new element. If a transaction counted its offer, it would lock the whole service, into which the jobs of all actors
 * look. So the count may be behind a queue. In a log of commands, where a call cannot `refuse`, each offer counts.
 */
const countOffer = (state: State, queue: string, call: ReplicatedService.Call): readonly [order: number, State] => {
  if (call.refuse === undefined) return [state.offers, { ...state, offers: state.offers + 1 }]
  const last = lastReadyIn(state.elements, queue)
  const order = last === undefined ? state.offers : Math.max(state.offers, last.order + 1)
  return [order, call.pendingCalls === undefined ? { ...state, offers: order + 1 } : state]
}

function* add(...[state, { delayMs, replacesEnded, ...offered }, call]: Parameters<Handler<"Add">>) {
  const known = find(state.elements, keyOf(offered.queue, offered.id))
  if (known !== undefined && !(replacesEnded && "atMs" in known.stage)) {
    return [state, known.stage._tag === "Completed", []] as const
  }
  const [order, counted] = countOffer(state, offered.queue, call)
  const element = enqueue(state.elements, { ...offered, order, attempts: 0 }, delayMs, yield* nowOf(call))
  const [next, , filled] = store(counted, element)
  return [next, false, filled] as const
}

/** Takes a ready element from the worker whose lease has run out, if there is one. */
function* reclaim(element: Element): ReplicatedService.Program<Element> {
  if (!("ticket" in element.stage)) return element
  const lastError = `its worker fell silent in attempt ${element.attempts}, and lost the lease`
  yield* Effect.logWarning(`${nameOf(element.queue, element.id)}: ${lastError}`)
  yield* countLostLease(element.queue)
  return { ...element, lastError }
}

const take: Handler<"Claim" | "Take"> = function* (state, { leaseMs, maxAttempts, queue }, call) {
  const now = yield* nowOf(call)
  let { elements } = state
  let givenUp = 0
  for (const ready of readyIn(state.elements, queue)) {
    // The signal makes the worker ask again.
    if (givenUp === maxGivenUp && now.dateMs !== undefined) return [{ ...state, elements }, null, [queue]]
    const element = yield* reclaim(ready)
    if (element.attempts >= maxAttempts) {
      elements = Table.set(elements, giveUp(element, now))
      givenUp++
      continue
    }
    const [ticket, attempts] = [yield* freshId, element.attempts + 1]
    elements = Table.set(elements, lease({ ...element, attempts }, ticket, leaseMs, now))
    return [{ ...state, elements }, { ticket, id: element.id, json: element.json, attempts }]
  }
  return [{ ...state, elements }, null]
}

function* settle(state: State, element: Element, outcome: Outcome, now: Now) {
  switch (outcome._tag) {
    case "Completed":
      return element.isNamed
        ? store(state, complete(element, now))
        : [{ ...state, elements: Table.remove(state.elements, keyOf(element.queue, element.id)) }, undefined] as const
    case "Interrupted":
      return store(state, giveBack(element))
    case "Failed":
      yield* countFailure(element.queue)
      return store(state, giveUp(element, now))
    case "Retry":
      yield* countFailure(element.queue)
      return store(state, enqueue(state.elements, element, outcome.delayMs, now))
  }
}

const handlers: ReplicatedService.Handlers<Rpcs, State, string> = {
  Add: add,
  *Offer(...asked) {
    const [next, , filled] = yield* add(...asked)
    return [next, undefined, filled]
  },
  Claim: take,
  Take: take,
  *Renew(state, { leaseMs, tickets }, call) {
    const now = yield* nowOf(call)
    const renewed = tickets.flatMap((ticket) => {
      const element = heldWith(state.elements, ticket)
      return element === undefined ? [] : [lease(element, ticket, leaseMs, now)]
    })
    return [{ ...state, elements: Table.setMany(state.elements, renewed) }, undefined]
  },
  *Settle(state, { outcome, ticket }, call) {
    const element = heldWith(state.elements, ticket)
    return element === undefined ? [state, undefined] : yield* settle(state, element, outcome, yield* nowOf(call))
  },
  *Fail(state, { outcome, reason, ticket }, call) {
    const element = heldWith(state.elements, ticket)
    if (element === undefined) return [state, undefined]
    return yield* settle(state, { ...element, lastError: reason }, outcome, yield* nowOf(call))
  },
  *Withdraw(state, { id, queue }, call) {
    const element = find(state.elements, keyOf(queue, id))
    if (element === undefined) return [state, null]
    const job = Admin.jobOf(element, yield* nowOf(call))
    return [job.state === "running" ? state : { ...state, elements: without(state.elements, [element]) }, job]
  },
  *Backlog(state, { queue }) {
    const lastIn = (stage: "delayed" | "failed" | "ready") =>
      Option.toArray(Table.first(state.elements, { index: "queue", prefix: [queue, stage], reverse: true }))
    return [state, [...lastIn("delayed"), ...lastIn("failed"), ...lastIn("ready")].map(({ id }) => id)]
  },
  *Sweep(state, { ageMs, ended }, call) {
    const latestMs = dateMsOf(yield* nowOf(call)) - ageMs
    const old = sweep(Table.range(state.elements, { index: "ended", prefix: [ended], lte: [ended, latestMs] }))
    return [{ ...state, elements: without(state.elements, old) }, old.length]
  },
}

/** The service behind `PersistedQueueStore`. */
export const Queues = ReplicatedService.make("EffectQueues", {
  rpcs: Procedures.merge(Admin.Procedures).annotateRpcs(NonTransactional, true),
  state: State,
  initial: { elements: Table.empty(Elements), offers: 0 },
  changes: Schema.String,
  handlers: { ...handlers, ...Admin.handlers },
  onDue: {
    *elements(state, element, { dateMs }) {
      const [next, , filled] = store(state, release(element, dateMs))
      return [next, filled]
    },
  },
  deadlines: {
    isReplaced: true,
    next: ({ elements }) => Table.nextDueMs(elements),
    *onDue(state) {
      const filled: Array<string> = []
      for (const element of sweep(Table.range(state.elements, { index: "due", lte: yield* Clock.currentTimeMillis }))) {
        const [next, , names] = store(state, release(element, undefined))
        state = next
        filled.push(...names)
      }
      return [state, filled]
    },
  },
  gauges: Admin.gauges,
  whenFull: {
    // The job of an execution is work that is under way.
    Add: (asked, full) => isDurable(asked.queue) ? fromReserve(asked, full) : ReplicatedService.unavailable,
    Claim: letIn,
    Take: letIn,
    Renew: letIn,
    Settle: letIn,
    Fail: () => new NoRoom(),
    Sweep: letIn,
    Retry: letIn,
    Cancel: letIn,
    Purge: letIn,
  },
})
