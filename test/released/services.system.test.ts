/**
 * Today's ready-made services, on the logs and snapshots of the last release. `logs.json.gz` has a few hundred random
 * calls to each, with the answers and changes that the release gave, a snapshot from the middle, and the final state.
 */
import { readFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { describe, expect, it } from "vitest"
import { Election, KeyValue, LockServer, ViewService } from "../../src/mod.ts"
import type { Batch } from "../../src/replicated/machine/Batch.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import { services as ofEffect } from "../../src/services/stores/services.ts"
import { Bench } from "../replicated/Bench.ts"

interface Step {
  readonly batch: Batch
  readonly answers: unknown
  readonly changes: unknown
}

interface Run {
  readonly service: string
  readonly steps: ReadonlyArray<Step>
  readonly snapshot: ReadonlyArray<string>
  readonly snapshotAfter: number
  readonly state: unknown
}

const runs: ReadonlyArray<Run> = JSON.parse(gunzipSync(readFileSync("test/released/logs.json.gz")).toString())
const services = [KeyValue, LockServer, Election, ViewService, ...ofEffect]

/** The order of replies in a snapshot has changed, and no version depends on it. */
const withSortedReplies = (state: unknown): unknown =>
  JSON.parse(
    JSON.stringify(state),
    (name, part) => name === "replies" ? part.map((row: unknown) => JSON.stringify(row)).sort() : part,
  )

describe.each(runs)("$service", ({ service, snapshot, snapshotAfter, state, steps }) => {
  it.each([["an empty state", 0], ["a snapshot of the release", snapshotAfter]])(
    "gives old entries their old outcome, from %s on, and writes the state in the old form",
    (_, first) => {
      const bench = new Bench(...services.filter(({ name }) => name === service))
      if (first > 0) bench.restore(Image.decode(snapshot))
      const applied = steps.slice(first).map(({ batch }) => ({
        batch,
        answers: bench.commands.apply(batch)?.answers,
        changes: bench.changes.splice(0).map(([, ...change]) => change),
      }))
      expect(applied).toEqual(steps.slice(first))
      expect(withSortedReplies(JSON.parse(bench.image.slice(1).join("")).services[0].state)).toEqual(
        withSortedReplies(state),
      )
    },
  )
})
