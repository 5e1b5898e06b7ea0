/**
 * Receives the rounds of live answers from one partition. `replicated/wire/live.ts` has the protocol.
 *
 * It holds answers back until their round is complete, and until no query is *missing*. That is one whose old answer is on
 * display while it is asked again, as after a lost connection. So all that it releases together is of one moment.
 *
 * @module
 */
import type { Part } from "../replicated/wire/live.ts"
import type { Exit, Response } from "../replicated/wire/messages.ts"
import type { Cancel, Host } from "./Host.ts"
import { maxHoldMs, partsAhead } from "./limits.ts"
import type { Link } from "./Link.ts"

/** A query, as its feed sees it. */
export interface Member {
  /** Its first answer, until a round names it. */
  first: Exit | undefined
  /** Its latest answer shows all calls up to this number. */
  writes: number
  /** Whether the others have gone on without it, so that its answer is of an earlier moment. */
  isBehind: boolean
}

export interface FeedParts<M> {
  readonly host: Host
  /** A round has named this query, so it is missing nowhere. */
  readonly onNamed: (member: M) => void
  /** It may have answers to release, or a barrier has been passed. */
  readonly onProgress: () => void
  /** The node has withheld a part, so these must be asked again. */
  readonly onBroken: (members: ReadonlyArray<M>) => void
}

export class Feed<M extends Member> {
  readonly held: Map<M, Exit> = new Map()
  readonly missing: Set<M> = new Set()
  /** The queries that take part in the rounds of `link`, by the ids of their requests. */
  private readonly members = new Map<number, M>()
  private link: Link | undefined
  private isComplete = true
  private awaitedParts = 0
  private awaitsBarrier = false
  private cancelHold: Cancel | undefined
  private readonly with: FeedParts<M>

  constructor(parts: FeedParts<M>) {
    this.with = parts
  }

  /** Adds a query that has its first answer. By then, all members of an earlier link have left. */
  add(id: number, member: M, link: Link): void {
    if (link !== this.link) {
      this.link = link
      this.isComplete = true
      this.awaitedParts = 0
      this.awaitsBarrier = false
    }
    this.members.set(id, member)
    this.awaitParts()
  }

  delete(id: number, member: M): void {
    this.members.delete(id)
    this.held.delete(member)
  }

  /** Asks for a complete round that shows all calls up to this number. */
  catchUp(writes: number): void {
    if (this.awaitsBarrier) return
    const members = [...this.members]
    this.awaitsBarrier = true
    this.ask("Barrier", (response) => {
      this.awaitsBarrier = false
      if (response._tag !== "Answered") return this.with.onBroken([...this.members.values()])
      for (const [id, member] of members) if (this.members.get(id) === member) member.writes = writes
      this.with.onProgress()
    })
  }

  /** Takes the held answers out, if they are of one moment. */
  release(): ReadonlyArray<readonly [M, Exit]> {
    if (this.held.size > 0 && this.missing.size > 0) {
      this.cancelHold ??= this.with.host.after(maxHoldMs, () => this.leaveBehind())
      return []
    }
    this.endHold()
    if (!this.isComplete) return []
    const answers = [...this.held]
    this.held.clear()
    return answers
  }

  endHold(): void {
    this.cancelHold?.()
    this.cancelHold = undefined
  }

  private leaveBehind(): void {
    for (const member of this.missing) member.isBehind = true
    this.missing.clear()
    this.with.onProgress()
  }

  private awaitParts(): void {
    for (; this.members.size > 0 && this.awaitedParts < partsAhead; this.awaitedParts++) {
      this.ask("Next", (response) => {
        this.awaitedParts--
        if (response._tag !== "Answered" || response.part === undefined) {
          return this.with.onBroken([...this.members.values()])
        }
        this.take(response.part)
        this.awaitParts()
        this.with.onProgress()
      })
    }
  }

  private take({ answers, isComplete }: Part): void {
    this.isComplete = isComplete
    for (const { exit, queries } of answers) {
      for (const id of queries) {
        const member = this.members.get(id)
        const latest = exit ?? member?.first
        if (member === undefined || latest === undefined) continue
        member.first = undefined
        this.held.set(member, latest)
        if (this.missing.has(member)) this.endHold()
        this.with.onNamed(member)
      }
    }
  }

  /** The names are those of `replicated/wire/envelopes.ts`. */
  private ask(procedure: "Next" | "Barrier", receive: (response: Response) => void): void {
    const envelope = { service: "Synod.LiveQueries", procedure, payload: null }
    this.link?.ask((id) => ({ _tag: "Query", id, ...envelope, consistency: "stale" }), receive)
  }
}
