/**
 * Test actors, services and protocols: alone, in a test cluster, in simulated days of faults, and in the explorer.
 *
 * @example Write while the leader is down
 * ```ts
 * import { KeyValue } from "@synod/synod"
 * import { TestCluster } from "@synod/synod/testing"
 * import { Effect } from "effect"
 *
 * const test = Effect.gen(function* () {
 *   const [store, cluster] = [yield* KeyValue.client, yield* TestCluster]
 *   yield* cluster.crash(yield* cluster.leader)
 *   yield* store.Put({ key: "colour", value: "green" })
 * })
 * await Effect.runPromise(Effect.provide(test, TestCluster.layer()))
 * ```
 * @module
 */

// Actors without a cluster
export { type EnqueuedJob, type SentMessage, TestActor, type TestActorService } from "./actor/mod.ts"

// The stories that `check` finds in actors
export { replayStory } from "./stories/replayStory.ts"
export type { Actors, Scenarios } from "./stories/Program.ts"
export type { Story } from "./stories/Step.ts"

// Clusters in this process
export { TestCluster, type TestClusterOptions, type TestClusterService, type TestNode } from "./cluster/TestCluster.ts"

export type { TestJob, TestWorkers } from "./cluster/jobs.ts"
export { Cluster, Nemesis, Simulation } from "./simulation/mod.ts"
export { NodeDown } from "./simulation/Cluster.ts"
export { busyFor } from "./simulation/Processor.ts"
export { Draw, Fault, Schedule as FaultSchedule } from "./faults/mod.ts"

// Simulated days
export {
  Day,
  drawNodeCount,
  election,
  keyValue,
  lockServer,
  type MakeWorkload,
  multicast,
  ofCommit,
  ofProtocol,
  ofService,
  Operations,
  Plan,
  replayDeploys,
  type Stage,
  type Subject,
  Verdict,
  withNodeCount,
  type Workload,
} from "./campaign/mod.ts"
export * as Checking from "./checking/mod.ts"

// The explorer
export {
  type Counterexample,
  draw,
  emittedIn,
  Explore,
  InvalidModel,
  isStepOf,
  Model,
  Property,
  Report,
  sentIn,
  Transcript,
} from "./explore/mod.ts"
export { offer as offerPicture, printReport } from "./pictures/mod.ts"
export * as Stepper from "./stepper/Stepper.ts"
export {
  CommitWorlds,
  endlessWorlds,
  FailureDetectorWorlds,
  MultiPaxosWorlds,
  NotExplorable,
  PaxosWorlds,
  PrimaryBackupWorlds,
  RaftWorlds,
  type Size as WorldSize,
  type StandardWorld,
  standardWorlds,
  ViewstampedWorlds,
  ViewWorlds,
} from "./worlds/mod.ts"

// The tests that every protocol must pass
export { Conformance, inMemory, LogConformance, overWebSockets } from "./conformance/mod.ts"

// Commit latency, protocol beside protocol
export * as Compare from "./compare/Compare.ts"

// Traces
export { fromEntries as traceOf, html as tracePage, Trace } from "../trace/mod.ts"
export { words as formatValue } from "../trace/words.ts"
