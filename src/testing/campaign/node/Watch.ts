/**
 * Watches deployed nodes: their views, and in view 1 also the rules of their protocol.
 *
 * @module
 */
import { Predicate } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import type * as View from "../../../model/View.ts"
import { VoteRegained } from "../../../protocols/log/events.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { between, Entered } from "../../../protocols/reconfiguration/messages.ts"
import { is } from "../../../role/Message.ts"
import type { Contents } from "../../../storage/Storage.ts"
import * as Log from "../log/Watch.ts"
import type { Stage } from "../Subject.ts"
import * as Views from "../views/Watch.ts"
import { isEmpty, type Watcher } from "../watchedCluster.ts"

const ofViews = new Set<unknown>(between.map(({ tag }) => tag))

/** An event as it would be without views; `undefined` for a message of the views themselves. */
const withoutViews = (event: TraceEvent): TraceEvent | undefined => {
  if (event._tag !== "Sent") return event
  const { message } = event
  if (Predicate.hasProperty(message, "_tag") && ofViews.has(message._tag)) return undefined
  if (!Predicate.hasProperty(message, "inView") || !Predicate.hasProperty(message, "message")) return event
  return message.inView === 1 ? { ...event, message: message.message } : undefined
}

/** Passes the events of nodes on to the watches of views and of logs. */
export class Watch implements Watcher {
  /** The nodes that run on an old copy of their disks. Their events contradict their past, and reach nobody. */
  readonly excused = new Set<NodeId>()
  /** How often a node has got its vote back on a new disk. */
  regained = 0
  readonly #stage: Stage
  readonly #first: View.View
  /** The nodes that have had a vote, and those of them that have lost their disks since. */
  readonly #voters = new Set<NodeId>()
  readonly #lost = new Set<NodeId>()
  readonly #views: Views.Watch
  readonly #log: Watcher
  readonly #others: ReadonlyArray<Watcher>

  /** All replicas of a node share the role of the first of its `protocols`. */
  constructor(
    stage: Stage,
    first: View.View,
    protocol: LogProtocol,
    host: LogProtocol,
    others: ReadonlyArray<Watcher>,
  ) {
    const [role] = host.latest.split(".")
    this.#stage = stage
    this.#first = first
    this.#views = new Views.Watch(stage, first)
    this.#log = new Log.Watch(stage, { ...protocol, latest: protocol.latest.replace(/^[^.]+/, `${role}`) })
    this.#others = [this.#views, ...others]
  }

  /** The latest view that any node has entered. */
  get latest(): View.View {
    return this.#views.latest
  }

  observe(traced: TraceEvent): void {
    const node = traced._tag === "Sent" ? traced.from.node : traced._tag === "Emitted" ? traced.self.node : undefined
    if (node !== undefined && this.excused.has(node)) return
    if (traced._tag !== "Emitted") return this.#pass(traced)
    const { event, self } = traced
    if (is(VoteRegained, event)) this.#regained(self.node)
    // Each node takes the addresses of view 1 from its own settings.
    else if (is(Entered, event) && event.view.number === 1) {
      this.#pass({ ...traced, event: Entered({ view: this.#first }) })
    } else this.#pass(traced)
  }

  loaded(node: NodeId, found: Contents, isFirst: boolean): void {
    if (this.excused.has(node)) return
    if (isFirst && isEmpty(found) && this.#voters.has(node)) this.#lost.add(node)
    for (const watcher of this.#others) watcher.loaded(node, found, isFirst)
    if (this.latest.number === 1) this.#log.loaded(node, found, isFirst)
  }

  #pass(event: TraceEvent): void {
    for (const watcher of this.#others) watcher.observe(event)
    const bare = this.latest.number === 1 ? withoutViews(event) : undefined
    if (bare !== undefined) this.#log.observe(bare)
  }

  /** Every node starts without a vote, so only a second one counts. */
  #regained(node: NodeId): void {
    this.#voters.add(node)
    if (!this.#lost.delete(node)) return
    this.regained++
    this.#stage.situations.reached("a vote lost with a disk and regained")
  }
}
