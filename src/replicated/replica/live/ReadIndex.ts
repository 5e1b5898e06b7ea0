/**
 * Finds the readers that a change of the state affects, at a cost that follows the change.
 *
 * @module
 */
import { IntervalTree } from "../../../internal/IntervalTree.ts"
import { type Reads, type Version, versionOf, visitChanges } from "../../machine/run/ReadSet.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"

/** A service that somebody has read. Invariant: it has readers, and none of its trees is empty. */
interface Followed<Reader> {
  /** The version that all its readers have seen, as far as their reads go. */
  version: Version
  readonly readers: Set<Reader>
  readonly spaces: Map<string, IntervalTree<Reader>>
}

/** The reads of all readers, by service and space. */
export class ReadIndex<Reader> {
  private readonly services = new Map<ServiceInstance, Followed<Reader>>()

  /** Adds what a reader has read since the last call of `affected`. Returns a function that removes it again. */
  add(reader: Reader, reads: Reads): () => void {
    const removals: Array<() => void> = []
    for (const [service, own] of reads) {
      const { readers, spaces } = this.follow(service)
      readers.add(reader)
      removals.push(() => readers.delete(reader) && readers.size === 0 && this.services.delete(service))
      for (const [space, intervals] of own) {
        const tree = spaces.get(space) ?? new IntervalTree()
        const entries = intervals.map(({ from, to }) => tree.add(from, to, reader))
        spaces.set(space, tree)
        removals.push(() => {
          for (const entry of entries) tree.delete(entry)
          if (tree.isEmpty) spaces.delete(space)
        })
      }
    }
    return () => removals.forEach((remove) => remove())
  }

  /** The readers of what has changed since the last call. */
  affected(): ReadonlySet<Reader> {
    const found = new Set<Reader>()
    const add = (reader: Reader) => void found.add(reader)
    for (const [service, followed] of this.services) {
      const { readers, spaces, version: before } = followed
      const visitorOf = (space: string) => {
        const tree = spaces.get(space)
        return tree && ((position: string) => tree.visitAt(position, add))
      }
      followed.version = versionOf(service)
      if (!visitChanges(service, followed.version, before, visitorOf)) readers.forEach(add)
    }
    return found
  }

  private follow(service: ServiceInstance): Followed<Reader> {
    const known = this.services.get(service)
    const followed = known ?? { version: versionOf(service), readers: new Set(), spaces: new Map() }
    this.services.set(service, followed)
    return followed
  }
}
