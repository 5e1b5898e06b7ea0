/**
 * Checks that the leaders of a view are its own, and that no node can follow a stale one. It looks at the state of a
 * node after each step, so it needs no luck with the messages that would exploit a mistake.
 *
 * @module
 */
import type * as Address from "../../../model/Address.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import { leaderOf } from "../../../protocols/log/state.ts"
import type { Setup } from "../../../protocols/reconfiguration/Setup.ts"
import type { State } from "../../../protocols/reconfiguration/state.ts"
import type { Stage } from "../Subject.ts"

/** Follows the leaderships of all views. */
export class Leaders {
  /** Each leadership so far, as view, round and node. */
  readonly #leaderships = new Set<string>()
  /** For each slot, the lowest round in which a leader of the slot's view knew it to be decided. */
  readonly #decidedIn = new Map<number, number>()
  /** The latest leadership in which each node has taken part since it started. */
  readonly #latest = new Map<NodeId, { readonly view: number; readonly round: number }>()
  /** The start of the latest view. A leader leaves its view in the very step in which it decides the last slots. */
  #start = 0
  readonly #stage: Stage
  readonly #setup: Setup

  constructor(stage: Stage, setup: Setup) {
    this.#stage = stage
    this.#setup = setup
  }

  observe(traced: TraceEvent): void {
    // The replica is the only role of these nodes.
    if (traced._tag === "Changed") this.#check(traced.self, traced.state as State)
    else if (traced._tag === "Started") this.#latest.delete(traced.node)
    else if (traced._tag === "Restarted") this.#latest.delete(traced.self.node)
  }

  #check(self: Address.Address, state: State): void {
    const { violated } = this.#stage
    const { engine, members, view: { number, start } } = this.#setup.stageOf(state)
    const { round } = engine.ballotOf(state, { self, from: self, members })
    const { chosen, mode } = state
    const leader = leaderOf(state)
    const latest = this.#latest.get(self.node)
    if (latest?.view === number && round < latest.round) {
      violated(`${self.node} went back from round ${latest.round} to round ${round} of view ${number}`)
    }
    this.#latest.set(self.node, { view: number, round })
    this.#start = Math.max(this.#start, start)
    if (mode._tag === "Leader") {
      this.#leaderships.add(`${number} ${round} ${self.node}`)
      for (let slot = chosen - 1; slot >= start && round < (this.#decidedIn.get(slot) ?? Infinity); slot--) {
        this.#decidedIn.set(slot, round)
      }
    } else if (leader !== null && !this.#leaderships.has(`${number} ${round} ${leader}`)) {
      violated(`${self.node} follows ${leader}, which has not led view ${number} in round ${round}`)
    }
    // A new node holds slots of later views, and follows nobody. It is checked from the step in which it enters one.
    const isNew = number === 1 && !members.includes(self.node)
    const decidedIn = chosen > start ? this.#decidedIn.get(chosen - 1) : undefined
    if (decidedIn === undefined && chosen > this.#start) {
      violated(`${self.node} takes slot ${chosen - 1} for decided, but no leader has decided it`)
    } else if (decidedIn !== undefined && round < decidedIn && !isNew) {
      violated(`${self.node} holds slot ${chosen - 1}, decided in round ${decidedIn}, but would follow round ${round}`)
    }
  }
}
