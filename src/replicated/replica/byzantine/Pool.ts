/**
 * The bundles that wait for the log at one node.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import type { Verified } from "./Bundles.ts"
import type { Signers } from "./Signers.ts"

/** The most that may wait, in UTF-16 units, with an allowance for each bundle. */
const [mostLength, overhead] = [2 ** 24, 1024]

const lengthOf = ({ bundle }: Verified): number => bundle.text.length + overhead

interface Waiting {
  readonly verified: Verified
  readonly sinceMs: number
}

/** Holds the latest bundle of each client, and the latest relay of each node. */
export class Pool {
  /** By signer, the oldest first. */
  private readonly waiting = new Map<string, Waiting>()
  private length = 0
  /** Each node has room of its own. Otherwise a client could fill the primary's pool, and have the backups suspect it. */
  private readonly relayed = new Map<NodeId, ReadonlyArray<Verified>>()
  private readonly signers: Signers

  constructor(signers: Signers) {
    this.signers = signers
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0
  }

  /** Adds a bundle, if there is room and it can still take effect. */
  add(verified: Verified, nowMs: number): void {
    const { number, signer } = verified
    if (this.signers.isSpent(verified) || number <= (this.waiting.get(signer)?.verified.number ?? -1)) return
    this.delete(signer)
    if (this.length + lengthOf(verified) > mostLength) return
    this.waiting.set(signer, { verified, sinceMs: nowMs })
    this.length += lengthOf(verified)
  }

  /** Takes the bundles that a node relays, in place of its earlier ones. */
  relay(from: NodeId, bundles: ReadonlyArray<Verified>, nowMs: number): void {
    this.relayed.set(from, bundles)
    for (const verified of bundles) this.add(verified, nowMs)
  }

  /** Call it after a bundle of this client has been applied. */
  applied(signer: string): void {
    const waiting = this.waiting.get(signer)
    if (waiting !== undefined && this.signers.isSpent(waiting.verified)) this.delete(signer)
  }

  /** Drops the bundles that are spent, and those that came before this time. A client that still waits has sent another. */
  sweep(beforeMs: number): void {
    for (const [signer, { sinceMs, verified }] of this.waiting) {
      if (sinceMs < beforeMs || this.signers.isSpent(verified)) this.delete(signer)
    }
  }

  /** The bundles that came no later than this time, the oldest first. */
  *since(untilMs: number): Generator<Verified> {
    for (const { sinceMs, verified } of this.waiting.values()) {
      if (sinceMs > untilMs) return
      yield verified
    }
  }

  /** The bundles in the order in which a primary proposes them. One relay comes first, and the nodes take turns. */
  *inOrder(): Generator<Verified> {
    for (const [node, bundles] of this.relayed) {
      this.relayed.delete(node)
      yield* bundles.filter((verified) => !this.signers.isSpent(verified))
      break
    }
    yield* this.since(Infinity)
  }

  /** Whether a relay waits for its turn. */
  get hasRelays(): boolean {
    return this.relayed.size > 0
  }

  private delete(signer: string): void {
    const waiting = this.waiting.get(signer)
    if (waiting !== undefined) this.length -= lengthOf(waiting.verified)
    this.waiting.delete(signer)
  }
}
