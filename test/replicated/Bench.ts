/** A state machine for tests. They apply batches by hand, and it records changes and defects. */
import { Effect, type Schema } from "effect"
import {
  type Answer,
  type Batch,
  Call,
  Close,
  type Entry,
  KeepAlive,
  Open,
} from "../../src/replicated/machine/Batch.ts"
import { toCommands, toPart, toWriteSet } from "../../src/replicated/machine/log/Chain.ts"
import type { Changes } from "../../src/replicated/machine/Changes.ts"
import * as ClusterVersion from "../../src/replicated/machine/log/ClusterVersion.ts"
import { CommandMachine } from "../../src/replicated/machine/commands/CommandMachine.ts"
import { chooseBy, inCharge, restoring } from "../../src/replicated/machine/engines.ts"
import type { Evaluation } from "../../src/replicated/machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../src/replicated/machine/LeaderEvaluator.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import { finish } from "../../src/replicated/machine/snapshot/Work.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import type * as ReplicatedService from "../../src/replicated/ReplicatedService.ts"
import type * as messages from "../../src/replicated/wire/messages.ts"

export const batch = (nowMs: number, entries: ReadonlyArray<Entry>, seed = nowMs): Batch => ({
  origin: "test",
  number: 0,
  seen: 0,
  nowMs,
  seed,
  rules: ClusterVersion.withCommands,
  length: 0,
  entries,
})

/** The exit in an answer, if it answers a call. */
export const exitOf = (answer: Answer | undefined): messages.Exit | undefined =>
  answer?._tag === "Answered" ? answer.exit : undefined

export const success = (value: Schema.Json): Answer => ({
  _tag: "Answered",
  exit: { _tag: "Success", value },
  ageMs: 0,
})

/** Puts a batch through a machine as the log would. Under rules with write sets, the machine installs it as a follower. */
export class Driver {
  /** The commands of the latest write set. */
  commands: ReadonlyArray<Schema.Json> = []
  evaluator: LeaderEvaluator | undefined
  private chain: unknown
  private readonly machine: StateMachine

  constructor(machine: StateMachine) {
    this.machine = machine
  }

  apply(batch: Batch): Evaluation | undefined {
    const { machine } = this
    const commands = CommandMachine.of(machine)
    if (batch.rules !== ClusterVersion.withWriteSets) return commands?.apply(batch)
    if (commands !== undefined) finish(commands.converting())
    if (machine.chain !== this.chain) this.evaluator = undefined
    this.evaluator ??= machine.fork({ overrunOf: () => undefined, isDeploying: () => false })
    this.evaluator.upkeep.next(() => true)?.run()
    const evaluation = this.evaluator.evaluate(batch)
    this.commands = toCommands(evaluation.writeSet, machine.chain.last, 65_536)
    follow(machine, this.commands)
    this.chain = machine.chain
    return evaluation
  }
}

/** Installs the write sets in these commands. */
export const follow = (machine: StateMachine, commands: ReadonlyArray<Schema.Json>): void => {
  for (const command of commands) {
    chooseBy(machine, toPart(command)!)
    const link = machine.link(toPart(command)!)
    if (link._tag === "Complete") machine.install(toWriteSet(toPart(command)!, link.text))
  }
}

export class Bench {
  /** The late answers of the latest batch. */
  late: Evaluation["late"] = []
  readonly driver: Driver
  nowMs = 0
  origin = "test"
  /** How far the date of its batches is ahead of their time. */
  dateOffsetMs = 0
  /** The version of the rules that its batches name. */
  rules: number | undefined = ClusterVersion.latest
  readonly machine: StateMachine
  readonly defects: Array<readonly [where: string, defect: unknown]> = []
  readonly changes: Array<readonly [service: string, index: number, changes: Changes]> = []
  readonly advice: Array<string> = []
  private request = 0

  constructor(...services: ReadonlyArray<ReplicatedService.Any>) {
    this.machine = new StateMachine(
      services.map(compile),
      (where, defect) => this.defects.push([where, defect]),
      (service, index, changes) => this.changes.push([service, index, changes]),
      undefined,
      (service, advice) => this.advice.push(`${service}: ${advice}`),
    )
    CommandMachine.start(this.machine)
    this.driver = new Driver(this.machine)
  }

  /** One whose log holds commands, as under PBFT. */
  static ofCommands(...services: ReadonlyArray<ReplicatedService.Any>): Bench {
    return Object.assign(new Bench(...services), { rules: ClusterVersion.withCommands })
  }

  apply(...entries: ReadonlyArray<Entry>): ReadonlyArray<Answer> {
    const { dateOffsetMs, nowMs, origin } = this
    const { rules: _, ...rest } = { ...batch(nowMs, entries), dateOffsetMs, origin }
    const evaluation = this.driver.apply(this.rules === undefined ? rest : { ...rest, rules: this.rules })
    if (evaluation === undefined) throw new Error("the batch is void, although nobody else proposes")
    this.late = evaluation.late
    return evaluation.answers
  }

  /** Opens a session and returns its name. */
  open(): string {
    const [answer] = this.apply(Open({ nonce: "n" }))
    if (answer?._tag !== "Opened") throw new Error(`no session: ${JSON.stringify(answer)}`)
    return answer.session
  }

  /** Calls a procedure, as the session's next request unless `numbers` says otherwise. */
  call(session: string, name: string, payload: Schema.Json = null, numbers: Partial<Call> = {}): Answer | undefined {
    const [service = "", procedure = ""] = name.split(".")
    const request = this.request++
    return this.apply(Call({ session, request, settled: 0, service, procedure, payload, ...numbers }))[0]
  }

  keepAlive(session: string): Answer | undefined {
    return this.apply(KeepAlive({ session }))[0]
  }

  close(session: string): Answer | undefined {
    return this.apply(Close({ session }))[0]
  }

  query(name: string, payload: Schema.Json = null): messages.Exit {
    const [service = "", procedure = ""] = name.split(".")
    const found = this.machine.find(service, procedure)
    if (typeof found === "string") throw new Error(found)
    return this.machine.query(found, procedure, Effect.runSync(found.procedure.payload.decode(payload)), 1)
  }

  /** Its machine for commands, which it must still have. */
  get commands(): CommandMachine {
    return CommandMachine.of(this.machine)!
  }

  /** What its snapshot holds. Under commands, it also has the services that have not run, so that tests can read those. */
  get contents(): Image.StateMachineImage {
    const services = CommandMachine.of(this.machine)?.evaluator.services.values().toArray() ?? []
    const unused = services.filter(({ hasRun }) => !hasRun)
    for (const service of unused) service.hasRun = true
    const { image } = inCharge(this.machine)
    for (const service of unused) service.hasRun = false
    return image
  }

  get image(): ReadonlyArray<string> {
    return Image.encode(this.contents)
  }

  restore(image: Image.StateMachineImage): void {
    finish(restoring(this.machine, image))
  }
}
