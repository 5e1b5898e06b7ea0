/**
 * The due rows of a type of actor, and what the scheduler must know of them: whose work each is, and how long it may take.
 *
 * @module
 */
import { violated } from "../internal/invariant.ts"
import { memoizeLast } from "../internal/memoize.ts"
import type * as Table from "../model/Table.ts"
import { builtIn } from "../replicated/machine/due/DueRows.ts"
import { nameOfActor } from "../replicated/machine/run/Runnable.ts"
import type { DueCall, DueHandler } from "../replicated/machine/service/Service.ts"
import { inTurns } from "../replicated/ReplicatedService.ts"
import type { Deletion } from "./deletion/Deletions.ts"
import { purge } from "./deletion/purge.ts"
import { deliver } from "./delivery.ts"
import * as Faults from "./faults.ts"
import { afterStop } from "./jobs/lifecycle.ts"
import { nowOf } from "./Now.ts"
import * as Outbox from "./Outbox.ts"
import { type State, type Type, withSystem } from "./Type.ts"

/** The name of a job, which begins its lane. */
const jobIn = (lane: string): string => lane.slice(0, lane.search(/[#/]/))

/**
 * Jobs run no handler when they are due, so they need not wait for their actor's slow runs. Scheduled messages queue with its timers,
 * so what a later timer sends cannot pass them.
 */
const ownersIn = (type: string) => {
  // The scheduler looks up a name faster if it has seen that very string.
  const nameOf = memoizeLast((actor: string) => nameOfActor(type, actor))
  return (key: Table.Key): readonly [owner: string, sender?: string] => {
    const [actor, kind, lane] = typeof key === "object" ? key : violated("the key of an entry has only one part")
    const sender = nameOf(String(actor))
    if (kind === "message") return [Outbox.receiverOf(String(lane)), sender]
    if (kind === "job") return [`job ${jobIn(String(lane))} ${sender}`]
    return [kind === "timer" || kind === "scheduled" ? sender : `${kind} ${sender}`]
  }
}

const callOf = ({ crowd, fault, kind, origin, procedure, service }: Outbox.Entry): DueCall | undefined =>
  kind === "message" || kind === "timer"
    ? { service, procedure, origin: crowd ?? origin, allowance: fault?.allowance, isRetry: fault?.wasStopped === true }
    : undefined

interface Handlers {
  readonly outbox: DueHandler<State, Outbox.Entry, never>
  readonly deletions: DueHandler<State, Deletion, never>
}

/** The handlers for the tables in `system`. */
export const onDueOf = (type: Type): Handlers => ({
  outbox: builtIn(inTurns<State, Outbox.Entry>(function* (state, entry, call) {
    return [yield* deliver(type, state, entry, call)]
  }, {
    ownersOf: ownersIn(type.contract.name),
    callOf,
    *onStop(state, entry, stop, call) {
      const now = yield* nowOf(call)
      const outbox = yield* Faults.stopped(state.system.outbox, afterStop(entry, now), stop, now)
      return [withSystem(state, { outbox })]
    },
  })),
  deletions: builtIn(inTurns<State, Deletion>(function* (state, deletion, call) {
    return [purge(type, state, deletion, (yield* nowOf(call)).nowMs, call)]
  }, { ownersOf: (actor) => [`deletion ${actor}`] })),
})
