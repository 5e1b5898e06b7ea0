/**
 * Queues as a replicated service. A worker takes an element under a lease, and gets a ticket. The ticket is void once
 * the lease has run out and another worker has taken the element. The service signals the name of a queue when that queue
 * is no longer empty.
 *
 * @module
 */
import { Clock, Schema } from "effect"
import * as Table from "../../../model/Table.ts"
import { NonTransactional } from "../../../replicated/machine/NonTransactional.ts"
import { ReplicatedService } from "../../../replicated/mod.ts"
import { fromReserve, letIn } from "../letIn.ts"
import { sweep } from "../rows.ts"
import * as Admin from "./admin.ts"
import { Elements, State, store } from "./Element.ts"
import { isDurable, NoRoom, Procedures } from "./procedures.ts"
import { gauges } from "./tallies.ts"
import { release } from "./transitions.ts"
import { handlers } from "./working.ts"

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
  gauges,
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
