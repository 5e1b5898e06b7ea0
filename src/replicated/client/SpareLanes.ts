/**
 * Lets the requests for other actors pass when those for a slow one, or for a crowd of actors, have filled a lane. A server calls
 * for all its users through one client, and so does a node for all who call by HTTP.
 *
 * @module
 */
import { knobs } from "../../internal/knobs.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import { actorOf } from "../wire/actorOf.ts"
import type { Lane, Movable, Procedure } from "./calls.ts"
import { maxInFlight } from "./limits.ts"

/** There are two spare lanes, because one long request can fill the first. */
const count = 2

/** An actor gets no more once it has this part of a lane, by the number of its requests or by their length. */
const maxShare = 1 / 16

/** The actors that come within this time are a crowd. */
const togetherMs = 100

/** The most actors of one crowd that use spare lanes at a time. */
const maxOfCrowd = 128

/** What an actor has under way in spare lanes, and its further requests, which wait in their usual lanes. */
interface Use {
  readonly actor: string
  readonly crowd: Crowd
  requests: number
  length: number
  readonly waiting: Map<Movable, Lane>
}

interface Crowd {
  /** How many of its actors have requests in spare lanes. */
  admitted: number
  /** Those that have none there, and wait. */
  readonly waiting: Set<Use>
}

export class SpareLanes {
  readonly all: ReadonlyArray<Lane>
  /** Invariant: each has a request under way, or one that waits. */
  private readonly uses = new Map<string, Use>()
  /** The crowds in which some actors wait. */
  private readonly crowds = new Set<Crowd>()
  /** The one that further actors join. */
  private arriving: Crowd | undefined
  private readonly after: Timers["after"]

  constructor(make: () => Lane, after: Timers["after"]) {
    this.all = Array.from({ length: count }, make)
    this.after = after
  }

  /** The lane for a request, which must enter it at once. */
  choose(usual: Lane, procedure: Procedure, request: Movable): Lane {
    const actor = usual.limiter.startsAtOnce(request.length) ? undefined : actorOf(procedure)
    if (actor === undefined) return usual
    const use = this.uses.get(actor) ?? this.newUse(actor)
    const spare = this.take(use, usual, request)
    if (spare === undefined) use.waiting.set(request, usual)
    this.update(use)
    return spare ?? { ...usual, onLeave: () => use.waiting.delete(request) && this.update(use) }
  }

  private newUse(actor: string): Use {
    if (this.arriving === undefined) this.after(togetherMs, () => this.arriving = undefined)
    const crowd = this.arriving ??= { admitted: 0, waiting: new Set() }
    const use = { actor, crowd, requests: 0, length: 0, waiting: new Map() }
    this.uses.set(actor, use)
    return use
  }

  private take(use: Use, { route }: Lane, { length }: Movable): Lane | undefined {
    const share = Math.max(use.requests / maxInFlight, use.length / knobs.maxInFlightLength)
    const hasRoom = use.requests === 0 ? use.crowd.admitted < maxOfCrowd : share < maxShare
    const spare = hasRoom ? this.all.find(({ limiter }) => limiter.startsAtOnce(length)) : undefined
    if (spare === undefined) return undefined
    if (use.requests++ === 0) use.crowd.admitted++
    use.length += length
    return { ...spare, route, onLeave: (wasAnswered) => this.leave(use, length, wasAnswered) }
  }

  private leave(use: Use, length: number, wasAnswered: boolean): void {
    use.length -= length
    if (--use.requests === 0) use.crowd.admitted--
    this.update(use)
    if (!wasAnswered) return
    // The latest go first. The earlier ones are closer to their turn in the usual lane.
    for (const crowd of [...this.crowds].reverse()) this.admitNext(crowd)
    this.moveNext(use)
  }

  private admitNext({ waiting }: Crowd): void {
    for (const use of waiting) {
      this.moveNext(use)
      if (waiting.has(use)) return
    }
  }

  private moveNext(use: Use): void {
    for (const [request, usual] of use.waiting) {
      const spare = request.isWaiting ? this.take(use, usual, request) : undefined
      if (spare === undefined && request.isWaiting) return
      use.waiting.delete(request)
      this.update(use)
      if (spare !== undefined) request.moveTo(spare)
    }
  }

  /** Files an actor by what it has now. */
  private update(use: Use): void {
    const { actor, crowd, requests, waiting } = use
    if (requests === 0 && waiting.size > 0) crowd.waiting.add(use)
    else crowd.waiting.delete(use)
    if (crowd.waiting.size > 0) this.crowds.add(crowd)
    else this.crowds.delete(crowd)
    if (requests === 0 && waiting.size === 0) this.uses.delete(actor)
  }
}
