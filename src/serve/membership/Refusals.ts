/**
 * Remembers why this node and a peer do not talk to each other.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"

/** How long a refusal counts. A refused node connects again every few seconds. */
const refusalMs = 30_000

/** The latest refusal of each peer. */
export class Refusals {
  private readonly latest = new Map<NodeId, { readonly problem: string; readonly atMs: number }>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  note(peer: NodeId, problem: string): void {
    this.latest.set(peer, { problem, atMs: this.nowMs() })
  }

  /** Notes that the two nodes talk, or need not any more. */
  forget(peer: NodeId): void {
    this.latest.delete(peer)
  }

  of(peer: NodeId): string | undefined {
    const refusal = this.latest.get(peer)
    return refusal !== undefined && this.nowMs() - refusal.atMs < refusalMs ? refusal.problem : undefined
  }

  /** The problems with the peers that count. */
  among(counts: (peer: NodeId) => boolean): ReadonlyArray<string> {
    return [...this.latest.keys()].filter(counts).flatMap((peer) => this.of(peer) ?? [])
  }
}
