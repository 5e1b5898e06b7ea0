/**
 * Notices runs that have come as a crowd: they fill many lanes, and have one origin, or have come at the same time.
 *
 * Lanes take turns, so a run that comes later would wait for a whole round of those. Therefore crowds wait apart, and share the
 * time of their procedure equally with all other runs. A run keeps its lane, and so its order.
 *
 * @module
 */
import { Recent } from "../../../internal/Recent.ts"
import type { Runnable } from "../../machine/run/Runnable.ts"
import { togetherMs } from "./times.ts"

/** So many lanes are a crowd. */
export const crowdSize = 16

/** The most origins and times that are remembered. */
const maxGroups = 1024

type Lanes = ReadonlySet<string>

const isCrowd = (lanes: Lanes | undefined): boolean => lanes?.size === crowdSize

/** Messages do not join a crowd of timers. One that repeats may never end, and each message would wait for a whole round. */
export const kindOf = ({ procedure, sender }: Runnable): string =>
  sender === undefined ? procedure : `sent ${procedure}`

const groupAt = (ms: number, runnable: Runnable): string => `at ${Math.floor(ms / togetherMs)} ${kindOf(runnable)}`

const always = (): boolean => true

export class Crowds {
  private readonly groups = new Recent<Set<string>>(maxGroups)

  /** Counts a run. Returns a test of whether it is in a crowd, since that may show only after further runs. */
  join(runnable: Runnable, lane: string, cameMs: number): () => boolean {
    const { origin } = runnable
    const ofOrigin = origin === undefined ? undefined : this.add(`from ${origin}`, lane)
    // It must not make a crowd of the other runs that have come with it.
    if (isCrowd(ofOrigin)) return always
    const ofTime = this.add(groupAt(cameMs, runnable), lane)
    // The first runs of a crowd may come just before their span of time ends.
    const next = groupAt(cameMs + togetherMs, runnable)
    return () => isCrowd(ofOrigin) || isCrowd(ofTime) || isCrowd(this.groups.get(next))
  }

  private add(group: string, lane: string): Lanes {
    const lanes = this.groups.get(group) ?? new Set()
    if (lanes.size === 0) this.groups.set(group, lanes)
    return isCrowd(lanes) ? lanes : lanes.add(lane)
  }
}
