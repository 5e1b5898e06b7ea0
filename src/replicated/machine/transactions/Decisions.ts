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
import { maxAbandonedCommits, maxAbortedTransactions, onGrid } from "../limits.ts"
import { ownersOf, session } from "./OpenTransaction.ts"
import { Room } from "./Room.ts"

const UnfinishedCommit = Schema.Struct({ sinceMs: Schema.Natural, clusters: Schema.Array(Cluster) })
/** A commit that other clusters have yet to finish. */
type UnfinishedCommit = typeof UnfinishedCommit.Type

/** The part of a snapshot for the decisions. */
export const DecisionsImage = Schema.Struct({
  aborted: Schema.Array(Schema.Tuple([Schema.String, Schema.Natural, session])),
  committed: Schema.Array(Schema.Tuple([Schema.String, UnfinishedCommit])),
  abandoned: Schema.optionalKey(Schema.Array(Schema.String)),
})
export type DecisionsImage = typeof DecisionsImage.Type

/** The decisions of one cluster. */
export class Decisions {
  readonly aborted: Map<string, DecisionsImage["aborted"][number]> = new Map()
  readonly roomForAborts: Room = new Room(maxAbortedTransactions)
  readonly committed: Map<string, UnfinishedCommit>
  /** The commits of which some cluster is no longer told. If that returns after all, it asks for them. */
  private readonly abandoned: Set<string>

  constructor(image?: DecisionsImage) {
    image?.aborted.forEach((record) => this.remember(record))
    this.committed = new Map(image?.committed)
    this.abandoned = new Set(image?.abandoned)
  }

  get image(): DecisionsImage {
    const { abandoned, aborted, committed } = this
    return {
      aborted: [...aborted.values()],
      committed: [...committed],
      ...abandoned.size > 0 && { abandoned: [...abandoned] },
    }
  }

  get isEmpty(): boolean {
    return this.aborted.size === 0 && this.committed.size === 0 && this.abandoned.size === 0
  }

  fateOf(attempt: Attempt, nowMs: number): Fate {
    const name = nameOf(attempt)
    if (this.committed.has(name) || this.abandoned.has(name)) return "committed"
    return this.aborted.has(name) || nowMs >= attempt.deadlineMs ? "aborted" : "open"
  }

  commit(attempt: Attempt, clusters: ReadonlyArray<Cluster>, nowMs: number): void {
    if (clusters.length > 0) this.committed.set(nameOf(attempt), { sinceMs: nowMs, clusters })
  }

  /** Returns when the record expires. */
  abort(attempt: Attempt, nowMs: number, session: string | undefined): number {
    if (nowMs >= attempt.deadlineMs) return Infinity
    const [name, untilMs] = [nameOf(attempt), onGrid(attempt.deadlineMs)]
    this.remember(session === undefined ? [name, untilMs] : [name, untilMs, session])
    return untilMs
  }

  abandon(name: string): void {
    if (this.committed.has(name)) this.abandoned.add(name)
    const [oldest] = this.abandoned
    if (oldest !== undefined && this.abandoned.size > maxAbandonedCommits) this.abandoned.delete(oldest)
  }

  /** Notes that the cluster with this id has finished a commit. */
  noteFinished(name: string, id: string): void {
    const commit = this.committed.get(name)
    if (commit === undefined) return
    const clusters = commit.clusters.filter((cluster) => cluster.id !== id)
    if (clusters.length === 0) this.committed.delete(name)
    else this.committed.set(name, { ...commit, clusters })
  }

  /** Forgets old aborts. Returns when the next one expires. */
  expire(nowMs: number): number {
    let nextMs = Infinity
    for (const [name, untilMs] of this.aborted.values()) {
      if (untilMs > nowMs) nextMs = Math.min(nextMs, untilMs)
      else {
        this.count(name, -1)
        this.aborted.delete(name)
      }
    }
    return nextMs
  }

  private remember(record: DecisionsImage["aborted"][number]): void {
    const [name] = record
    this.count(name, -1)
    this.aborted.set(name, record)
    this.count(name, 1)
  }

  private count(name: string, amount: number): void {
    const record = this.aborted.get(name)
    if (record !== undefined) this.roomForAborts.take(ownersOf(name, record[2]), amount)
  }
}
