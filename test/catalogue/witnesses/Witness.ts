/**
 * A witness is a day on which a script does all that a seed would: it makes the calls, and ties each fault to an event. The
 * seed is left with the order of fibers and with delays, and no script may depend on those. The day's own checks judge it.
 */
import { Deferred, type Duration, Effect, type Scope } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { TraceEvent } from "../../../src/model/Trace.ts"
import { Snapshotted } from "../../../src/protocols/log/events.ts"
import { Message } from "../../../src/role/mod.ts"
import { Day, type Plan, type Setup, type Stage, type Subject, type Trial } from "../../../src/testing/campaign/mod.ts"
import type { SetupWith } from "../../../src/testing/campaign/Subject.ts"
import type { Schedule } from "../../../src/testing/faults/mod.ts"
import { Events } from "../../../src/testing/simulation/Events.ts"
import { Knobs } from "../../../src/testing/simulation/Knobs.ts"

export const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]
export const [d, e, f] = [NodeId.make("d"), NodeId.make("e"), NodeId.make("f")]

/** Makes a day anew for each run. The schedule names the liars, and the faults that begin once the script has ended. */
export type Witness = () => { readonly setup: Setup; readonly schedule: Schedule.Schedule }

/** What a script does. Its scope closes when it ends. */
export type Steps = Effect.Effect<unknown, unknown, Scope.Scope>

/** Runs a script once the cluster has started. Recovery, the restart of all nodes and the verdict follow, as on any day. */
export const scripted = <Parts>(
  setup: SetupWith<Parts>,
  script: (trial: Trial & Parts, stage: Stage) => Steps,
  schedule: Partial<Schedule.Schedule> = {},
): ReturnType<Witness> => ({
  setup: {
    ...setup,
    start: (stage, liars) => Effect.tap(setup.start(stage, liars), (trial) => Effect.scoped(script(trial, stage))),
  },
  schedule: { faulty: schedule.liars ?? [], strikes: [], ...schedule },
})

/** A witness as a day of this subject. */
export const planOf = (subject: Subject, witness: Witness, seed = 0): Plan.Plan => ({
  subject,
  seed,
  durationMs: 0,
  ...witness(),
})

/** Runs that day, and returns its verdict. A script counts on the usual sizes, so the day draws none. */
export const testify = (subject: Subject, witness: Witness, options: Day.Options = {}, seed = 0) =>
  Effect.suspend(() => Day.live(planOf(subject, witness, seed), options)).pipe(
    Effect.updateService(Knobs, (chosen) => chosen ?? {}),
    Effect.map(({ verdict }) => verdict),
    Effect.orDie,
  )

/** A pause that outlasts every day, so that its own clients and handovers never come. */
export const neverMs = 1e12

/** Gives a step its time, and goes on whatever came of it. It is for steps that succeed only with the bug. */
export const attempt = <R>(step: Effect.Effect<unknown, unknown, R>, limit: Duration.Input = "3 seconds") =>
  Effect.ignore(Effect.timeout(step, limit))

/** Begins to listen. The result waits for the first event from now on that passes the test. */
export const expecting = Effect.fnUntraced(function* (isAwaited: (event: TraceEvent) => boolean) {
  const [listen, seen] = [yield* Effect.fromNullishOr(yield* Events), yield* Deferred.make<void>()]
  const stop = listen((event) => isAwaited(event) && Deferred.doneUnsafe(seen, Effect.void))
  yield* Effect.addFinalizer(() => Effect.sync(stop))
  return Deferred.await(seen)
})

/** Whether a node reports a snapshot with this event. */
export const isSnapshotAt = (node: NodeId) => (traced: TraceEvent): boolean =>
  traced._tag === "Emitted" && traced.self.node === node && Message.is(Snapshotted, traced.event)

/** Repeats a question until the answer is yes. */
export const until = <E, R>(isSo: Effect.Effect<boolean, E, R>): Effect.Effect<void, E, R> =>
  Effect.asVoid(Effect.repeat(Effect.delay(isSo, 10), { until: Boolean }))

/** Lets nodes reach only those of their own group. Returns a function that heals the partition. */
export const partition = ({ hinder }: Trial["cluster"], ...groups: ReadonlyArray<ReadonlyArray<NodeId>>): () => void =>
  hinder({ _tag: "Partition", groups })
