/**
 * Lets a node forget the instances of its roles that will never be needed again.
 *
 * @module
 */
import type { Stream } from "effect"

/**
 * Says which instances are over. The node deletes their state, in memory and on disk, and drops their messages. Their
 * roles must not keep logs.
 */
export interface Retirement {
  /** Once this is true of an instance, it must stay true, even after a crash. */
  readonly isRetired: (instance: string) => boolean
  /** Emits whenever more instances have retired. */
  readonly changes: Stream.Stream<unknown>
}
