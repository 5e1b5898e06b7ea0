/**
 * Gives a type of actor another partition key, in a partition where nothing depends on the earlier one. So a version that was tried and taken
 * back binds nobody.
 *
 * The partition notes the new key first, and only then reads those of the others. Of two that take different keys at once, at
 * least one therefore sees the other's, and waits.
 *
 * @module
 */
import { Effect } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { Partition } from "../../model/Partition.ts"
import { PartitionRefused, Partitions } from "../contract.ts"
import type { Samples } from "../state.ts"
import { mayServeElsewhere } from "./balance.ts"
import { clientAt, type Duty } from "./duty.ts"

const ownSample = ({ local }: Duty, name: string): Samples[number] =>
  local.sample().find(({ service }) => service === name) ?? violated(`this program cannot place "${name}"`)

/** The samples of each other partition. Fails if one does not answer. */
const samplesOfOthers = (duty: Duty) => {
  const { directory, from } = duty.local.ownership.state
  const ask = Effect.fnUntraced(function* (other: Partition) {
    const { Samples } = yield* clientAt(duty, other, Partitions.client)
    return { other, samples: yield* Samples() }
  })
  return Effect.forEach(directory.filter((other) => other.from !== from), ask)
}

/**
 * Notes this program's key, once nothing depends on the earlier one. The type does not serve yet. After that, going back needs all
 * partitions too, so it does not begin while one is down.
 */
export const replaceKey = Effect.fnUntraced(function* (duty: Duty, name: string) {
  while (!duty.local.mayReplace(name)) yield* Effect.sleep("5 seconds")
  // A member with the earlier key is about to get the lead. With the new key noted, it could no longer serve.
  while (yield* mayServeElsewhere(duty.partitions.home, duty.node.id, name)) yield* Effect.sleep("1 second")
  yield* samplesOfOthers(duty)
  yield* duty.own.Replace({ sample: ownSample(duty, name) })
})

/** Lets the type serve. Fails while another partition has another key, or does not answer. */
export const confirmKey = Effect.fnUntraced(function* (duty: Duty, name: string) {
  const { samples } = duty.local.ownership.state
  const noted = samples.find(({ service }) => service === name)
  const fingerprint = noted?.accepted?.[0] ?? violated(`the key of "${name}" has no fingerprint`)
  for (const { other, samples } of yield* samplesOfOthers(duty)) {
    if (duty.local.fits(name, samples)) continue
    return yield* new PartitionRefused({ problem: `partition ${other.number} has another one` })
  }
  yield* duty.own.Confirm({ service: name, fingerprint })
})
