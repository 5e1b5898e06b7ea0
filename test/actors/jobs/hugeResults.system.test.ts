/** Results that are far above their limit. */
import { expect } from "@effect/vitest"
import { Effect, Schema, SchemaGetter } from "effect"
import { Job } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { inCluster, run, textsOf } from "../fixture.ts"
import { reporting } from "./fixture.ts"

const huge = new Uint8Array(2 ** 21)

/** A job with a huge result, which this function encodes. */
const returning = (encode: () => string) =>
  Job.make("Export", {
    payload: Schema.String,
    success: Schema.String.pipe(Schema.decodeTo(Schema.Unknown, {
      decode: SchemaGetter.passthrough(),
      encode: SchemaGetter.transform((value) => value === huge ? encode() : String(value)),
    })),
    run: () => Effect.succeed(huge),
  })

const tooLong = () => {
  throw new RangeError("Invalid string length")
}

for (
  const [name, encode, text] of [
    ["is too large if its encoding would block the worker", () => (busyFor(60_000), "late"), "TooLarge"],
    ["is too large if no string can hold it", tooLong, "TooLarge"],
    ["arrives if its Schema makes it short", () => "short", "short"],
  ] as const
) {
  const job = returning(encode)
  inCluster(`a huge result ${name}`, function* () {
    yield* Effect.andThen(run(() => job.enqueue("all")), Effect.sleep("3 seconds"))
    expect(yield* textsOf("ann")).toEqual([`all: ${text}`])
  }, { services: reporting(job), timeLimits: true })
}
