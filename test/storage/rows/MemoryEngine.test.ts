import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { conformance } from "./conformance.ts"

conformance("its twin in memory", Effect.sync(() => new MemoryEngine(Effect.void)))

it.effect("a copy keeps a checkpoint that the original deletes", () =>
  Effect.gen(function* () {
    const original = new MemoryEngine(Effect.void)
    yield* original.open(undefined).checkpoint("a")
    const copy = new MemoryEngine(Effect.void).copyFrom(original)
    yield* original.delete("a")
    expect([original.checkpoints, copy.checkpoints]).toEqual([[], ["a"]])
  }))
