/**
 * Finds out when the answers to live queries are outdated.
 *
 * @module
 */
import { Sha256 } from "../../internal/sha256.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import { Outdated } from "../wire/live.ts"
import { type Exit, type Response, Unavailable } from "../wire/messages.ts"

/** The shortest time between two rounds. */
const pauseMs = 50

/** How long a round runs before other work has a turn. */
const sliceMs = 2

/** After a slice the node rests this many times as long, so rounds take at most a fifth of its time. */
const restFactor = 4

/** A query whose client waits for another answer. */
export interface LiveQuery {
  readonly id: number
  /** Runs the query on the present state. */
  readonly run: () => Exit
  /** Sends the last response. */
  readonly end: (response: Response) => void
}

/** A hash, because answers may be long. */
const digestOf = (exit: Exit): string => {
  const hash = new Sha256()
  hash.add(JSON.stringify(exit))
  return hash.hex()
}

/**
 * The live queries of a replica. After the log has advanced, a round runs each of them again. One round serves all writes
 * since the last, so the cost does not grow with their number. Nothing depends on published changes, so a round also
 * notices due rows, snapshots, and the services that a query calls.
 */
export class LiveQueries {
  private readonly digests = new Map<LiveQuery, string>()
  /** Whether the log has advanced since the latest round began. */
  private isBehind = false
  /** Set during a round, and during the pause after it. */
  private cancelRound: (() => void) | undefined
  private readonly after: Timers["after"]
  private readonly nowMs: () => number

  constructor(after: Timers["after"], nowMs: () => number) {
    this.after = after
    this.nowMs = nowMs
  }

  get isEmpty(): boolean {
    return this.digests.size === 0
  }

  /** Adds a query that has just given this answer. */
  add(query: LiveQuery, answer: Exit): void {
    this.digests.set(query, digestOf(answer))
  }

  delete(query: LiveQuery): void {
    this.digests.delete(query)
  }

  /** Notes that the state may have changed. */
  advanced(): void {
    if (this.digests.size === 0) return
    this.isBehind = true
    this.cancelRound ??= this.after(0, () => this.begin())
  }

  /** Ends all queries, so that their clients continue at another node. */
  dismiss(why: string): void {
    for (const query of [...this.digests.keys()]) this.end(query, Unavailable({ id: query.id, why }))
  }

  stop(why: string): void {
    this.dismiss(why)
    this.cancelRound?.()
  }

  private begin(): void {
    this.cancelRound = undefined
    if (!this.isBehind) return
    this.isBehind = false
    this.slice([...this.digests.keys()].values())
  }

  private slice(left: Iterator<LiveQuery>): void {
    const startMs = this.nowMs()
    let next = left.next()
    for (; next.done !== true; next = left.next()) {
      this.check(next.value)
      if (this.nowMs() - startMs >= sliceMs) break
    }
    const restMs = restFactor * (this.nowMs() - startMs)
    this.cancelRound = next.done === true
      ? this.after(Math.max(restMs, pauseMs), () => this.begin())
      : this.after(restMs, () => this.slice(left))
  }

  private check(query: LiveQuery): void {
    const digest = this.digests.get(query)
    if (digest !== undefined && digest !== digestOf(query.run())) this.end(query, Outdated({ id: query.id }))
  }

  private end(query: LiveQuery, response: Response): void {
    if (this.digests.delete(query)) query.end(response)
  }
}
