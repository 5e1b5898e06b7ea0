/**
 * Checks that a version would look for every stored row in its own partition. A node compares only fingerprints and samples.
 *
 * @module
 */
import { Result } from "effect"
import { counted } from "../../internal/counted.ts"
import { ofText } from "../../model/hash.ts"
import { contains, type Range } from "../../model/Partition.ts"
import type { Installed } from "../../replicated/machine/Ownership.ts"
import type { Compiled } from "../../replicated/machine/service/Procedure.ts"
import { tablesIn } from "../../replicated/machine/rows/StoredTables.ts"
import type { OwnPartition } from "../../replicated/machine/service/Service.ts"
import { costOfRow, type Work } from "../../replicated/machine/snapshot/Work.ts"
import type { Samples, State } from "../state.ts"
import { mayBeDoubled, mayReplace, type Misplacement, misplacementOf, sampleOf } from "./fit.ts"
import type { Identity, Placement } from "../../replicated/machine/service/Placement.ts"

/** How a version of a service fits the data of one partition. */
export interface Checked {
  /** Why it must not serve, whatever an operator says. */
  readonly problem?: string | undefined
  /** Why the nodes refuse it, although every row stays where it is. */
  readonly misplacement?: string | undefined
  /** What an operator has yet to accept: the fingerprint, and a digest of the strays. */
  readonly acceptable?: { readonly fingerprint: string; readonly strays: number } | undefined
  /** Present if that is another partition key than the noted ones. */
  readonly replacement?: Pick<Identity, "source" | "fingerprint"> | undefined
  /** Whether nothing in this partition depends on the noted key so far. If so, the new key needs no operator. */
  readonly isUnbound?: true
  /** Describes the rows that an earlier release has put here by the order of a key's fields. */
  readonly strays: ReadonlyArray<string>
}

const maxListed = 100

/** The rows that belong to other partitions. */
class Elsewhere {
  readonly first: Array<string> = []
  count = 0
  /** It leaves out waiting messages and the like, which come and go. */
  digest = 0

  add(row: string, isLasting: boolean): void {
    if (++this.count <= maxListed) this.first.push(row)
    if (isLasting) this.digest = this.digest + ofText(row) | 0
  }

  get asStrays(): ReadonlyArray<string> {
    return this.count === 0 ? [] : [
      ...this.first.map((row) => `${row} belongs to another partition, which may have a second state of its actor`),
      `the order of a key's fields has put ${counted(this.count, "row")} here. Calls and synod rows reach only the ` +
      "owner's rows with those keys. These are kept, and synod export --from BACKUP writes them too. " +
      'Merge what you need, and run "synod partitions accept"',
    ]
  }
}

function* elsewhere({ records }: Installed, name: string, placement: Placement, own: Range): Work<Elsewhere> {
  const found = new Elsewhere()
  for (const { path, rows } of tablesIn(records).filter(({ service }) => service === name)) {
    for (const [key, row] of rows.entries()) {
      yield costOfRow
      if (contains(own, placement.bucketOfRow(path, key, row.stored))) continue
      found.add(`the row ${JSON.stringify(key)} of ${path.join(".")}`, placement.bucketAt(path, key) !== undefined)
    }
  }
  return found
}

const inWords = ({ movedKey, why }: Misplacement): string =>
  movedKey === undefined ? why : `${why}. This version gives another result for the key ${movedKey}. ` +
    "That counts even if no such actor is stored, because nodes with the earlier version may still create it"

/** The result for a type without data here. An operator can still accept its key, since the earlier version may yet create an actor. */
const unbound = (service: Compiled, samples: Samples): Checked => {
  const { placement } = service
  const isAcceptable = misplacementOf(service, samples)?.isAcceptable && !sampleOf(service, samples)?.isTentative
  if (placement === undefined || !isAcceptable) return { strays: [] }
  const { exact: fingerprint, ...replacement } = Result.getOrThrow(placement.identity())
  return { isUnbound: true, acceptable: { fingerprint, strays: 0 }, replacement, strays: [] }
}

/** What a partition owns, and what it has stored of that. */
interface Owned {
  readonly own: OwnPartition | undefined
  readonly state: State
}

export function* checkPlacement(machine: Installed, ownership: Owned | undefined, service: Compiled): Work<Checked> {
  const { records } = machine
  const { name, placement } = service
  if (ownership?.own === undefined) return { strays: [] }
  const { own, state: { samples } } = ownership
  if (mayReplace(service, samples, machine, records)) return unbound(service, samples)
  const misplacement = misplacementOf(service, samples)
  if (placement === undefined || (misplacement !== undefined && misplacement.isAcceptable !== true)) {
    return { problem: misplacement && inWords(misplacement), strays: [] }
  }
  if (own.isSweeping) {
    return { problem: "its partitionKey cannot be checked during a split: try again when that has ended", strays: [] }
  }
  const found = yield* elsewhere(machine, name, placement, own)
  const isUnseen = misplacement === undefined &&
    mayBeDoubled(service, samples, placement.sampleKeys(records.get(name)?.data.stored))
  const areKnown = found.digest !== 0 && found.digest === sampleOf(service, samples)?.strays
  if (found.count > 0 && !isUnseen && !areKnown) {
    const cure = "go back to the earlier partitionKey"
    return { problem: `this version would look for ${found.first[0]} in another partition: ${cure}`, strays: [] }
  }
  const { exact: fingerprint, ...identity } = Result.getOrThrow(placement.identity())
  const acceptable = misplacement !== undefined || isUnseen ? { fingerprint, strays: found.digest } : undefined
  return { misplacement: misplacement?.why, acceptable, replacement: misplacement && identity, strays: found.asStrays }
}
