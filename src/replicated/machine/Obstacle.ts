/**
 * What keeps a node from running a handler: its version does not fit the stored data, its partition does not own them, or
 * the handler finds no room or time.
 *
 * @module
 */
import type { RefusalCode, Unavailable } from "../wire/messages.ts"
import type { Moved } from "../wire/ownership.ts"

/** Why a node cannot run a handler. If that is not lasting, it ends without another version of the service. */
export interface Obstacle {
  readonly why: string
  readonly isLasting: boolean
  /** See `Unavailable` in `wire/messages.ts`. */
  readonly isPause?: boolean
  /** Whether it is lasting, but an operator's command will end it. */
  readonly awaitsOperator?: boolean
  readonly moved?: Moved
  readonly code?: RefusalCode
}

/** Refuses a request. During a deploy, another member may run a version that can serve it. */
export const refusalFor = (
  { awaitsOperator: _, isLasting, ...rest }: Obstacle,
  isDeploying: () => boolean,
): Omit<Unavailable, "id"> => ({
  _tag: "Unavailable",
  ...isLasting && rest.moved === undefined && { code: "CannotServe" },
  ...rest,
  ...isLasting && (rest.moved !== undefined || rest.code !== undefined || !isDeploying()) && { isFinal: true },
})

/** Refuses a live query or a watch. Unlike a call, it waits for an operator. */
export const refusalOfStream = (obstacle: Obstacle, isDeploying: () => boolean): Omit<Unavailable, "id"> => {
  const { isFinal, ...refusal } = refusalFor(obstacle, isDeploying)
  if (isFinal !== true) return refusal
  return obstacle.awaitsOperator ? { ...refusal, isPause: true } : { ...refusal, isFinal }
}

/**
 * Keeps the client at this node, for when no other node could serve the request either. Moving on would pause all its other
 * requests too. So this one waits by itself, or fails if it `mustNotWait`.
 */
export const inPlace = <Refusal extends Omit<Unavailable, "id">>(refusal: Refusal, mustNotWait: boolean): Refusal => {
  if (refusal.isFinal === true || refusal.isPause === true || refusal.moved !== undefined) return refusal
  return mustNotWait ? { ...refusal, isFinal: true } : { ...refusal, isPause: true }
}

/** Holds the obstacle that the running handler has met, if any. Such a run does not count, whatever it returns. */
export interface Obstacles {
  met: Obstacle | undefined
}
