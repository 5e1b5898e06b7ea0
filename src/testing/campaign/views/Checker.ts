/**
 * Watches the views of a simulated cluster: all nodes must agree on them, and on every slot.
 *
 * @module
 */
import { Equal, type Schema } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import * as View from "../../../model/View.ts"
import { Decided, Leading, VoteLost } from "../../../protocols/log/events.ts"
import { Entered, FetchedParts } from "../../../protocols/reconfiguration/messages.ts"
import { is } from "../../../role/Message.ts"
import type { Stage } from "../Subject.ts"
import { unplannedCrash, type Watcher } from "../watchedCluster.ts"

/** The situations that a campaign of views should reach. */
export const situations = [
  "a learner that became a member",
  "a change of protocol",
  "a leader that was removed",
  "a node that missed a whole view",
  "a snapshot copied to a learner or across views",
  "a member that entered a view on another disk than the view names",
  "a view whose first leader was not its candidate",
  "a leader that crashed while a learner was joining",
] as const

/** Checks what the nodes emit, and keeps the latest view. */
export class ViewChecker implements Watcher {
  /** The latest view that any node has entered. */
  latest: View.View
  readonly #views = new Map<number, View.View>()
  readonly #slots = new Map<number, ReadonlyArray<Schema.Json>>()
  readonly #viewOf = new Map<NodeId, number>()
  /** The last node that began to lead in the latest view. */
  #leader: NodeId | undefined
  readonly #stage: Stage

  constructor(stage: Stage, first: View.View) {
    this.#stage = stage
    this.latest = first
  }

  readonly loaded = (): void => {}

  readonly observe = (traced: TraceEvent): void => {
    const crash = unplannedCrash(traced)
    if (crash !== undefined) this.#stage.violated(crash)
    else if (traced._tag === "Received") {
      this.#count("a snapshot copied to a learner or across views", is(FetchedParts, traced.message))
    } else if (traced._tag === "Stopped") {
      const isJoining = this.latest.learners.length > 0
      this.#count("a leader that crashed while a learner was joining", isJoining && traced.node === this.#leader)
    } else if (traced._tag === "Emitted") {
      const { event, self: { node } } = traced
      if (is(Decided, event)) this.#decided(node, event)
      else if (is(Entered, event)) this.#entered(node, event.view)
      else if (is(Leading, event) && this.#viewOf.get(node) === this.latest.number) this.#leads(node)
      else if (is(VoteLost, event)) {
        this.#count("a member that entered a view on another disk than the view names", this.#viewOf.get(node) !== 1)
      }
    }
  }

  /** A view that some node has entered. */
  view(number: number): View.View {
    const view = this.#views.get(number)
    if (view === undefined) throw new Error(`no node has entered view ${number}`)
    return view
  }

  #count(situation: typeof situations[number], isReached: boolean): void {
    if (isReached) this.#stage.situations.reached(situation)
  }

  #decided(node: NodeId, { commands, slot }: Decided): void {
    const known = this.#slots.get(slot)
    if (known === undefined) this.#slots.set(slot, commands)
    else if (!Equal.equals(known, commands)) this.#stage.violated(`${node} decided other commands for slot ${slot}`)
  }

  #leads(node: NodeId): void {
    const { candidate, members, number } = this.latest
    if (View.find(members, node) === undefined) {
      this.#stage.violated(`${node} leads view ${number}, but is not a member`)
    }
    this.#count(
      "a view whose first leader was not its candidate",
      this.#leader === undefined && (candidate ?? node) !== node,
    )
    this.#leader = node
  }

  #entered(node: NodeId, view: View.View): void {
    const { latest } = this
    const { members, number, protocol } = view
    if (!Equal.equals(this.#views.get(number) ?? view, view)) {
      this.#stage.violated(`${node} entered a second view ${number}`)
    }
    this.#views.set(number, view)
    const before = this.#viewOf.get(node) ?? 1
    this.#count("a node that missed a whole view", before > 1 && number > before + 1)
    this.#viewOf.set(node, number)
    if (number <= latest.number) return
    this.#count("a learner that became a member", members.some(({ node }) => View.find(latest.learners, node)))
    this.#count("a change of protocol", protocol !== latest.protocol)
    this.#count("a leader that was removed", this.#leader !== undefined && !View.lists(view, this.#leader))
    this.latest = view
    this.#leader = undefined
  }
}
