/**
 * Lets the requests for other actors pass when those for a slow one have filled a lane. A server calls for all its users through
 * one client, and so does a node for all who call by HTTP.
 *
 * @module
 */
import { Predicate } from "effect"
import { knobs } from "../../internal/knobs.ts"
import type { Lane, Procedure } from "./calls.ts"
import { maxInFlight } from "./limits.ts"

/** There are two spare lanes, because one long request can fill the first. */
const count = 2

/** An actor gets no more once it has this part of a lane, by the number of its requests or by their length. */
const maxShare = 1 / 16

const actorOf = ({ payload, service }: Procedure): string | undefined =>
  Predicate.hasProperty(payload, "key") && Predicate.hasProperty(payload, "payload")
    ? JSON.stringify([service, payload.key])
    : undefined

export class SpareLanes {
  readonly all: ReadonlyArray<Lane>
  /** What each actor has under way here. */
  private readonly used = new Map<string, { requests: number; length: number }>()

  constructor(make: () => Lane) {
    this.all = Array.from({ length: count }, make)
  }

  /** The lane for a request, which must enter it at once. */
  choose(usual: Lane, procedure: Procedure, length: number): Lane {
    const actor = usual.limiter.startsAtOnce(length) ? undefined : actorOf(procedure)
    if (actor === undefined) return usual
    const spare = this.all.find(({ limiter }) => limiter.startsAtOnce(length))
    const used = this.used.get(actor) ?? { requests: 0, length: 0 }
    const share = Math.max(used.requests / maxInFlight, used.length / knobs.maxInFlightLength)
    if (spare === undefined || share >= maxShare) return usual
    used.requests++
    used.length += length
    this.used.set(actor, used)
    const onLeave = () => {
      used.length -= length
      if (--used.requests === 0) this.used.delete(actor)
    }
    return { ...spare, route: usual.route, onLeave }
  }
}
