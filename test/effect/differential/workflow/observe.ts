/** Runs programs on a workflow engine, and notes what a user can see of them. */
import { Cause, Clock, Context, Effect, Exit, Layer, Option, Schedule, Schema, type Scope } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import * as Program from "./Program.ts"

/** An activity that started or ended, or a result. */
export interface Sighting {
  readonly what: string
  readonly atMs: number
}

export type Sightings = ReadonlyArray<Sighting>

type Engine = WorkflowEngine.WorkflowEngine
type Code = Effect.Effect<string, string, Engine | WorkflowEngine.WorkflowInstance | Scope.Scope>

const Engine = WorkflowEngine.WorkflowEngine
const strings = { success: Schema.String, error: Schema.String }
const options = { ...strings, payload: {}, idempotencyKey: () => "" }
const Plain = Workflow.make("Plain", options)
const Suspending = Workflow.make("Suspending", options).annotate(Workflow.SuspendOnFailure, true)

const workflowOf = (
  { suspendsOnFailure }: Program.Execution,
): Workflow.Workflow<string, typeof Plain.payloadSchema, Schema.String, Schema.String> =>
  suspendsOnFailure ? Suspending : Plain

const exitOf = (outcome: Program.Outcome, value: string): Exit.Exit<string, string> =>
  outcome === "succeeds" ? Exit.succeed(value) : outcome === "fails" ? Exit.fail(value) : Exit.die(value)

const reasonsOf = ({ reasons }: Cause.Cause<unknown>): string =>
  reasons.map((reason) =>
    Cause.isFailReason(reason)
      ? `failed with ${reason.error}`
      : Cause.isDieReason(reason)
      ? `died of ${reason.defect}`
      : "was interrupted"
  ).filter((words, index, all) => all.indexOf(words) === index).join(" and ")

const endOf = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isSuccess(exit) ? `returned ${exit.value}` : reasonsOf(exit.cause)

const stateOf = (result: Option.Option<Workflow.Result<string, string>>): string => {
  if (Option.isNone(result)) return "has no result"
  if (result.value._tag === "Complete") return endOf(result.value.exit)
  const { cause } = result.value
  return cause === undefined ? "is suspended" : `is suspended, since it ${reasonsOf(cause)}`
}

/** How long a program is watched. */
const watchedMs = 540_000

/** One program under way. */
class Performance {
  readonly sightings: Array<Sighting> = []
  readonly #program: Program.Execution
  readonly #prefix: string
  readonly #startMs: number

  constructor(program: Program.Execution, prefix: string, startMs: number) {
    this.#program = program
    this.#prefix = prefix
    this.#startMs = startMs
  }

  /** The code of each execution, by its id. */
  codes(): ReadonlyArray<readonly [string, Code]> {
    return Program.executionsOf(this.#program).map((one) => [this.#idOf(one), this.#inOrder(one.parts, one)])
  }

  /** Starts the program, intervenes, and returns what was seen. */
  readonly watch = Effect.gen({ self: this }, function* () {
    const executions = Program.executionsOf(this.#program)
    const called = Effect.exit(this.#start(this.#program))
    yield* Effect.forkScoped(Effect.flatMap(called, (exit) => this.#note(`the call ${endOf(exit)}`)))
    for (const execution of executions) {
      for (const one of execution.interventions) {
        yield* Effect.forkScoped(Effect.delay(this.#intervene(execution, one), one.atMs))
      }
    }
    yield* Effect.sleep(watchedMs)
    for (const execution of executions) {
      const result = yield* workflowOf(execution).poll(this.#idOf(execution))
      yield* this.#note(`execution ${execution.name} ${stateOf(result)}`)
    }
    return [...this.sightings]
  })

  #idOf({ name }: Program.Execution): string {
    return `${this.#prefix}/${name}`
  }

  #note(what: string): Effect.Effect<void> {
    return Effect.map(Clock.currentTimeMillis, (nowMs) => {
      this.sightings.push({ what: what.replaceAll(`${this.#prefix}/`, ""), atMs: nowMs - this.#startMs })
    })
  }

  /** `Workflow.execute` computes its id by a promise, which a simulation cannot wait for. */
  #start(execution: Program.Execution) {
    const { start } = execution
    const how = { discard: start !== "awaited", detached: start === "detached" }
    return Engine.use(({ execute }) =>
      execute(workflowOf(execution), { executionId: this.#idOf(execution), payload: {}, ...how })
    )
  }

  #complete(execution: Program.Execution, name: string, exit: Exit.Exit<string, string>) {
    const deferred = DurableDeferred.make(name, strings)
    const address = { workflow: workflowOf(execution), executionId: this.#idOf(execution) }
    return DurableDeferred.done(deferred, { token: DurableDeferred.tokenFromExecutionId(deferred, address), exit })
  }

  #intervene(execution: Program.Execution, one: Program.Intervention): Effect.Effect<void, never, Engine> {
    return one.kind === "complete"
      ? this.#complete(execution, one.deferred, exitOf(one.outcome, `${one.deferred} from outside`))
      : Engine.use((engine) => engine[one.kind](workflowOf(execution), this.#idOf(execution)))
  }

  /** Notes the start and the end of some work. */
  #noted<A, E, R>(name: string, work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.onExit(
      Effect.andThen(this.#note(`${name} started`), work),
      (exit) => this.#note(`${name} ${endOf(exit)}`),
    )
  }

  #activity(name: string, work: (attempt: number) => Code) {
    const execute = Effect.flatMap(
      Activity.CurrentAttempt,
      (attempt) => this.#noted(`${name}#${attempt}`, work(attempt)),
    )
    return Activity.make({ name, ...strings, execute })
  }

  #retried({ failures, ms, name, outcome, parts, retry }: Program.Activity, within: Program.Execution): Code {
    const activity = this.#activity(name, (attempt) =>
      Effect.sleep(ms).pipe(
        Effect.andThen(this.#inOrder(parts, within)),
        Effect.tap(Effect.sleep(parts.length * 300)),
        Effect.flatMap((values) => exitOf(attempt <= failures ? "fails" : outcome, `${name}#${attempt}${values}`)),
      ))
    if (retry === undefined) return activity
    const { delayMs, times } = retry
    return delayMs === undefined
      ? Activity.retry(activity, { times })
      : Activity.retry(activity, { times, schedule: Schedule.spaced(delayMs) })
  }

  #inOrder(steps: ReadonlyArray<Program.Step>, within: Program.Execution, concurrency = 1): Code {
    return Effect.map(
      Effect.forEach(steps, (step) => this.#perform(step, within), { concurrency }),
      (values) => values.length === 0 ? "" : `(${values.join(" ")})`,
    )
  }

  #perform(step: Program.Step, within: Program.Execution): Code {
    const { name } = step
    const parts = this.#inOrder(step.parts, within)
    const work = (ms: number) => this.#activity(name, () => Effect.as(Effect.sleep(ms), name))
    const branches = () => {
      const [first = parts, ...others] = step.parts.map((part) => this.#perform(part, within))
      return [first, ...others] as const
    }
    switch (step.kind) {
      case "execution":
        return Effect.map(this.#start(step), (value) => value.replace(`${this.#prefix}/`, ""))
      case "activity":
        return this.#retried(step, within)
      case "compensated":
        return Workflow.withCompensation(work(step.ms), () => this.#noted(`undo ${name}`, Effect.ignore(parts)))
      case "sleep":
        return Effect.as(DurableClock.sleep({ name, duration: step.ms }), name)
      case "await":
        return DurableDeferred.await(DurableDeferred.make(step.deferred, strings))
      case "complete":
        return Effect.as(this.#complete(within, step.deferred, exitOf(step.outcome, name)), name)
      case "into":
        return DurableDeferred.into(parts, DurableDeferred.make(step.deferred, strings))
      case "sequence":
        return parts
      case "parallel":
        return this.#inOrder(step.parts, within, Infinity)
      case "race":
        return Effect.raceAll(branches())
      case "durable race":
        return DurableDeferred.raceAll({ name, ...strings, effects: branches() })
      case "timeout":
        return Effect.timeoutOrElse(parts, { duration: step.ms, orElse: () => Effect.succeed(`${name} timed out`) })
      case "catch":
        return Effect.catch(parts, (error) => Effect.succeed(`caught ${error}`))
      case "on error":
        return Effect.onError(parts, () => Effect.ignore(work(700)))
      case "fail":
        return Effect.fail(name)
      case "die":
        return Effect.die(name)
    }
  }
}

/** Runs the programs side by side on one engine. Returns the sightings of each, in the order of their time. */
export const observe = Effect.fnUntraced(function* <R>(
  programs: ReadonlyArray<Program.Execution>,
  engine: Layer.Layer<Engine, never, R>,
) {
  const codes = new Map<string, Code>()
  const code = (_: object, id: string) => codes.get(id) ?? Effect.die(`no program has the execution ${id}`)
  const context = yield* Layer.build(
    Layer.provideMerge(Layer.merge(Plain.toLayer(code), Suspending.toLayer(code)), engine),
  )
  // Effect's runner needs a moment to acquire its shards.
  yield* Effect.sleep("10 seconds")
  const startMs = yield* Clock.currentTimeMillis
  const performances = programs.map((program, index) => new Performance(program, `program ${index}`, startMs))
  for (const [id, code] of performances.flatMap((one) => one.codes())) codes.set(id, code)
  return yield* Effect.forEach(performances, ({ watch }) => watch, { concurrency: "unbounded" }).pipe(
    Effect.provideService(Engine, Context.get(context, Engine)),
  )
  // In a simulation, the random ids of spans would take a third of the time.
}, Effect.withTracerEnabled(false))
