/** Replicas on a log in memory, in a simulated world. */
import { it } from "@effect/vitest"
import { Deferred, Effect, type Scope, Stream } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import * as memory from "../../src/protocols/log/client/memory.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import { toPart, toWriteSet } from "../../src/replicated/machine/log/Chain.ts"
import type { Options } from "../../src/replicated/replica/options.ts"
import { makeReplica } from "../../src/replicated/replica/Replica.ts"
import { live } from "../support/seeds.ts"
import { ScriptedClient } from "./ScriptedClient.ts"
import { Counter, Leases, Misfit } from "./services.ts"

/** The node that leads the in-memory log, and another one. */
export const self: NodeId = NodeId.make("a")
export const other: NodeId = NodeId.make("b")

/** A replica on a log, until the scope closes. */
export const replicaOn = (log: ReplicatedLogService, options: Partial<Options> = {}) =>
  Effect.provideService(makeReplica({ id: self, services: [Counter, Leases, Misfit], ...options }), ReplicatedLog, log)

/** A client of such a replica. */
export const scriptedOn = (log: ReplicatedLogService, options?: Partial<Options>) =>
  Effect.map(replicaOn(log, options), (replica) => new ScriptedClient(replica))

/** The log as seen by a replica that learns of decisions only once the gate opens. */
export const gated = (log: ReplicatedLogService, gate: Deferred.Deferred<void>): ReplicatedLogService => ({
  ...log,
  follow: (from, take) => Effect.andThen(Deferred.await(gate), log.follow(from, take)),
})

/** The write sets in a log, if each has one part. */
export const writeSetsIn = (log: ReplicatedLogService) =>
  Effect.flatMap(log.status, ({ decided, first }) =>
    log.decided(first).pipe(
      Stream.take(decided - first),
      Stream.map(({ command }) => toWriteSet(toPart(command)!, "")),
      Stream.runCollect,
    ))

/** A test with a log of its own. */
export const world = <A, E>(name: string, program: (log: ReplicatedLogService) => Effect.Effect<A, E, Scope.Scope>) =>
  it.effect(name, () => live(Effect.flatMap(memory.make(self), program), 1))
