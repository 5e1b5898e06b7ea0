/**
 * Measures how much memory a node has left for data, and knows whose disk is full.
 *
 * Replicas differ in this, so it is not part of the replicated state. Instead, a call without room never gets into the
 * log.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import { isObject } from "../../../model/storable/freeze.ts"
import type { Allowance, Room } from "../../machine/deploy/room.ts"
import type { Fullness } from "../../machine/service/Service.ts"

/**
 * A full node makes a snapshot from time to time to find out how much deletes have freed. It waits this long between two, and
 * longer if the snapshots are large, because they take time.
 */
const restMs = 15_000
const bytesPerMs = 5000

/** A rewritten row is in the log and in the store, beside its old version. */
const copiesOfRewritten = 3

/** How far upkeep may take a disk beyond its limit, as a share of that. A node keeps a tenth of its disk free. */
const shareOfReserve = 1 / 16

/** The memory that a node has for data. */
type Size = Pick<Fullness, "node" | "mostBytes">

/** The size of a node's files, and how large they may grow. */
export interface DiskUse {
  readonly diskBytes: number
  readonly mostDiskBytes: number | undefined
}

/** A point in the log since the last snapshot. */
export interface Mark {
  readonly logBytes: number
  readonly calls: number
}

/**
 * The memory of a node, and of the other nodes as far as they have reported it. All replicas keep about the same data. So a leader
 * compares its own data with the smallest node, and need not wait for a node that is too busy to answer.
 */
export class MemoryBudget implements Allowance {
  private readonly self: Size
  private readonly nowMs: () => number
  private readonly sizes = new Map<NodeId, Size>()
  private smallest: Size
  private fullDisk: Fullness | undefined
  /** The least space that a disk has left until it is full, and the size of the smallest; `undefined` until they are measured. */
  private disks: { readonly leftBytes: number; readonly mostBytes: number } | undefined
  /** What upkeep has rewritten in this round and the last one. The figures of a disk may be that old. */
  private rewritten: readonly [number, number] = [0, 0]
  private snapshotBytes = 0
  private logBytes = 0
  private calls = 0
  private countedMs = -Infinity

  /** Memory for `mostBytes`. `Infinity` means no limit. */
  constructor(node: NodeId, mostBytes: number, nowMs: () => number) {
    this.self = { node, mostBytes }
    this.smallest = this.self
    this.nowMs = nowMs
    if (mostBytes === Infinity) this.hearOfDisks([])
  }

  private get keptBytes(): number {
    return this.snapshotBytes + this.logBytes
  }

  /** How full this node is. */
  get own(): Fullness {
    return { ...this.self, keptBytes: this.keptBytes }
  }

  /** A node that has no room for more data, if any. */
  get full(): Fullness | undefined {
    const { keptBytes } = this
    return keptBytes >= this.smallest.mostBytes ? { ...this.smallest, keptBytes } : this.fullDisk
  }

  get room(): Room {
    return { memoryBytes: this.smallest.mostBytes, diskBytes: Math.max(0, this.disks?.leftBytes ?? Infinity) }
  }

  /** Upkeep could fill a disk between two rounds. So it gets only what is left, or else a part of the reserve. */
  get permits(): Allowance["permits"] {
    const { disks, rewritten: [now, last] } = this
    if (disks === undefined) return "nothing"
    if (copiesOfRewritten * (now + last) >= Math.max(disks.leftBytes, disks.mostBytes * shareOfReserve)) {
      return "nothing"
    }
    return this.full === undefined ? "anything" : "no growth"
  }

  rewrote(bytes: number): void {
    this.rewritten = [this.rewritten[0] + bytes, this.rewritten[1]]
  }

  /** Whether a node is full, but a new snapshot could be shorter than the last one and the commands since then. */
  get isUncertain(): boolean {
    if (this.full === undefined || this.calls === 0) return false
    return (this.full !== this.fullDisk && this.logBytes >= this.snapshotBytes / 4) ||
      this.nowMs() - this.countedMs >= restMs + this.snapshotBytes / bytesPerMs
  }

  /** Whether the log has taken half of the room that the last snapshot left. A snapshot then ends before a node is full. */
  get isTight(): boolean {
    return this.calls > 0 &&
      this.logBytes >= Math.max((this.smallest.mostBytes - this.snapshotBytes) / 2, this.snapshotBytes / 8)
  }

  /** Notes how much memory other nodes have; 0 means unknown. Nodes that do not answer keep their last figure, while they are listed. */
  hear(others: ReadonlyArray<Size>, isListed: (node: NodeId) => boolean = () => true): void {
    for (const { mostBytes, node } of others) if (mostBytes > 0) this.sizes.set(node, { mostBytes, node })
    for (const node of this.sizes.keys()) if (!isListed(node)) this.sizes.delete(node)
    this.smallest = [...this.sizes.values()].reduce((a, b) => b.mostBytes < a.mostBytes ? b : a, this.self)
  }

  /** Notes the disks of the nodes that have answered. One that is down holds up no writes. */
  hearOfDisks(disks: ReadonlyArray<Partial<DiskUse> & { readonly node: NodeId }>): void {
    const all = disks.map(({ diskBytes = 0, mostDiskBytes = Infinity, node }) => ({
      node,
      keptBytes: diskBytes,
      mostBytes: mostDiskBytes,
      isDisk: true,
    }))
    this.fullDisk = all.find(({ keptBytes, mostBytes }) => keptBytes >= mostBytes)
    this.disks = {
      leftBytes: Math.min(...all.map(({ keptBytes, mostBytes }) => mostBytes - keptBytes)),
      mostBytes: Math.min(...all.map(({ mostBytes }) => mostBytes)),
    }
    this.rewritten = [0, this.rewritten[0]]
  }

  /** Notes that a command of this size, with this many calls, has been applied. */
  applied(bytes: number, calls: number): void {
    this.logBytes += bytes
    this.calls += calls
  }

  /** Notes that commands of this size have left the heap. */
  spilled(bytes: number): void {
    this.logBytes = Math.max(0, this.logBytes - bytes)
  }

  /** How much has been applied since the last snapshot. */
  get mark(): Mark {
    return { logBytes: this.logBytes, calls: this.calls }
  }

  /** Notes that a snapshot of this size has replaced the applied log, or the part of it up to a mark. */
  compacted(bytes: number, { calls, logBytes }: Mark = this.mark): void {
    this.snapshotBytes = bytes
    this.logBytes = Math.max(0, this.logBytes - logBytes)
    this.calls -= calls
    this.countedMs = this.nowMs()
  }
}

/** V8 needs two bytes per character if any character is not in Latin-1. */
const bytesOf = (text: string): number => /[^\0-\xff]/.test(text) ? 2 * text.length : text.length

/** About the bytes of a value's JSON without escapes, if each text in it is kept by itself. It takes no time per character. */
export const bytesIn = (json: unknown): number => {
  if (typeof json === "string") return bytesOf(json) + 2
  if (typeof json !== "object" || json === null) return 8
  let bytes = 2
  if (isObject(json)) { for (const name in json) bytes += name.length + 4 + bytesIn(json[name]) }
  else if (Array.isArray(json)) { for (const element of json) bytes += 1 + bytesIn(element) }
  return bytes
}

/** Measures a long text while its parts pass by. */
export class TextSize {
  /** In UTF-16 units. */
  length = 0
  /** In memory. */
  bytes = 0

  /** Counts a part, and returns it. */
  readonly count = (part: string): string => {
    this.length += part.length
    this.bytes += bytesOf(part)
    return part
  }
}
