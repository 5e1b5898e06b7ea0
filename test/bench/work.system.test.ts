/** Keeps the work of a call from growing unnoticed. With `REWRITE_COUNTS=1`, it writes a new record first. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Record } from "effect"
import { platform } from "../../bench/harness/platform.ts"
import { Progress } from "../../bench/harness/Progress.ts"
import { TemporaryParent } from "../../bench/harness/temporaryDirectory.ts"
import { countFunctionCalls } from "../../bench/work/functionCalls.ts"
import { gatedStages } from "../../bench/work/loads.ts"
import { complaintOf, failingPercent, readRecord, writeRecord } from "../../bench/work/record.ts"
import { ownerOf } from "../../bench/work/Counts.ts"

it.layer(platform, { excludeTestServices: true })((it) => {
  it.effect(`no case makes ${failingPercent} % more function calls than its record`, () =>
    Effect.gen(function* () {
      const parent = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
      const counted = yield* countFunctionCalls(gatedStages).pipe(
        Effect.map(Record.map(({ usual }) => usual)),
        Effect.provideService(TemporaryParent, parent),
        Effect.provideService(Progress, () => Effect.void),
      )
      // A probe that misses code would pass for a gain.
      for (const counts of Object.values(counted)) {
        expect(Object.keys(counts).map(ownerOf)).toEqual(expect.arrayContaining(["Synod", "Effect", "runtime"]))
      }
      if (process.env.REWRITE_COUNTS === "1") yield* writeRecord(counted)
      const complaint = complaintOf(yield* readRecord, counted)
      if (complaint !== undefined) expect.fail(complaint)
    }))
})
