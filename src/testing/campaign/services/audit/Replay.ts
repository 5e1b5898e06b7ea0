/**
 * A state machine without a cluster, which checks invariants after every call and commit, and compares itself with a
 * second machine.
 *
 * @module
 */
import { Schema } from "effect"
import { Entry } from "../../../../actors/Outbox.ts"
import { asInCommands } from "../../../../model/table/Key.ts"
import type { Procedure } from "../../../../replicated/client/calls.ts"
import type { DueRow } from "../../../../replicated/machine/due/DueRows.ts"
import type { Invariant } from "../../../../replicated/Invariant.ts"
import type { Answer, Batch, Call } from "../../../../replicated/machine/Batch.ts"
import { CommandEvaluator } from "../../../../replicated/machine/commands/CommandEvaluator.ts"
import { CommandMachine } from "../../../../replicated/machine/commands/CommandMachine.ts"
import { Migrations } from "../../../../replicated/machine/deploy/Migrations.ts"
import { type Evaluation, Evaluator, type Run } from "../../../../replicated/machine/Evaluator.ts"
import type { Frame } from "../../../../replicated/machine/run/Frame.ts"
import type { Limits } from "../../../../replicated/machine/limits.ts"
import type { Dispatch } from "../../../../replicated/machine/service/Local.ts"
import type { Compiled } from "../../../../replicated/machine/service/Procedure.ts"
import type { ServiceInstance } from "../../../../replicated/machine/ServiceInstance.ts"
import type { KeptAnswer } from "../../../../replicated/machine/sessions/Sessions.ts"
import { StateMachine } from "../../../../replicated/machine/StateMachine.ts"
import type { SpeculativeRun } from "../../../../replicated/machine/transactions/SpeculativeRun.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"
import * as Wire from "../../../../replicated/wire/transactions.ts"
import { type Choices, following } from "../../../cluster/choices.ts"
import { RealWorld } from "../../../simulation/SimulationError.ts"
import { isSame } from "./Calls.ts"
import { exitInWords, type Failure, type HandledRow, impure, orderIn, type Ran, type Step } from "./Failure.ts"
import { defectInWords, type Read, withPlace } from "./Journal.ts"

/** A call has run. It does not count if a lock was in its way: then it runs again in its turn, or never. */
interface Execution extends Ran {
  readonly counts: boolean
}

/** Commands refuse a service with migrations. But a day begins on empty disks, so those have nothing to do. */
const withoutMigrations = (service: Compiled): Compiled =>
  service.migrations.names.length === 0
    ? service
    : { ...service, migrations: new Migrations(service.name, [], () => [], Error) }

/**
 * An evaluator that pauses wherever a state may have changed: after due work, after each call, and after each commit.
 * It runs commands, so it shares nothing with the way in which the nodes store states.
 */
abstract class Stepwise extends CommandEvaluator {
  /** The exit of the latest handler. */
  #exit: Exit | undefined
  /** The overruns of the runs that have yet to begin in this batch. */
  #overruns: Choices["overruns"] = []

  /** Called before each call and after each batch, and with its execution after each call. */
  protected abstract paused(execution?: Execution): void

  constructor(...[services, ...rest]: ConstructorParameters<typeof StateMachine>) {
    super(CommandMachine.start(new StateMachine(services.map(withoutMigrations), ...rest)).installed)
    this.settle()
  }

  override evaluate(batch: Batch): Evaluation {
    const evaluation = super.evaluate(batch)
    this.paused()
    return evaluation
  }

  /** Evaluates a batch as its leader has. Nodes that run commands have no pace, so their evaluator takes none. */
  follow(choices: Choices): Evaluation {
    this.#overruns = [...choices.overruns]
    const evaluation = asInCommands(() =>
      Evaluator.prototype.evaluate.call(this, choices.batch, following(choices, this))
    )
    this.paused()
    return evaluation
  }

  protected override begin(run: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance> {
    const overrun = this.#overruns.shift()
    return super.begin(run, overrun === undefined ? frame : { ...frame, overrun })
  }

  /** Runs a call without a session. Returns `undefined` if it does not count. */
  take(call: Call, seed: number, ordinal: number): Exit | undefined {
    this.ordinal = ordinal
    const kept = this.schedule(call, seed)
    return "_tag" in kept ? undefined : kept.exit
  }

  protected override schedule(call: Call, seed: number): KeptAnswer | Answer {
    this.paused()
    const { ordinal } = this
    this.#exit = undefined
    const kept = super.schedule(call, seed)
    const exit = "_tag" in kept ? this.#exit : kept.exit
    this.paused(exit && { call, ordinal, exit, counts: !("_tag" in kept) })
    return kept
  }

  protected override execute(call: Call, seed: number, speculation?: SpeculativeRun): KeptAnswer | Answer {
    const kept = super.execute(call, seed, speculation)
    if (!("_tag" in kept)) this.#exit = kept.exit
    return kept
  }

  instanceOf(name: string): ServiceInstance {
    const instance = this.services.get(name)
    if (instance === undefined) throw new Error(`the nodes do not run the service "${name}"`)
    return instance
  }

  /** The digests of a state, and of the answers and changes since the last call of this method. */
  protected takeDigests(name: string): string {
    const instance = this.instanceOf(name)
    const { outputs, state } = this.digestOf(instance)
    instance.digests?.checkpointed()
    return `${state} ${outputs}`
  }
}

/** Makes a change in place a defect. */
const refuseCopy = (_: string, why: Error): never => {
  throw why
}

/** What the second machine was like at one pause. */
interface Observation {
  readonly execution: Execution | undefined
  /** By the name of each service under test. */
  readonly services: ReadonlyMap<string, { readonly state: unknown; readonly digests: string }>
}

/** Takes each step before a replay does. If the two differ at a pause, a handler is not deterministic. */
class SecondMachine extends Stepwise {
  /** The oldest first. The replay takes them out. */
  readonly observations: Array<Observation> = []
  readonly #tested: ReadonlyArray<string>

  constructor(services: ReadonlyArray<Compiled>, tested: ReadonlyArray<string>) {
    super(services, () => {}, () => {}, refuseCopy)
    this.#tested = tested
  }

  protected paused(execution?: Execution): void {
    const of = (name: string) => ({ digests: this.takeDigests(name), state: this.instanceOf(name).value })
    this.observations.push({ execution, services: new Map(this.#tested.map((name) => [name, of(name)])) })
  }
}

/** What to replay, and what to check. */
export interface Program {
  readonly services: ReadonlyArray<Compiled>
  /** The names of the services under test. */
  readonly tested: ReadonlyArray<string>
  readonly invariants: ReadonlyArray<Invariant>
  /** The limits until a batch sets others. Default: the standard ones. */
  readonly limits?: Limits
}

/** The names of what a replay judges, as the report prints them. */
export const checkOf = ({ name }: Invariant): string => `the invariant "${name}"`
export const successOf = (service: string, procedure: string): string => `a successful call of ${service}.${procedure}`
export const dueWorkOf = (service: string): string => `due work of ${service}`
export const commits = "a committed transaction"

/** The entry of a call that no client has made. */
export const withoutSession = (call: Procedure, provided: Call["provided"], request = 0): Call => {
  const { payload, procedure, service } = call
  return { _tag: "Call", session: "", request, settled: 0, service, procedure, payload, provided }
}

/** A name that all entries of one call share. */
export const requestOf = ({ request, session }: Pick<Call, "request" | "session">): string => `${session} ${request}`

/** Why an invariant does not hold; `undefined` if it does. */
export const problemWith = ({ holds, name }: Invariant, states: ReadonlyArray<unknown>): string | undefined => {
  try {
    const verdict: unknown = holds(states)
    if (verdict === true) return undefined
    return `the invariant "${name}" ${verdict === false ? "is broken" : "returned neither true nor false"}`
  } catch (error) {
    return error instanceof RealWorld
      ? `the invariant "${name}" used ${error.what} ${error.where}; it may depend only on the states that it gets`
      : withPlace(`the invariant "${name}" threw ${String(error)}`, error)
  }
}

/** The message, timer or job in a due row; `undefined` for any other row. */
const entryOf = ({ dueWork }: ServiceInstance, { key, table }: DueRow): Entry | undefined => {
  const row = table.isBuiltIn ? dueWork.rows.rowsOf(table)?.get(key) : undefined
  return Schema.is(Entry)(row) ? row : undefined
}

/** Applies batches or single steps, and keeps the first failure. */
export class Replay extends Stepwise {
  failure: Failure | undefined
  readonly #steps: Array<Step> = []
  /** The calls of each attempt of a transaction. They become a step when it commits. */
  readonly #attempts = new Map<string, ReadonlyArray<Step>>()
  readonly #requests = new Set<string>()
  readonly #program: Program
  readonly #counts: Map<string, number>
  readonly #defects: ReadonlyArray<readonly [where: string, defect: unknown]>
  /** The states at the last check. */
  readonly #states = new Map<string, unknown>()
  readonly #second: SecondMachine
  #batch: Batch | undefined
  /** The due rows of the services under test since the last step. */
  readonly #rows: Array<HandledRow> = []

  /** The replay adds what it judges to `counts`. */
  constructor(program: Program, counts: Map<string, number> = new Map()) {
    const defects: Array<readonly [where: string, defect: unknown]> = []
    super(program.services, (...defect) => void defects.push(defect), () => {}, refuseCopy)
    this.#second = new SecondMachine(program.services, program.tested)
    this.limits = this.#second.limits = program.limits ?? this.limits
    this.#program = program
    this.#defects = defects
    this.#counts = counts
    this.#check(program.tested)
  }

  override evaluate(batch: Batch): Evaluation {
    this.#batch = batch
    this.#second.evaluate(batch)
    return super.evaluate(batch)
  }

  override follow(choices: Choices): Evaluation {
    this.#batch = choices.batch
    this.#second.follow(choices)
    return super.follow(choices)
  }

  /** Lets time pass until that of a batch. Runs what is due, but no entry. */
  tick(batch: Batch): void {
    this.evaluate({ ...batch, seen: this.batches, entries: [] })
  }

  /** Runs a call at the time of a batch, without a session. Returns `undefined` if its transaction has ended. */
  perform(batch: Batch, call: Call, ordinal?: number): Exit | undefined {
    this.tick(batch)
    this.#second.take(call, batch.seed, ordinal ?? this.ordinal)
    return this.take(call, batch.seed, ordinal ?? this.ordinal)
  }

  /** Answers the read of another machine again. It becomes a step only if it dies. Its random numbers depend on `ordinal`. */
  read([, name, payload, seed, provided, moment]: Read["asked"], read: Call, ordinal: number = this.ordinal): Exit {
    const located = this.find(read.service, name)
    if (typeof located === "string") throw new Error(located)
    const own = this.ordinal
    this.ordinal = ordinal
    const exit = this.query(located, name, payload, seed, provided, moment)
    this.ordinal = own
    if (exit._tag === "Success") this.#count(successOf(read.service, name))
    if (exit._tag === "Died") this.#note([], { ran: { call: read, ordinal, exit } })
    return exit
  }

  protected override begin(run: Run, frame: Frame<ServiceInstance>): Frame<ServiceInstance> {
    const { reason, service: { service: { name } }, where } = run
    if (reason._tag === "Row" && this.#program.tested.includes(name)) {
      this.#rows.push([where, reason.row.key, entryOf(run.service, reason.row)])
    }
    const { calls } = frame
    return super.begin(
      run,
      calls === undefined ? frame : { ...frame, calls: { ...calls, dispatch: this.#counting(calls.dispatch) } },
    )
  }

  /** No client reaches an internal procedure, so the calls of handlers and the messages of actors count for it. */
  #counting(dispatch: Dispatch): Dispatch {
    return (service, procedure, ...rest) => {
      const exit = dispatch(service, procedure, ...rest)
      const isInternal = this.instanceOf(service).service.procedures.get(procedure)?.access === "handlers"
      if (isInternal && exit._tag === "Success") this.#count(successOf(service, procedure))
      return exit
    }
  }

  protected paused(execution?: Execution): void {
    const second = this.#second.observations.shift()
    const differing = this.#program.tested.filter((name) =>
      this.takeDigests(name) !== second?.services.get(name)?.digests
    )
    const changed = this.#changed
    if (execution === undefined) {
      for (const name of changed) this.#count(dueWorkOf(name))
      if (changed.length > 0 || differing.length > 0 || this.#defects.length > 0) this.#note(changed)
      return this.#compare("due work", differing, second)
    }
    const { call, counts, exit } = execution
    const again = second?.execution?.exit
    const hasOtherAnswer = again !== undefined && !isSame(exit, again)
    this.#noteExecution(execution, changed, hasOtherAnswer || differing.length > 0 || this.#defects.length > 0)
    const handler = call.service === Wire.service ? "a transaction" : `${call.service}.${call.procedure}`
    if (hasOtherAnswer) {
      const answers = `"${exitInWords(exit)}" and "${exitInWords(again)}"`
      this.#failAsImpure(handler, `two machines gave the answers ${answers}`, [], second)
    }
    if (counts !== second?.execution?.counts) {
      this.#failAsImpure(handler, "it got its locks at one of two machines", [], second)
    }
    this.#compare(handler, differing, second)
    if (!counts) return
    if (this.#requests.has(requestOf(call))) this.#fail("safety", "sessions", "a call took effect twice", [])
    this.#requests.add(requestOf(call))
  }

  /** A call that has no effect yet, or none at all, becomes a step only if something is wrong with it. */
  #noteExecution({ counts, ...ran }: Execution, changed: ReadonlyArray<string>, isWrong: boolean): void {
    const { call, exit } = ran
    const { found: [found] = [], order } = orderIn(call, exit) ?? {}
    const committed = order?._tag === "Commit" && found === "open" ? order.attempt : undefined
    const attempt = call.transaction ?? committed
    const before = (attempt && this.#attempts.get(Wire.nameOf(attempt))) ?? []
    const hasEffect = committed !== undefined || (counts && attempt === undefined && order === undefined)
    if (committed !== undefined) this.#count(commits)
    for (const one of hasEffect ? [...before.map(({ ran }) => ran), ran] : []) {
      if (one?.exit._tag === "Success") this.#count(successOf(one.call.service, one.call.procedure))
    }
    if (counts && call.transaction !== undefined && this.#batch !== undefined) {
      this.#attempts.set(Wire.nameOf(call.transaction), [...before, { batch: this.#batch, ran }])
    }
    const isTested = committed !== undefined || this.#program.tested.includes(call.service)
    if (isWrong || (hasEffect && isTested)) this.#note(changed, { ran, ...attempt && { before } })
    // A handler runs the work that has become due before it.
    else if (changed.length > 0) this.#note(changed)
  }

  /** The services whose states have changed since the last check. */
  get #changed(): ReadonlyArray<string> {
    return this.#program.tested.filter((name) => !Object.is(this.instanceOf(name).value, this.#states.get(name)))
  }

  #compare(handler: string, differing: ReadonlyArray<string>, second: Observation | undefined): void {
    if (differing.length === 0) return
    const difference = `two machines got different states or changes of ${differing.join(" and ")}`
    this.#failAsImpure(handler, difference, differing, second)
  }

  #failAsImpure(
    handler: string,
    difference: string,
    names: ReadonlyArray<string>,
    second: Observation | undefined,
  ): void {
    const what = `${handler} is not deterministic: from the same log, ${difference}. ${impure}`
    const others = [...second?.services ?? []].filter(([name]) => names.includes(name))
    this.#fail(
      "safety",
      handler,
      what,
      names,
      others.map(([name, { state }]) => [this.instanceOf(name).service, state]),
    )
  }

  #note(changed: ReadonlyArray<string>, step?: Omit<Step, "batch">): void {
    // A read may come before the first batch.
    if (this.#batch !== undefined) this.#steps.push({ batch: this.#batch, rows: this.#rows.splice(0), ...step })
    this.#check(changed)
  }

  /** An invariant still holds if none of its states has changed. */
  #check(changed: ReadonlyArray<string>): void {
    for (const name of changed) this.#states.set(name, this.instanceOf(name).value)
    const [defect] = this.#defects
    if (defect !== undefined) this.#fail("defect", defect[0], defectInWords(...defect), this.#program.tested)
    for (const invariant of this.#program.invariants) {
      const names = invariant.services.map(({ name }) => name)
      if (this.failure !== undefined || !names.some((name) => changed.includes(name))) continue
      this.#count(checkOf(invariant))
      const problem = problemWith(invariant, names.map((name) => this.#states.get(name)))
      if (problem !== undefined) this.#fail("safety", invariant.name, problem, names)
    }
  }

  #fail(
    kind: Failure["kind"],
    where: string,
    what: string,
    names: ReadonlyArray<string>,
    secondStates: Failure["states"] = [],
  ): void {
    const states = names.map((name) => [this.instanceOf(name).service, this.#states.get(name)] as const)
    this.failure ??= { kind, where, what, steps: [...this.#steps], states, secondStates }
  }

  #count(what: string): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + 1)
  }
}
