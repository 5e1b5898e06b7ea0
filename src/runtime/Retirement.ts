/**
 * Lets a node forget the instances of its roles that will never be needed again.
 *
 * @module
 */
import type { Stream } from "effect"

/**
 * Says which instances are over. The node drops their messages, and deletes their state: in memory, and on a disk that has
 * `deletesCells`. Their roles must not keep logs.
 */
export interface Retirement {
  /** Once this is true of an instance, it must stay true, even after a crash. */
  readonly isRetired: (instance: string) => boolean
  /** Emits whenever more instances have retired. */
  readonly changes: Stream.Stream<unknown>
}
