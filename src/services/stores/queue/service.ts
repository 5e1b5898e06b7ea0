/**
 * Queues as a replicated service. A worker takes an element under a lease, and gets a ticket. Once the lease has
 * expired, the ticket is void. The service signals the name of a queue when that queue is no longer empty.
 *
 * @module
 */
import { Array as Arr, Clock, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Table from "../../../model/Table.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { freshId } from "../../Leases.ts"
import { letIn } from "../letIn.ts"
import { find, keyOf, sweep, without } from "../rows.ts"
import { Millis } from "../time.ts"
import { after, type Element, Elements, Outcome, settle } from "./Element.ts"

const State = Schema.Struct({ elements: Elements, offers: Schema.Natural })
type State = typeof State.Type

/** Stores elements, and names the queues that they fill. */
const store = (state: State, changed: ReadonlyArray<Element>): readonly [State, undefined, ReadonlyArray<string>] => {
  const { elements } = state
  const fills = ({ queue, stage }: Element) =>
    stage._tag === "Ready" && Option.isNone(Table.first(elements, { index: "ready", prefix: [queue] }))
  const filled = Arr.dedupe(changed.filter(fills).map(({ queue }) => queue))
  return [{ ...state, elements: Table.setMany(elements, changed) }, undefined, filled]
}

const takenWith = ({ elements }: State, ticket: string): Element | undefined =>
  Option.getOrUndefined(Table.getBy(elements, "ticket", ticket))

/** Makes elements ready whose delay or lease has ended. */
const release = (state: State, due: ReadonlyArray<Element>): readonly [State, ReadonlyArray<string>] => {
  const [next, , filled] = store(state, due.map((element) => ({ ...element, stage: { _tag: "Ready" } })))
  return [next, filled]
}

/** The service behind `PersistedQueueStore`. */
export const Queues = ReplicatedService.make("EffectQueues", {
  rpcs: RpcGroup.make(
    Rpc.make("Offer", {
      payload: {
        queue: Schema.String,
        id: Schema.String,
        isNamed: Schema.Boolean,
        json: Schema.String,
        delayMs: Millis,
        replacesEnded: Schema.Boolean,
      },
    }),
    Rpc.make("Take", {
      payload: { queue: Schema.String, maxAttempts: Schema.Number, leaseMs: Millis },
      success: Schema.NullOr(
        Schema.Struct({ ticket: Schema.String, id: Schema.String, json: Schema.String, attempts: Schema.Natural }),
      ),
    }),
    Rpc.make("Renew", { payload: { tickets: Schema.Array(Schema.String), leaseMs: Millis } }),
    Rpc.make("Settle", { payload: { ticket: Schema.String, outcome: Outcome } }),
    Rpc.make("Sweep", {
      payload: { ended: Schema.Literals(["Completed", "Failed"]), ageMs: Millis },
      success: Schema.Natural,
    }),
  ),
  state: State,
  initial: { elements: Table.empty(Elements), offers: 0 },
  changes: Schema.String,
  handlers: {
    *Offer(state, { delayMs, replacesEnded, ...offered }) {
      const known = find(state.elements, keyOf(offered.queue, offered.id))
      if (known !== undefined && !(replacesEnded && "atMs" in known.stage)) return [state, undefined]
      const stage = after(delayMs, yield* Clock.currentTimeMillis)
      return store({ ...state, offers: state.offers + 1 }, [{ ...offered, order: state.offers, attempts: 0, stage }])
    },
    *Take(state, { leaseMs, maxAttempts, queue }) {
      const nowMs = yield* Clock.currentTimeMillis
      let { elements } = state
      for (const element of Table.range(state.elements, { index: "ready", prefix: [queue] })) {
        if (element.attempts >= maxAttempts) {
          // Its worker died in the last attempt.
          elements = Table.set(elements, settle(element, { _tag: "Failed" }, nowMs))
          continue
        }
        const [ticket, attempts] = [yield* freshId, element.attempts + 1]
        elements = Table.set(elements, {
          ...element,
          attempts,
          stage: { _tag: "Taken", ticket, untilMs: nowMs + leaseMs },
        })
        return [{ ...state, elements }, { ticket, id: element.id, json: element.json, attempts }]
      }
      return [{ ...state, elements }, null]
    },
    *Renew(state, { leaseMs, tickets }) {
      const untilMs = (yield* Clock.currentTimeMillis) + leaseMs
      const renewed = tickets.flatMap((ticket): ReadonlyArray<Element> => {
        const element = takenWith(state, ticket)
        return element === undefined ? [] : [{ ...element, stage: { _tag: "Taken", ticket, untilMs } }]
      })
      return store(state, renewed)
    },
    *Settle(state, { outcome, ticket }) {
      const element = takenWith(state, ticket)
      if (element === undefined) return [state, undefined]
      return outcome._tag === "Completed" && !element.isNamed
        ? [{ ...state, elements: without(state.elements, [element]) }, undefined]
        : store(state, [settle(element, outcome, yield* Clock.currentTimeMillis)])
    },
    *Sweep(state, { ageMs, ended }) {
      const latestMs = (yield* Clock.currentTimeMillis) - ageMs
      const old = sweep(Table.range(state.elements, { index: "ended", prefix: [ended], lte: [ended, latestMs] }))
      return [{ ...state, elements: without(state.elements, old) }, old.length]
    },
  },
  onDue: {
    *elements(state, element) {
      return release(state, [element])
    },
  },
  deadlines: {
    isReplaced: true,
    next: ({ elements }) => Table.nextDueMs(elements),
    *onDue(state) {
      return release(state, sweep(Table.range(state.elements, { index: "due", lte: yield* Clock.currentTimeMillis })))
    },
  },
  whenFull: { Take: letIn, Renew: letIn, Settle: letIn, Sweep: letIn },
})
