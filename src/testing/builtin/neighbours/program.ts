/**
 * The actors and services that live next to each other. All run the same handlers, and a payload says what a run costs and
 * how it ends. So nothing but its behaviour tells a bad neighbour from a healthy actor.
 *
 * @module
 */
import { Clock, Effect, Option, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import * as Actor from "../../../actors/Actor.ts"
import * as Job from "../../../actors/Job.ts"
import * as Table from "../../../model/Table.ts"
import { defaultTimeLimitMs, ReadOnly, TimeLimit } from "../../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../../replicated/ReplicatedService.ts"

/** How an errand travels on: by a message, by a timer, or by a job and its result. */
const Step = Schema.TaggedUnion({
  Send: { to: Schema.String, afterMs: Schema.Natural },
  Timer: { afterMs: Schema.Natural, repeats: Schema.Boolean },
  Job: { sleepMs: Schema.Natural, runMs: Schema.Natural, resultLength: Schema.Natural, endsProcess: Schema.Boolean },
})
export type Step = typeof Step.Type

/** How long a run takes the processor. */
const RunMs = Schema.Union([Schema.Finite, Schema.Literal("endless")])
export type RunMs = typeof RunMs.Type

/** The procedures that run errands differ only in their time limits. */
export const timeLimitsMs = { Run: defaultTimeLimitMs, RunBriefly: 300, RunPatiently: 30_000 } as const

/** A piece of work. It takes its steps, and then runs, and leaves a trace at the actor that it has reached. */
export const Errand = Schema.Struct({
  id: Schema.String,
  steps: Schema.Array(Step),
  procedure: Schema.Literals(["Run", "RunBriefly", "RunPatiently"]),
  runMs: RunMs,
  dies: Schema.Boolean,
  padding: Schema.String,
})
export type Errand = typeof Errand.Type

/** An errand that does no harm, unless `traits` say so. */
export const errandOf = (id: string, traits: Partial<Errand> = {}): Errand => ({
  id,
  steps: [],
  procedure: "Run",
  runMs: 0,
  dies: false,
  padding: "",
  ...traits,
})

/** How often an errand has run to its end, and why its job has given up, if it has. */
const Trace = Schema.Struct({ id: Schema.String, times: Schema.Natural, failure: Schema.NullOr(Schema.String) })
export type Trace = typeof Trace.Type

const traceAfter = (last: Option.Option<Trace>, id: string, failure: string | null): Trace => ({
  id,
  times: Option.match(last, { onNone: () => 1, onSome: ({ times }) => times + 1 }),
  failure,
})

/** Answers with the traces, and with so much padding. */
const Look = Rpc.make("Look", {
  payload: { runMs: RunMs, length: Schema.Natural },
  success: Schema.Struct({ traces: Schema.Array(Trace), padding: Schema.String }),
}).annotate(ReadOnly, true)

/** The payload of a `Look` that does no harm. */
export const glance = { runMs: 0, length: 0 } as const

const rpcs = RpcGroup.make(
  Rpc.make("Begin", { payload: { errands: Schema.Array(Errand) } }),
  Rpc.make("Run", { payload: Errand }),
  Rpc.make("RunBriefly", { payload: Errand }).annotate(TimeLimit, timeLimitsMs.RunBriefly),
  Rpc.make("RunPatiently", { payload: Errand }).annotate(TimeLimit, timeLimitsMs.RunPatiently),
  Rpc.make("Fill", { payload: { from: Schema.Natural, count: Schema.Natural } }),
  Rpc.make("Delete"),
  Look,
)

/** The two types of actors. The bad neighbour is a flat. */
export const actors = {
  Flat: Actor.make("SynodFlat", { key: Schema.String, rpcs }),
  House: Actor.make("SynodHouse", { key: Schema.String, rpcs }),
} as const

const alarmRpcs = RpcGroup.make(
  Rpc.make("Set", { payload: { errands: Schema.Array(Errand), afterMs: Schema.Natural } }),
  Look,
)

/** Two plain services that run errands as due rows. The sirens are the bad neighbour's. */
export const alarms = {
  Clocks: ReplicatedService.contract("SynodClocks", { rpcs: alarmRpcs }),
  Sirens: ReplicatedService.contract("SynodSirens", { rpcs: alarmRpcs }),
} as const

/** What the program needs of the machine that it runs on, real or simulated. */
export interface Host {
  /** Takes the processor for so long. */
  readonly spin: (ms: number) => void
  /** Ends the process that runs it. */
  readonly endProcess: Effect.Effect<void>
}

const spend = ({ spin }: Host, runMs: RunMs): void => spin(runMs === "endless" ? Infinity : runMs)

const perform = (host: Host, { dies, id, runMs }: Errand): void => {
  spend(host, runMs)
  if (dies) throw new Error(`the errand ${id} dies, as it was told`)
}

const Traces = Table.schema(Trace, { key: ({ id }) => id })
const tables = { traces: Traces, junk: Table.schema(Schema.Natural, { key: (number) => number }) }

const jobOn = (host: Host) =>
  Job.make("SynodChore", {
    payload: Schema.Struct({ step: Step.cases.Job, errand: Errand }),
    success: Schema.String,
    run: Effect.fnUntraced(function* ({ step: { endsProcess, resultLength, runMs, sleepMs } }) {
      yield* Effect.sleep(sleepMs)
      host.spin(runMs)
      if (endsProcess) yield* host.endProcess
      return "x".repeat(resultLength)
    }),
  })

type Contract = Actor.Actor<string, string, RpcGroup.Rpcs<typeof rpcs>>
type Self = Pick<Actor.Self<Contract, unknown, typeof tables>, "timer" | "traces">

const actorOn = (host: Host, contract: Contract, chore: ReturnType<typeof jobOn>) => {
  const leaveTrace = (self: Self, id: string, failure: string | null) =>
    Effect.flatMap(self.traces.get(id), (last) => self.traces.set(traceAfter(last, id, failure)))
  const advance = (given: Errand, self: Self) => {
    const [step, ...steps] = given.steps
    const errand = { ...given, steps }
    if (step === undefined) {
      return Effect.andThen(Effect.sync(() => perform(host, errand)), leaveTrace(self, errand.id, null))
    }
    switch (step._tag) {
      case "Send":
        return contract.send(step.to, step.afterMs > 0 ? { after: step.afterMs } : undefined)[errand.procedure](errand)
      case "Timer":
        return self.timer(errand.id, step.repeats ? { every: step.afterMs } : { after: step.afterMs })
          [errand.procedure](errand)
      case "Job":
        return chore.enqueue({ step, errand })
    }
  }
  return Actor.implement(contract, {
    tables,
    uses: [chore],
    handlers: {
      Begin: ({ errands }, self) => Effect.forEach(errands, (errand) => advance(errand, self), { discard: true }),
      Run: advance,
      RunBriefly: advance,
      RunPatiently: advance,
      *Fill({ count, from }, self) {
        for (let number = from; number < from + count; number++) yield* self.junk.set(number)
      },
      Delete: (_, self) => self.delete,
      *Look({ length, runMs }, self) {
        spend(host, runMs)
        return { traces: yield* self.traces.range(), padding: "x".repeat(length) }
      },
    },
    onResult: {
      SynodChore: ({ payload: { errand }, result }, self) =>
        Result.isFailure(result) ? leaveTrace(self, errand.id, result.failure.message) : advance(errand, self),
    },
  })
}

const Waiting = Table.schema(Schema.Struct({ errand: Errand, atMs: Schema.Finite }), {
  key: ({ errand }) => errand.id,
  due: ({ atMs }) => atMs,
})

const alarmsOn = (host: Host, name: string) =>
  ReplicatedService.make(name, {
    rpcs: alarmRpcs,
    state: Schema.Struct({ waiting: Waiting, traces: Traces }),
    initial: { waiting: Table.empty(Waiting), traces: Table.empty(Traces) },
    handlers: {
      *Set(state, { afterMs, errands }) {
        const atMs = (yield* Clock.currentTimeMillis) + afterMs
        const waiting = errands.reduce((waiting, errand) => Table.set(waiting, { errand, atMs }), state.waiting)
        return [{ ...state, waiting }, undefined]
      },
      *Look(state) {
        return [state, { traces: [...state.traces], padding: "" }]
      },
    },
    onDue: {
      *waiting({ traces, waiting }, { errand }) {
        perform(host, errand)
        const trace = traceAfter(Table.get(traces, errand.id), errand.id, null)
        return [{ waiting: Table.remove(waiting, errand.id), traces: Table.set(traces, trace) }]
      },
    },
  })

/** The services of the program. */
export const servicesOn = (host: Host): ReadonlyArray<ReplicatedService.Any> => {
  const chore = jobOn(host)
  return [
    ...Object.values(actors).map((contract) => actorOn(host, contract, chore)),
    ...Object.values(alarms).map(({ name }) => alarmsOn(host, name)),
  ]
}
