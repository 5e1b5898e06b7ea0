/**
 * The reads that have left a silent connection. Its node may be silent because it runs one of them. Each other node would need
 * just as long, so the answer of that first run is the one to use.
 *
 * @module
 */
import type { Response } from "../wire/messages.ts"
import type { PendingRequest } from "./PendingRequest.ts"

export class LeftReads {
  /** By their ids on that connection. */
  private readonly reads = new Map<number, PendingRequest>()

  /** Whether a caller still waits for one of them. */
  get isAwaited(): boolean {
    for (const [id, { isOver }] of this.reads) if (isOver) this.reads.delete(id)
    return this.reads.size > 0
  }

  /** Keeps a request that is about to leave, if it is a read. */
  add(pending: PendingRequest): void {
    if (pending.at !== undefined && pending.answerLate !== undefined) this.reads.set(pending.at.id, pending)
  }

  take(response: Response): void {
    if (response._tag === "Answered") this.reads.get(response.id)?.answerLate?.(response)
    this.reads.delete(response.id)
  }
}
