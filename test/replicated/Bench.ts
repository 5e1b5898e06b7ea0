/** A state machine for tests. They apply batches by hand, and it records changes and defects. */
import { Effect, type Schema } from "effect"
import { type Batch, Call, Close, type Entry, KeepAlive, Open } from "../../src/replicated/machine/Batch.ts"
import type { Changes } from "../../src/replicated/machine/Changes.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"
import { type Answer, StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import type * as messages from "../../src/replicated/wire/messages.ts"
import { compile } from "../../src/replicated/machine/Procedure.ts"
import * as Rules from "../../src/replicated/machine/Rules.ts"
import type * as ReplicatedService from "../../src/replicated/ReplicatedService.ts"

export const batch = (nowMs: number, entries: ReadonlyArray<Entry>, seed = nowMs): Batch => ({
  origin: "test",
  number: 0,
  seen: 0,
  nowMs,
  seed,
  rules: Rules.latest,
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

export class Bench {
  nowMs = 0
  /** How far the date of its batches is ahead of their time. */
  dateOffsetMs = 0
  /** The version of the rules that its batches name. */
  rules: number | undefined = Rules.latest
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
  }

  apply(...entries: ReadonlyArray<Entry>): ReadonlyArray<Answer> {
    const { rules: _, ...rest } = { ...batch(this.nowMs, entries), dateOffsetMs: this.dateOffsetMs }
    const answers = this.machine.apply(this.rules === undefined ? rest : { ...rest, rules: this.rules })
    if (answers === undefined) throw new Error("the batch is void, although nobody else proposes")
    return answers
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

  get image(): ReadonlyArray<string> {
    return Image.encode(this.machine.image)
  }
}
