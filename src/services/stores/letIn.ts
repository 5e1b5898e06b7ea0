/**
 * What the stores do while a node is full. Work that has begun may use a reserve, so that it can finish. Beyond that it
 * waits, or it would end the node.
 *
 * @module
 */
import { ReplicatedService } from "../../replicated/mod.ts"

type Verdict = typeof ReplicatedService.unavailable | undefined

/** For `whenFull`: lets in a call that makes room, or needs next to none. */
export const letIn = (): undefined => undefined

const leastReserve = 24 * 2 ** 20

const within = (share: number) => (_payload: unknown, { keptBytes, mostBytes }: ReplicatedService.Fullness): Verdict =>
  keptBytes - mostBytes < share * Math.max(mostBytes / 8, leastReserve) ? undefined : ReplicatedService.unavailable

/** For a call that saves work which is under way. */
export const fromReserve = within(1)

/** For a call that hands out work which was accepted earlier. It leaves most of the reserve for saving that work. */
export const whileReserveIsAmple = within(1 / 4)
