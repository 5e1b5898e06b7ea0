/**
 * Checks the views of a simulated cluster: all nodes must agree on them and on every slot, and no message, vote or
 * leadership may leave its view.
 *
 * @module
 */
import { Equal, Predicate, type Schema } from "effect"
import type * as Address from "../../../model/Address.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import * as View from "../../../model/View.ts"
import { Decided, Following, Leading, Snapshotted, VoteLost } from "../../../protocols/log/events.ts"
import { ProposalRefused, Propose } from "../../../protocols/log/messages.ts"
import { leaderOf } from "../../../protocols/log/state.ts"
import * as Seal from "../../../protocols/reconfiguration/seal.ts"
import type { Setup } from "../../../protocols/reconfiguration/Setup.ts"
import {
  between,
  Entered,
  FetchedParts,
  isInView,
  Report,
  type State,
} from "../../../protocols/reconfiguration/state.ts"
import { isOfClient } from "../../../protocols/reconfiguration/succession.ts"
import type * as Message from "../../../role/Message.ts"
import { is } from "../../../role/Message.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import { isEmpty, unplannedCrash, valueIn, type Watcher } from "../watchedCluster.ts"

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

// ---------------------------------------------------------------------------------------------------------------------
// Nodes that run only views, and whose commands are texts, allow more checks than deployed nodes.

const ofViews = new Set<string>([Report, ...between].map(({ tag }) => tag))

const isMessage = (value: unknown): value is Message.Any => Predicate.hasProperty(value, "_tag")

/** The view that the message of a protocol names; `undefined` for any other message. */
const viewOf = (message: unknown): number | undefined => {
  if (!isMessage(message) || isOfClient(message) || ofViews.has(message._tag)) return undefined
  return isInView(message) ? message.inView : 1
}

/** Checks that the messages of a protocol stay within their view. */
class ViewIsolation {
  /** The last view that each node has reported in its current life. */
  readonly #entered = new Map<NodeId, number>()
  readonly #states = new Map<NodeId, State>()
  /** The view of the message that was received in the last event. */
  #received: { readonly node: NodeId; readonly view: number | undefined } | undefined
  readonly #stage: Stage

  constructor(stage: Stage) {
    this.#stage = stage
  }

  observe(traced: TraceEvent): void {
    // The replica is the only role of these nodes.
    if (traced._tag === "Changed") this.#changed(traced.self.node, traced.state as State)
    else if (traced._tag === "Started") this.#entered.delete(traced.node)
    else if (traced._tag === "Sent") this.#sent(traced.from.node, viewOf(traced.message))
    else if (traced._tag === "Emitted" && is(Entered, traced.event)) {
      this.#entered.set(traced.self.node, traced.event.view.number)
    }
    this.#received = traced._tag === "Received" ? { node: traced.to.node, view: viewOf(traced.message) } : undefined
  }

  #sent(node: NodeId, view: number | undefined): void {
    const entered = this.#entered.get(node) ?? 1
    if (view !== undefined && view < entered) {
      this.#stage.violated(`${node} is in view ${entered}, but sends a message of view ${view}`)
    }
  }

  #changed(node: NodeId, state: State): void {
    const before = this.#states.get(node)
    this.#states.set(node, state)
    const view = this.#received?.node === node ? this.#received.view : undefined
    // A leader also acts when its mailbox is drained, and no event announces that step.
    if (before === undefined || view === undefined || before.mode._tag === "Leader") return
    const own = before.current?.number ?? 1
    if (view !== own && (state.mode !== before.mode || state.log !== before.log || state.chosen !== before.chosen)) {
      this.#stage.violated(`${node} is in view ${own}, but acts on a message of view ${view}`)
    }
  }
}

/** What a replica has told its readers since it started. */
class Delivered {
  nextSlot = 0
  snapshotEnd = 0
}

/**
 * Follows commands that are texts:
 *
 * - no command is decided more often than it was received;
 * - only the node of its client refuses a command, because the network may repeat one that was forwarded;
 * - a node tells its readers every slot once and in order, and its snapshots do not get older.
 */
class Commands {
  readonly #decided = new Set<number>()
  /** How often each command may still be decided. */
  readonly #received = new Map<Schema.Json, number>()
  readonly #delivered = new Map<NodeId, Delivered>()
  readonly #stage: Stage

  constructor(stage: Stage) {
    this.#stage = stage
  }

  observe(traced: TraceEvent): void {
    switch (traced._tag) {
      case "Started":
        return void this.#delivered.delete(traced.node)
      case "Restarted":
        return void this.#delivered.delete(traced.self.node)
      case "Received":
        if (is(Propose, traced.message)) this.#allow(traced.message.command, 1)
        return
      case "Sent":
        if (is(ProposalRefused, traced.message) && traced.from.node !== traced.to.node) {
          this.#stage.violated(`${traced.from.node} refuses a command that ${traced.to.node} has forwarded`)
        }
        return
      case "Emitted":
        if (is(Decided, traced.event)) this.#decides(traced.self.node, traced.event)
        else if (is(Snapshotted, traced.event)) this.#snapshots(traced.self.node, traced.event)
    }
  }

  #decides(node: NodeId, { commands, slot }: Decided): void {
    const delivered = this.#deliveredBy(node)
    if (slot !== delivered.nextSlot) {
      this.#stage.violated(`${node} decides slot ${slot} instead of ${delivered.nextSlot}`)
    }
    delivered.nextSlot = slot + 1
    if (!this.#decided.has(slot)) { for (const command of commands) this.#allow(command, -1) }
    this.#decided.add(slot)
  }

  #snapshots(node: NodeId, { end, first }: Snapshotted): void {
    const delivered = this.#deliveredBy(node)
    if (end < delivered.snapshotEnd) this.#stage.violated(`the snapshot of ${node} went back to the slots below ${end}`)
    delivered.snapshotEnd = end
    delivered.nextSlot = Math.max(delivered.nextSlot, first)
  }

  #allow(command: Schema.Json, more: number): void {
    const times = (this.#received.get(command) ?? 0) + more
    this.#received.set(command, times)
    if (times < 0) this.#stage.violated(`${JSON.stringify(command)} was decided more often than it was received`)
  }

  #deliveredBy(node: NodeId): Delivered {
    return valueIn(this.#delivered, node, () => new Delivered())
  }
}

/** What a node has done on one of its disks. */
class Disk {
  /** The last view that it has entered. */
  view = 0
  /** The number by which it has reported the disk. */
  number: number | undefined
  /** The views of which it was a member. */
  readonly memberOf = new Set<number>()
  /** The views in which it has given up its vote. */
  readonly lostVoteIn = new Set<number>()
}

/** Checks that no vote is forgotten: a node takes part in a view on one disk only, unless it recovers first. */
class Disks implements Watcher {
  /** The disks that each node has had, the latest first. */
  readonly #disks = new Map<NodeId, ReadonlyArray<Disk>>()
  readonly #stage: Stage

  constructor(stage: Stage) {
    this.#stage = stage
  }

  loaded(node: NodeId, found: Contents): void {
    if (isEmpty(found)) this.#disks.set(node, [new Disk(), ...this.#disks.get(node) ?? []])
  }

  observe(traced: TraceEvent): void {
    if (traced._tag === "Sent" && is(Report, traced.message)) this.#reports(traced.from.node, traced.message)
    if (traced._tag !== "Emitted") return
    const { event, self: { node } } = traced
    if (is(Entered, event)) this.#enters(node, event.view)
    else if (is(Leading, event) || is(Following, event)) this.#takesPart(node)
    else if (is(VoteLost, event)) {
      const { disk } = this.#disksOf(node)
      disk.lostVoteIn.add(disk.view)
    }
  }

  #enters(node: NodeId, { members, number }: View.View): void {
    const { disk } = this.#disksOf(node)
    if (number < disk.view) this.#stage.violated(`${node} went back from view ${disk.view} to view ${number}`)
    disk.view = number
    if (View.find(members, node) !== undefined) disk.memberOf.add(number)
  }

  #takesPart(node: NodeId): void {
    const { disk: { lostVoteIn, view }, lost } = this.#disksOf(node)
    if (!lostVoteIn.has(view) && lost.some(({ memberOf }) => memberOf.has(view))) {
      this.#stage.violated(`${node} was a member of view ${view} on a disk that is lost, but votes without a recovery`)
    }
  }

  #reports(node: NodeId, { disk: number }: Report): void {
    const { disk, lost } = this.#disksOf(node)
    disk.number ??= number
    if (disk.number !== number) this.#stage.violated(`${node} reports one disk as ${disk.number} and as ${number}`)
    if (lost.some((one) => one.number === number)) this.#stage.violated(`${node} reports two disks as ${number}`)
  }

  #disksOf(node: NodeId): { readonly disk: Disk; readonly lost: ReadonlyArray<Disk> } {
    const [disk, ...lost] = this.#disks.get(node) ?? []
    if (disk === undefined) throw new Error(`${node} runs, but has never started on an empty disk`)
    return { disk, lost }
  }
}

/**
 * Checks that the leaders of a view are its own, and that no node can follow a stale one. It looks at the state of a
 * node after each step, so it needs no luck with the messages that would exploit a mistake.
 */
class Leaders {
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

/** Passes the events of nodes on to every check. */
export class BareViewChecker implements Watcher {
  readonly views: ViewChecker
  readonly #disks: Disks
  readonly #checks: ReadonlyArray<Pick<Watcher, "observe">>
  readonly #onSeal: (node: NodeId) => void

  /** `onSeal` is called whenever the proposal of a seal is sent to a node. */
  constructor(stage: Stage, setup: Setup, onSeal: (node: NodeId) => void) {
    this.views = new ViewChecker(stage, setup.first)
    this.#disks = new Disks(stage)
    this.#checks = [this.views, this.#disks, new Leaders(stage, setup), new ViewIsolation(stage), new Commands(stage)]
    this.#onSeal = onSeal
  }

  loaded(node: NodeId, contents: Contents): void {
    this.#disks.loaded(node, contents)
  }

  observe(traced: TraceEvent): void {
    for (const check of this.#checks) check.observe(traced)
    if (traced._tag === "Sent" && is(Propose, traced.message) && Seal.is(traced.message.command)) {
      this.#onSeal(traced.to.node)
    }
  }
}
