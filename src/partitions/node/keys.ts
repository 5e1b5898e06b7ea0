/**
 * Makes all partitions agree on one partition key for each type of actor. The first partition decides: any other one notes a
 * key as tentative, and serves the type only once the first has that key for good.
 *
 * A partition may replace a key that nothing depends on, so a version that was tried and taken back binds nobody. The first one
 * then needs all others to agree. Each notes its key before it reads another's, so of two with different keys, at least one waits.
 *
 * @module
 */
import { Effect } from "effect"
import { violated } from "../../internal/invariant.ts"
import { ownerOf, type Partition } from "../../model/Partition.ts"
import { hasCode } from "../../replicated/client/errors.ts"
import { PartitionRefused, Partitions } from "../contract.ts"
import type { Samples } from "../state.ts"
import { mayServeElsewhere } from "./balance.ts"
import { clientAt, type Duty } from "./duty.ts"

type Sample = Samples[number]

const refuse = (problem: string) => new PartitionRefused({ problem })
const differs = ({ number }: Partition) =>
  refuse(`partition ${number} has another one. That passes once it runs this version too, unless it has such actors`)

const sampleIn = (samples: Samples, name: string): Sample | undefined => samples.find(({ service }) => service === name)

const ownSample = ({ local }: Duty, name: string): Sample =>
  sampleIn(local.sample(), name) ?? violated(`this program cannot place "${name}"`)

const isFirst = ({ local }: Duty): boolean => local.ownership.state.from === 0

const othersOf = ({ local }: Duty): ReadonlyArray<Partition> => {
  const { directory, from } = local.ownership.state
  return directory.filter((other) => other.from !== from)
}

const samplesAt = (duty: Duty, other: Partition) =>
  Effect.flatMap(clientAt(duty, other, Partitions.client), ({ Samples }) => Samples())

/**
 * A partition that answers soon, and has another key. The first one may not know of that key, if an earlier release has noted
 * it, or if the first one was restored alone.
 */
const findRival = Effect.fnUntraced(function* (duty: Duty, name: string) {
  const hasOtherKey = (other: Partition) =>
    samplesAt(duty, other).pipe(
      Effect.timeout("2 seconds"),
      Effect.match({ onFailure: () => false, onSuccess: (samples) => !duty.local.fits(name, samples) }),
    )
  return (yield* Effect.filter(othersOf(duty), hasOtherKey, { concurrency: "unbounded" })).at(0)
})

/** Notes the key of a new type. */
export const registerKey = Effect.fnUntraced(function* (duty: Duty, name: string) {
  const isFinal = isFirst(duty) && (yield* findRival(duty, name)) === undefined
  const sample = ownSample(duty, name)
  yield* duty.own.Register({ samples: [isFinal ? sample : { ...sample, isTentative: true }] })
})

/**
 * Notes this program's key, once nothing depends on the earlier one. The type does not serve yet. After that, going back may need
 * all partitions, so a key that serves is not given up while one is down.
 */
export const replaceKey = Effect.fnUntraced(function* (duty: Duty, name: string) {
  while (!duty.local.mayReplace(name)) yield* Effect.sleep("5 seconds")
  // A member with the earlier key is about to get the lead. With the new key noted, it could no longer serve.
  while (yield* mayServeElsewhere(duty.partitions.home, duty.node.id, name)) yield* Effect.sleep("1 second")
  if (sampleIn(duty.local.ownership.state.samples, name)?.isTentative !== true) {
    yield* Effect.forEach(othersOf(duty), (other) => samplesAt(duty, other))
  }
  yield* duty.own.Replace({ sample: ownSample(duty, name) })
})

/** Fails unless every partition answers, and none has another key. The target of a split may have one, and cannot be asked yet. */
const agreeWithAll = Effect.fnUntraced(function* (duty: Duty, name: string) {
  const known = duty.local.ownership.state.directory
  const isKnown = ({ id }: Partition) => known.some((one) => one.id === id)
  for (const partition of known) {
    const { Report, Samples } = yield* clientAt(duty, partition, Partitions.client)
    if (!duty.local.fits(name, yield* Samples())) return yield* differs(partition)
    const { directory, split } = yield* Report()
    if (directory.length > known.length || (split !== null && !isKnown(split.target))) {
      return yield* refuse(`partition ${partition.number} is splitting`)
    }
  }
})

/** Fails unless the first partition has this key for good. It gets the key now if it has none, even if it lacks the type. */
const agreeWithFirst = Effect.fnUntraced(function* (duty: Duty, name: string) {
  const rival = yield* findRival(duty, name)
  if (rival !== undefined) return yield* differs(rival)
  const first = ownerOf(duty.local.ownership.state.directory, 0)
  const { Register, Samples } = yield* clientAt(duty, first, Partitions.client)
  const before = yield* Effect.catchIf(Samples(), (error) => hasCode(error, "NoProcedure"), () => Effect.undefined)
  // An earlier release decides nothing, and must not hold up a new type.
  if (before === undefined) return
  if (sampleIn(before, name) === undefined) yield* Register({ samples: [ownSample(duty, name)] })
  const samples = yield* Samples()
  if (!duty.local.fits(name, samples)) return yield* differs(first)
  if (sampleIn(samples, name)?.isTentative === true) return yield* refuse("partition 0 has not confirmed it yet")
})

/** Lets the type serve, if the others agree. */
export const confirmKey = Effect.fnUntraced(function* (duty: Duty, name: string) {
  const noted = sampleIn(duty.local.ownership.state.samples, name)
  const fingerprint = noted?.accepted?.[0] ?? violated(`the key of "${name}" has no fingerprint`)
  yield* isFirst(duty) ? agreeWithAll(duty, name) : agreeWithFirst(duty, name)
  yield* duty.own.Confirm({ service: name, fingerprint })
})
