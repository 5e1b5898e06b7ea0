/**
 * Decides whether a version of a service looks for its actors where they are, by what its partition has noted of the partition key.
 *
 * @module
 */
import { Result } from "effect"
import { pickedFromKeyBy } from "../../internal/functionText.ts"
import type { Installed, Machine } from "../../replicated/machine/Ownership.ts"
import type { Compiled } from "../../replicated/machine/service/Procedure.ts"
import { tablesWithin } from "../../replicated/machine/stored/moves.ts"
import { fingerprintOfFields, type Identity } from "../../replicated/machine/service/Placement.ts"
import type { Data } from "../../replicated/machine/stored/StoredState.ts"
import type { Samples } from "../state.ts"

type Placed = Pick<Compiled, "name" | "placement">
type Sample = Samples[number]

/** Why a version does not fit. */
export interface Misplacement {
  readonly why: string
  /** Whether nothing but its fingerprint speaks against it. An operator may then accept it. */
  readonly isAcceptable?: true
  /** A sampled key that it puts into another bucket, as JSON. It may be that of a real actor, so only an operator sees it. */
  readonly movedKey?: string
}

export const sampleOf = ({ name }: Placed, samples: Samples): Sample | undefined =>
  samples.find(({ service }) => service === name)

/** The data of all services, also of those that this node lacks. */
export type Records = ReadonlyMap<string, { readonly data: Data }>

const untilExpired = "until an hour after the last such call"

/**
 * Describes all in a partition that may depend on the partition key of a service, and what ends that. Sessions do not, since
 * a client repeats a call at the partition that it asked first. A call with an idempotency key goes to its actor's owner.
 */
function* bindingsOf({ name, placement }: Placed, machine: Machine, records: Records): Generator<string> {
  const { idempotencyCache, nowMs, services, transactions } = machine
  for (const { path, rows } of tablesWithin(records.get(name)?.data.stored)) {
    if (rows.size === 0 || placement?.followsKey(path) === false) continue
    yield `the rows of ${[name, ...path].join(".")}, until they are gone`
  }
  if (transactions.open.values().some((open) => open.hasUsed(name))) yield "an open transaction, until it ends"
  for (const [sender, { data }] of records) {
    const ofSender = services.get(sender)?.service.placement
    if (ofSender !== undefined) yield* ofSender.routedTo(name, data.stored)
  }
  if (idempotencyCache.hasAnswerOf(name, nowMs)) {
    yield `its answers to calls with an idempotency key or a primaryKey, ${untilExpired}`
  }
  if (idempotencyCache.hasAnswerOf(undefined, nowMs)) {
    yield `the answers that an earlier release of Synod has remembered by key for any service, ${untilExpired}`
  }
}

/** Whether a version gives a service another partition key than a partition has noted, and one that can be trusted. */
export const hasOtherKey = (service: Placed, samples: Samples): boolean =>
  service.placement !== undefined && misplacementOf(service, samples) !== undefined &&
  misplacementOf(service, []) === undefined

/** Whether that key may take the place of the noted one. Nothing has been placed by a key that is still tentative. */
export const mayReplace = (service: Placed, samples: Samples, machine: Machine, records: Records): boolean =>
  hasOtherKey(service, samples) &&
  (sampleOf(service, samples)?.isTentative === true || bindingsOf(service, machine, records).next().done === true)

/** A refusal, with what keeps this version's key from taking the place of the noted one. */
export const withBindings = (why: string, service: Placed, samples: Samples, machine: Installed): string => {
  const bindings = hasOtherKey(service, samples) ? [...bindingsOf(service, machine, machine.records)] : []
  return bindings.length === 0
    ? why
    : `${why}. In this partition, the earlier key is bound by ${bindings.join("; by ")}`
}

const isKnown = ({ exact, fingerprint }: Identity, sample: Sample): boolean => {
  if (sample.fingerprint === fingerprint || sample.accepted?.includes(exact) === true) return true
  const picked = sample.source === undefined ? undefined : pickedFromKeyBy(sample.source)
  return picked !== undefined && fingerprintOfFields(picked) === exact
}

/** The source of a declared key is the JSON of its fields. */
const wasFunction = ({ source }: Sample): boolean => source !== undefined && !/^["[]/.test(source)

const changed = ({ name, placement }: Placed, sample: Sample, source: string | undefined): string => {
  const declared = placement?.code === undefined && source !== undefined ? `, ${source}` : ""
  const areFunctions = wasFunction(sample) && placement?.code !== undefined
  const orHelper = areFunctions ? ", or changes a function or constant that it uses" : ""
  const andHelpers = wasFunction(sample) ? "to the earlier helpers, tables and compiler, and " : ""
  const earlier = sample.source === undefined ? "left out" : sample.source.replace(/ {2,}/g, " ")
  return `this version gives "${name}" another partitionKey${declared}${orHelper}. After a split, that ` +
    "can change only while nothing binds the earlier key; preflight and synod status name what does. " +
    `The data is kept: go back ${andHelpers}to the partitionKey that was ${earlier}`
}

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
  const why = changed(service, sample, identity?.success.source)
  if (identity === undefined) return { why }
  const moved = sample.keys.find(([key, bucket]) => placement?.bucketOfKey(key) !== bucket)
  if (moved !== undefined) return { why, movedKey: moved[0] }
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
