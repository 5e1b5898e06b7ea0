/**
 * Puts on a cluster of each protocol, under different loads.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError } from "effect"
import type { ProcessFailed, Spawner } from "../../src/internal/Process.ts"
import { toleratesByzantine } from "../../src/protocols/Claims.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { allLogs, ChosenLogs, logs as usual } from "../protocols.ts"
import { sectionsOf } from "./callTables.ts"
import { mixes } from "./Load.ts"
import { measureCalls } from "./measureCalls.ts"
import { startSynod } from "./SynodCluster.ts"

/** The protocols differ less than a machine's speed does from second to second, so they take many short turns. */
const efforts = {
  full: { warmUpMs: 3_000, roundMs: 1_000, rounds: 13 },
  quick: { warmUpMs: 1_000, roundMs: 500, rounds: 3 },
}

/** Measures puts from 1 to 256 clients. */
export const putSections: Effect.Effect<
  ReadonlyArray<Section>,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem
> = Effect.gen(function* () {
  const chosen = yield* ChosenLogs
  const logs = chosen === usual ? [...usual, ...allLogs.filter(({ protocol }) => toleratesByzantine(protocol))] : chosen
  const clusters = yield* Effect.all(Object.fromEntries(logs.map((log) => [log.name, startSynod({ log })])))
  const measured = yield* measureCalls(clusters, mixes.puts, efforts)
  return sectionsOf(
    measured,
    "Real time from a put to its acknowledgement. Three processes of `synod serve`, or four for PBFT, sync every put to their " +
      "real disks. The typed client runs in its own process. Each client puts one new value of 256 bytes at a time, at one of 10,000 keys of 8 " +
      "bytes. The table shows medians over the rounds.",
  )
}).pipe(Effect.scoped)
