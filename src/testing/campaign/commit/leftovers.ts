/**
 * Finds the records of transactions that nodes still keep.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Cluster } from "../../simulation/mod.ts"

/** The cells on all disks that belong to one of these transactions, except the outcomes that initiators keep for callers. */
export const leftovers = (
  { hardware, nodes }: Pick<Cluster.Cluster<unknown, unknown>, "hardware" | "nodes">,
  names: ReadonlySet<string>,
): ReadonlyArray<string> =>
  nodes.flatMap((node) =>
    [...hardware(node).disk.copy().cells]
      .filter(([cell, value]) =>
        names.has(cell.slice(cell.lastIndexOf("/") + 1)) && !Predicate.hasProperty(value, "outcome")
      )
      .map(([cell]) => `${cell} at ${node}`)
  )
