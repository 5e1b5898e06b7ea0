/**
 * Lets the requests for other actors pass when those for a slow one have filled a lane. A server calls for all its users through
 * one client, and so does a node for all who call by HTTP.
 *
 * @module
 */
import { knobs } from "../../internal/knobs.ts"
import { actorOf } from "../wire/actorOf.ts"
import type { Lane, Movable, Procedure } from "./calls.ts"
import { maxInFlight } from "./limits.ts"

/** There are two spare lanes, because one long request can fill the first. */
const count = 2

/** An actor gets no more once it has this part of a lane, by the number of its requests or by their length. */
const maxShare = 1 / 16

/** What an actor has under way in spare lanes, and its further requests, which wait in their usual lanes. */
interface Use {
  requests: number
  length: number
  readonly waiting: Map<Movable, Lane>
}

export class SpareLanes {
  readonly all: ReadonlyArray<Lane>
  private readonly uses = new Map<string, Use>()

  constructor(make: () => Lane) {
    this.all = Array.from({ length: count }, make)
  }

  /** The lane for a request, which must enter it at once. */
  choose(usual: Lane, procedure: Procedure, request: Movable): Lane {
    const actor = usual.limiter.startsAtOnce(request.length) ? undefined : actorOf(procedure)
    if (actor === undefined) return usual
    const use = this.uses.get(actor) ?? { requests: 0, length: 0, waiting: new Map() }
    const spare = this.take(actor, use, usual, request)
    if (spare !== undefined) return spare
    use.waiting.set(request, usual)
    return { ...usual, onLeave: () => use.waiting.delete(request) }
  }

  private take(actor: string, use: Use, { route }: Lane, { length }: Movable): Lane | undefined {
    const share = Math.max(use.requests / maxInFlight, use.length / knobs.maxInFlightLength)
    const spare = share < maxShare ? this.all.find(({ limiter }) => limiter.startsAtOnce(length)) : undefined
    if (spare === undefined) return undefined
    use.requests++
    use.length += length
    this.uses.set(actor, use)
    const onLeave = (wasAnswered: boolean) => {
      use.length -= length
      if (--use.requests === 0) this.uses.delete(actor)
      if (wasAnswered) this.moveNext(actor, use)
    }
    return { ...spare, route, onLeave }
  }

  private moveNext(actor: string, use: Use): void {
    for (const [request, usual] of use.waiting) {
      const spare = request.isWaiting ? this.take(actor, use, usual, request) : undefined
      if (spare === undefined && request.isWaiting) return
      use.waiting.delete(request)
      if (spare !== undefined) request.moveTo(spare)
    }
  }
}
