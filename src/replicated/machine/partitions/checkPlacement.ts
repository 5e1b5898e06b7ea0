/**
 * Checks that a version would look for every stored row in its own partition. A node compares only fingerprints and samples.
 *
 * @module
 */
import { Result } from "effect"
import { counted } from "../../../internal/counted.ts"
import { contains, type Range } from "../../../model/Partition.ts"
import type { Compiled } from "../Procedure.ts"
import { tablesIn } from "../rows/StoredTables.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import type { StateMachine } from "../StateMachine.ts"
import { mayBeDoubled, mindsOrder, misplacementOf } from "./fit.ts"
import type { Placement } from "./Placement.ts"

/** How a version of a service fits the data of one partition. */
export interface Checked {
  /** Why it must not serve, whatever an operator says. */
  readonly problem?: string | undefined
  /** Why the nodes refuse it, although every row stays where it is. */
  readonly misplacement?: string | undefined
  /** The fingerprint that an operator has yet to accept. */
  readonly acceptable?: string | undefined
  /** Describes the rows that an earlier release has put here by the order of a key's fields. */
  readonly strays: ReadonlyArray<string>
}

const maxListed = 100

/** Names the first rows that belong to other partitions, and counts all. */
function* elsewhere(
  { records }: StateMachine,
  name: string,
  placement: Placement,
  own: Range,
): Work<{ readonly first: ReadonlyArray<string>; readonly count: number }> {
  const first: Array<string> = []
  let count = 0
  for (const { path, rows } of tablesIn(records).filter(({ service }) => service === name)) {
    for (const [key, row] of rows.entries()) {
      yield costOfRow
      if (contains(own, placement.bucketOfRow(path, key, row.stored))) continue
      if (++count <= maxListed) first.push(`the row ${JSON.stringify(key)} of ${path.join(".")}`)
    }
  }
  return { first, count }
}

const straysIn = (first: ReadonlyArray<string>, count: number): ReadonlyArray<string> =>
  count === 0 ? [] : [
    ...first.map((row) => `${row} belongs to another partition, which may have a second state of its actor`),
    `the order of a key's fields has put ${
      counted(count, "row")
    } here, out of the reach of calls. They are kept, and ` +
    'synod export --from BACKUP writes them too. Merge what you need, and run "synod partitions accept"',
  ]

export function* checkPlacement(machine: StateMachine, service: Compiled): Work<Checked> {
  const { ownership } = machine
  const { name, placement } = service
  if (ownership?.own === undefined) return { strays: [] }
  const { own, state: { samples } } = ownership
  const misplacement = misplacementOf(service, samples)
  if (placement === undefined || (misplacement !== undefined && misplacement.acceptable === undefined)) {
    return { problem: misplacement?.why, strays: [] }
  }
  if (own.isSweeping) {
    return { problem: "its partitionKey cannot be checked during a split: try again when that has ended", strays: [] }
  }
  const { count, first } = yield* elsewhere(machine, name, placement, own)
  if (count > 0 && (misplacement !== undefined || !mindsOrder(service, samples))) {
    const problem = `this version would look for ${first[0]} in another partition: go back to the earlier partitionKey`
    return { problem, strays: [] }
  }
  const unseen = mayBeDoubled(service, samples) ? Result.getOrThrow(placement.identity()).exact : undefined
  return {
    misplacement: misplacement?.why,
    acceptable: misplacement?.acceptable ?? unseen,
    strays: straysIn(first, count),
  }
}
