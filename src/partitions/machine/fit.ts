/**
 * Decides whether a version of a service looks for its actors where they are, by what its partition has noted of the partition key.
 *
 * @module
 */
import { Result } from "effect"
import { pickedBy } from "../../internal/functionText.ts"
import type { Stored } from "../../model/table/Rows.ts"
import type { Compiled } from "../../replicated/machine/service/Procedure.ts"
import { tablesWithin } from "../../replicated/machine/stored/moves.ts"
import { fingerprintOfFields, type Identity } from "../../replicated/machine/service/Placement.ts"
import type { Samples } from "../state.ts"

type Placed = Pick<Compiled, "name" | "placement">
type Sample = Samples[number]

/** Why a version does not fit. */
export interface Misplacement {
  readonly why: string
  /** Whether nothing but its fingerprint speaks against it. An operator may then accept it. */
  readonly isAcceptable?: true
}

export const sampleOf = ({ name }: Placed, samples: Samples): Sample | undefined =>
  samples.find(({ service }) => service === name)

/** Whether a partition has rows of a service. Without any, its partition key binds nothing there. */
export const hasRows = (stored: Stored | undefined): boolean => tablesWithin(stored).some(({ rows }) => rows.size > 0)

/** Whether a version's partition key may take the place of the one that a partition has noted. */
export const mayReplace = (service: Placed, samples: Samples, stored: Stored | undefined): boolean =>
  service.placement !== undefined && misplacementOf(service, samples) !== undefined &&
  misplacementOf(service, []) === undefined && !hasRows(stored)

const isKnown = ({ exact, fingerprint }: Identity, sample: Sample): boolean => {
  if (sample.fingerprint === fingerprint || sample.accepted?.includes(exact) === true) return true
  const picked = sample.source === undefined ? undefined : pickedBy(sample.source)
  return picked !== undefined && fingerprintOfFields(picked) === exact
}

const changed = (name: string, { source = "left out" }: Sample): string =>
  `this version gives "${name}" another partitionKey, or changes a function or constant that it uses. That cannot change ` +
  `after a split. The data is kept: go back to the earlier helpers, tables and compiler, and to the partitionKey that was ${source}`

/** `undefined` if this version will look for its actors in their own partitions. */
export const misplacementOf = (service: Placed, samples: Samples): Misplacement | undefined => {
  const { name, placement } = service
  const identity = placement?.identity()
  if (identity !== undefined && Result.isFailure(identity)) {
    const cure = "With several partitions, it may use only constants of plain data, and small functions of your own"
    return { why: `the partitionKey of "${name}" could change unnoticed, because ${identity.failure}. ${cure}` }
  }
  const sample = sampleOf(service, samples)
  if (sample === undefined) return undefined
  const why = changed(name, sample)
  if (identity === undefined || sample.keys.some(([key, bucket]) => placement?.bucketOfKey(key) !== bucket)) {
    return { why }
  }
  if (isKnown(identity.success, sample)) return undefined
  const cure = 'If it gives every key the same result as before, run "synod partitions accept" with this version'
  return { why: `${why}. ${cure}`, isAcceptable: true }
}

/**
 * Whether an earlier release may have put some of its actors into two partitions, and no operator has looked at them since.
 * `stored` has some keys that are younger than the sample.
 */
export const mayBeDoubled = (service: Placed, samples: Samples, stored: ReadonlyArray<string> = []): boolean => {
  const sample = sampleOf(service, samples)
  return sample !== undefined && sample.accepted === undefined &&
    service.placement?.mindsOrder([...sample.keys.map(([key]) => key), ...stored]) === true
}
