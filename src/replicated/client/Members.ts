/**
 * Lists and changes the members of a cluster while it serves, and its protocol.
 *
 * @module
 */
import { Effect, Queue, Result, Schedule, type Schema, Stream } from "effect"
import {
  type Change,
  type ChangeRefused,
  missingMajority,
  type Progress,
  quorumOf,
  type Roster,
  shortageOf,
} from "../../model/Reconfiguration.ts"
import type { SchemaCodec } from "../../runtime/SchemaCodec.ts"
import { withCodeOfChange } from "../wire/codes.ts"
import type { OfMembers } from "../wire/control.ts"
import { wrap } from "../wire/envelopes.ts"
import * as Wire from "../wire/members.ts"
import { type QueryError, Rejected, Unavailable } from "./errors.ts"
import { ReplicatedClient } from "./ReplicatedClient.ts"

/** Nodes without views take these queries for those of an unknown service. */
const explain = (error: QueryError): QueryError =>
  error._tag === "Rejected" && error.code === "NoService"
    ? new Rejected({
      service: error.service,
      procedure: error.procedure,
      code: "NoService",
      problem: "a node runs a version whose members are fixed: upgrade all nodes",
    })
    : error

const ask = Effect.fnUntraced(function* <A>(request: OfMembers, success: SchemaCodec<A>) {
  const client = yield* ReplicatedClient
  const envelope = wrap(request)
  const { procedure, service } = envelope
  const { exit } = yield* Effect.mapError(client.query(envelope, "linearizable"), explain)
  const read = <B>({ decode }: SchemaCodec<B>, json: Schema.Json) =>
    Effect.mapError(
      decode(json),
      ({ message }) => new Rejected({ service, procedure, problem: message, code: "BadRequest" }),
    )
  if (exit._tag === "Died") return yield* Effect.die(new Error(exit.defect))
  if (exit._tag === "Success") return yield* read(success, exit.value)
  return yield* withCodeOfChange(yield* read(Wire.refusal, exit.error))
})

/** The roster of the node that the client happens to talk to. With `needsMajority`, of one that finds a majority. */
const rosterOf = ({ needsMajority = false } = {}) =>
  Effect.catchTag(ask({ _tag: "ListMembers", needsMajority }, Wire.roster), "ChangeRefused", Effect.die)

/** Returns once it is clear that no other node of the client knows a leader. */
const noOtherLeader = Effect.fnUntraced(function* ({ seenBy }: Roster) {
  const nodes = yield* (yield* ReplicatedClient).status
  const answers = nodes.flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : [])
  if (answers.some(({ leader, node }) => node !== seenBy && leader !== null)) return yield* Effect.never
})

/**
 * The current view, and the health of its nodes. This needs no majority. But if any node that the client reaches finds
 * one, the answer comes from such a node, and not from one that is cut off.
 */
export const list: Effect.Effect<Roster, QueryError, ReplicatedClient> = Effect.flatMap(
  rosterOf(),
  (first) =>
    missingMajority(first) === undefined ? Effect.succeed(first) : Effect.raceFirst(
      Effect.catchTag(rosterOf({ needsMajority: true }), "Unavailable", () => Effect.succeed(first)),
      Effect.as(noOtherLeader(first), first),
    ),
)

/** A step takes less than this, unless it finds no majority. */
const slowStep = "1 second"

/**
 * Takes one step. If that waits for a majority, it tells `onStall`, and names that cause if it fails. An earlier step may
 * have proposed a view that is not decided yet.
 */
const step = Effect.fnUntraced(
  function* (change: Change, isFirst: boolean, onStall: (progress: Progress) => Effect.Effect<unknown>) {
    let cause: Pick<Unavailable, "problem" | "shortage"> | undefined
    const diagnose = Effect.flatMap(rosterOf(), (roster) => {
      const why = missingMajority(roster)
      cause = undefined
      if (why === undefined) return Effect.void
      const missing = `${quorumOf(roster)}: ${why}`
      cause = { problem: `there is no ${missing}`, shortage: shortageOf(roster) }
      return onStall({ isDone: false, view: roster.view.number, note: `waiting for a ${missing}` })
    })
    // A failed diagnosis changes nothing: the step reports its own error.
    yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.ignore(diagnose), slowStep)))
    return yield* Effect.catchTag(
      ask({ _tag: "ChangeMembers", change }, Wire.progress),
      "Unavailable",
      ({ mayTakeEffect = !isFirst, problem }) => new Unavailable({ problem, mayTakeEffect, ...cause }),
    )
  },
  Effect.scoped,
)

/** Takes one step towards a change. After `Unavailable` the step may have been taken; it is safe to ask again. */
export const advance = (change: Change): Effect.Effect<Progress, ChangeRefused | QueryError, ReplicatedClient> =>
  step(change, true, () => Effect.void)

/**
 * Carries out a change, and reports each new stage. The stream ends when the change is done. It fails with
 * `ChangeRefused` if a later change overrules this one. After `Unavailable`, see its `mayTakeEffect`.
 */
export const progress = (change: Change): Stream.Stream<Progress, ChangeRefused | QueryError, ReplicatedClient> =>
  Stream.callback<Progress, ChangeRefused | QueryError, ReplicatedClient>((stages) => {
    let [asked, isFirst] = [change, true]
    const next = Effect.gen(function* () {
      const stage = yield* step(asked, isFirst, (stalled) => Queue.offer(stages, stalled))
      isFirst = false
      if (stage.isBegun === true && "address" in change) asked = { ...change, isBegun: true }
      yield* Queue.offer(stages, stage)
      return stage
    })
    return Queue.into(
      Effect.repeat(next, { until: ({ isDone }) => isDone, schedule: Schedule.spaced("200 millis") }),
      stages,
    )
  }).pipe(Stream.changes)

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
