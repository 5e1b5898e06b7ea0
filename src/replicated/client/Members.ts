/**
 * Lists and changes the members of a cluster while it serves, and its protocol.
 *
 * @module
 */
import { Effect, Schedule, type Schema, Stream } from "effect"
import type { Change, ChangeRefused, Progress, Roster } from "../../model/Reconfiguration.ts"
import type { Edge } from "../../runtime/Edge.ts"
import * as Wire from "../wire/members.ts"
import { type QueryError, Rejected } from "./errors.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"

const { service } = Wire

/** Nodes without views take these queries for those of an unknown service. */
const explain = (error: QueryError): QueryError =>
  error._tag === "Rejected" && error.problem.includes(`"${service}"`)
    ? new Rejected({
      service,
      procedure: error.procedure,
      problem: "a node runs a version whose members are fixed: upgrade all nodes",
    })
    : error

const ask = Effect.fnUntraced(function* <A>(procedure: Wire.Procedure, payload: Schema.Json, success: Edge<A>) {
  const client = yield* ReplicatedClient
  const { exit } = yield* Effect.mapError(client.query({ service, procedure, payload }, "linearizable"), explain)
  const read = <B>({ decode }: Edge<B>, json: Schema.Json) =>
    Effect.mapError(decode(json), ({ message }) => new Rejected({ service, procedure, problem: message }))
  if (exit._tag === "Died") return yield* Effect.die(new Error(exit.defect))
  return exit._tag === "Success" ? yield* read(success, exit.value) : yield* (yield* read(Wire.refusal, exit.error))
})

/** The current view, and the health of its nodes. This needs no majority. */
export const list: Effect.Effect<Roster, QueryError, ReplicatedClient> = Effect.catchTag(
  ask("List", null, Wire.roster),
  "ChangeRefused",
  Effect.die,
)

/** Takes one step towards a change. After `Unavailable` the step may have been taken; it is safe to ask again. */
export const advance = (change: Change): Effect.Effect<Progress, ChangeRefused | QueryError, ReplicatedClient> =>
  Effect.suspend(() => ask("Advance", Wire.change.encode(change), Wire.progress))

/** Carries out a change, and reports each new stage. The stream ends when the change is done. */
export const progress = (change: Change): Stream.Stream<Progress, ChangeRefused | QueryError, ReplicatedClient> =>
  Stream.fromEffectSchedule(advance(change), Schedule.spaced("200 millis")).pipe(
    Stream.takeUntil(({ isDone }) => isDone),
    Stream.changes,
  )

/**
 * Carries out a change, and returns when it is done. That includes the wait for a new node to start and catch up.
 *
 * @example
 * ```ts
 * import { Members, NodeId } from "@synod/synod"
 *
 * const grow = Members.change({ _tag: "Add", node: NodeId.NodeId.make("d"), address: "10.0.0.4:7100:7200" })
 * ```
 */
export const change = (change: Change): Effect.Effect<void, ChangeRefused | QueryError, ReplicatedClient> =>
  Stream.runDrain(progress(change))
