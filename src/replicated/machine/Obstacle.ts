/**
 * What keeps a version of a service from working with the stored data.
 *
 * @module
 */

/** Why a node cannot run a handler. If that is not lasting, it ends without another version of the service. */
export interface Obstacle {
  readonly why: string
  readonly isLasting: boolean
}

/** Holds the obstacle that the running handler has met, if any. Such a run does not count, whatever it returns. */
export interface Obstacles {
  met: Obstacle | undefined
}
