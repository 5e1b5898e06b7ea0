/**
 * Checks that no vote is forgotten: a node takes part in a view on one disk only, unless it recovers first.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import type { TraceEvent } from "../../../model/Trace.ts"
import * as View from "../../../model/View.ts"
import { Following, Leading, VoteLost } from "../../../protocols/log/events.ts"
import { Entered, Report } from "../../../protocols/reconfiguration/messages.ts"
import { is } from "../../../role/Message.ts"
import type { Contents } from "../../../storage/Storage.ts"
import type { Stage } from "../Subject.ts"
import { isEmpty, type Watcher } from "../watchedCluster.ts"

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

/** Follows the disks of all nodes. */
export class Disks implements Watcher {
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
