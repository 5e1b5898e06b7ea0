/**
 * What a home remembers of attempts that have ended, and for how long.
 *
 * An abort is remembered until the attempt's deadline, and no attempt begins or commits after that. A commit is remembered
 * until all other clusters have finished it, so none of them asks again. An attempt without a record has therefore not
 * begun if its deadline is still ahead, and is aborted otherwise.
 *
 * @module
 */
import { Schema } from "effect"
import { type Attempt, Cluster, type Fate, nameOf } from "../../wire/transactions.ts"
import { onGrid } from "./limits.ts"

const Untold = Schema.Struct({ sinceMs: Schema.Natural, clusters: Schema.Array(Cluster) })
/** A commit that other clusters have yet to finish. */
export type Untold = typeof Untold.Type

/** The part of a snapshot for the decisions. */
export const DecisionsImage = Schema.Struct({
  aborted: Schema.Array(Schema.Tuple([Schema.String, Schema.Natural])),
  committed: Schema.Array(
    Schema.Tuple([Schema.String, Untold]),
  ),
})
export type DecisionsImage = typeof DecisionsImage.Type

/** The decisions of one cluster. */
export class Decisions {
  readonly aborted: Map<string, number>
  readonly committed: Map<string, Untold>

  constructor(image?: DecisionsImage) {
    this.aborted = new Map(image?.aborted)
    this.committed = new Map(image?.committed)
  }

  get image(): DecisionsImage {
    return { aborted: [...this.aborted], committed: [...this.committed] }
  }

  get isEmpty(): boolean {
    return this.aborted.size === 0 && this.committed.size === 0
  }

  fateOf(attempt: Attempt, nowMs: number): Fate {
    const name = nameOf(attempt)
    if (this.committed.has(name)) return "committed"
    return this.aborted.has(name) || nowMs >= attempt.deadlineMs ? "aborted" : "open"
  }

  commit(attempt: Attempt, clusters: ReadonlyArray<Cluster>, nowMs: number): void {
    if (clusters.length > 0) this.committed.set(nameOf(attempt), { sinceMs: nowMs, clusters })
  }

  /** Returns when the record expires. */
  abort(attempt: Attempt, nowMs: number): number {
    if (nowMs >= attempt.deadlineMs) return Infinity
    const untilMs = onGrid(attempt.deadlineMs)
    this.aborted.set(nameOf(attempt), untilMs)
    return untilMs
  }

  /** Notes that the cluster with this id has finished a commit. */
  told(name: string, id: string): void {
    const untold = this.committed.get(name)
    if (untold === undefined) return
    const clusters = untold.clusters.filter((cluster) => cluster.id !== id)
    if (clusters.length === 0) this.committed.delete(name)
    else this.committed.set(name, { ...untold, clusters })
  }

  /** Forgets old aborts. Returns when the next one expires. */
  expire(nowMs: number): number {
    let nextMs = Infinity
    for (const [name, untilMs] of this.aborted) {
      if (untilMs <= nowMs) this.aborted.delete(name)
      else nextMs = Math.min(nextMs, untilMs)
    }
    return nextMs
  }
}
