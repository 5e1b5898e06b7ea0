/**
 * What a replay has found, the calls and transactions that led to it, and both in words.
 *
 * @module
 */
import { Exit } from "effect"
import { resultProcedureOf } from "../../../../actors/admin.ts"
import type { Entry } from "../../../../actors/Outbox.ts"
import { counted } from "../../../../internal/counted.ts"
import type { Key } from "../../../../model/table/Key.ts"
import type { Procedure } from "../../../../replicated/client/calls.ts"
import type { Batch, Call } from "../../../../replicated/machine/Batch.ts"
import type { Compiled } from "../../../../replicated/machine/service/Procedure.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import * as Wire from "../../../../replicated/wire/transactions.ts"
import type { SchemaCodec } from "../../../../runtime/SchemaCodec.ts"
import { words } from "../../../../trace/words.ts"
import type { ClientOperations } from "../../Subject.ts"

/** A call, a whole transaction, or work that was due, with all that it takes from the log. */
export interface Step {
  /** Holds its time and its seed. */
  readonly batch: Batch
  /** Of a transaction: its commit, or else the call that has failed. */
  readonly ran?: Ran
  /** The earlier calls of that transaction. A part of it would prove nothing, so they stay together. */
  readonly before?: ReadonlyArray<Step>
  /** Of due work: the rows that it has handled. */
  readonly rows?: ReadonlyArray<HandledRow>
}

/** A due row, and the place of its handler. One of an actor's outbox comes with its entry. */
export type HandledRow = readonly [where: string, key: Key, entry?: Entry | undefined]

/** A call that has run. */
export interface Ran {
  readonly call: Call
  /** With the seed, it decides the call's random numbers. */
  readonly ordinal: number
  readonly exit: messages.Exit
}

/** The steps that a step consists of, in their order. */
export const partsOf = (step: Step): ReadonlyArray<Step> => [...step.before ?? [], step]

/** A broken invariant, a defect, or a difference from the second machine. */
export interface Failure {
  readonly kind: "safety" | "defect"
  /** The name of the invariant, or the handler at fault. */
  readonly where: string
  readonly what: string
  /** The steps that led to it. */
  readonly steps: ReadonlyArray<Step>
  /** The states that show it. */
  readonly states: ReadonlyArray<readonly [service: Compiled, state: unknown]>
  /** The states of the second machine, if they differ. */
  readonly secondStates: Failure["states"]
}

// ---------------------------------------------------------------------------------------------------------------------
// Describes calls, answers and failures for the author of a service.

/** The most steps to print, the most due rows of a step, and the most characters of a value. */
const [maxSteps, maxRows, maxLength] = [40, 5, 2000]

const short = (text: string): string => text.length > maxLength ? `${text.slice(0, maxLength)}…` : text

/** Why a simulation reports what a cluster with one leader can tolerate. */
export const harm = "Such code spoils the seeds of a simulation, and would split a cluster under PBFT."

/** What to look for if two machines differ. */
export const impure = `Does a handler depend on anything but its state, its payload, Clock and Random? ${harm}`

/** If only a replica differs, nothing shows that a handler is at fault. */
export const unexplained =
  "The cause is not known: it may lie in the protocol, in Synod, or in state outside the service."

/** Explains the times of steps that no client has taken. */
export const afterTheDay =
  "The simulator took these steps directly on the handlers, and skipped the waits between them."

/** Such as `Bank.Withdraw {amount 3}`. */
export const callInWords = ({ payload, procedure, service }: Procedure): string =>
  `${service}.${procedure}${payload === null ? "" : ` ${short(words(payload))}`}`

/** Such as `fails with Poor {balance 1}`. */
export const exitInWords = (exit: messages.Exit): string => {
  if (exit._tag === "Success") return exit.value === null ? "ok" : short(words(exit.value))
  return exit._tag === "Failure" ? `fails with ${short(words(exit.error))}` : `dies: ${exit.defect}`
}

const entryInWords = (call: Call): string =>
  callInWords(call) + (call.provided === undefined ? "" : ` with ${short(words(call.provided))}`)

const ranInWords = ({ call, exit }: Ran): string => {
  if (call.service === Wire.service) return "it commits"
  if (call.procedure !== "_finish") return `${entryInWords(call)}: ${exitInWords(exit)}`
  return `a job of ${call.service} ends with ${short(words(JSON.parse(Object(call.payload).result)))}`
}

const rowInWords = ([where, key, entry]: HandledRow): string => {
  if (entry === undefined) return `${where} for the row ${short(words(key))}`
  const { actor, kind, lane, payload, procedure, service } = entry
  if (kind === "job") return `the job ${procedure} ${short(words(JSON.parse(payload)))} of ${service} ${actor} is ready`
  const call = callInWords({ service, procedure, payload: JSON.parse(payload) })
  if (kind === "timer") return `the timer ${JSON.stringify(lane)} calls ${call}`
  return `the message ${call} from ${actor} ${kind === "scheduled" ? "is sent" : "arrives"}`
}

const dueWorkInWords = (rows: Step["rows"] = []): string => {
  const named = rows.slice(0, maxRows).map(rowInWords)
  const more = rows.length > maxRows ? `, and ${rows.length - maxRows} more` : ""
  return `the work that is due runs${rows.length === 0 ? "" : `: ${named.join(", ")}${more}`}`
}

const stepInWords = (step: Step): string => {
  const calls = partsOf(step).flatMap(({ ran }) => ran ? [ranInWords(ran)] : [])
  const what = step.before === undefined ? calls : ["a transaction runs", ...calls]
  return `  at ${step.batch.nowMs} ms: ${what.join("\n    ") || dueWorkInWords(step.rows)}`
}

const stateInWords = ([{ name, state }, value]: Failure["states"][number]): string =>
  `state of ${name} is then ${short(words(state.encode(value)))}`

const callsIn = ({ steps }: Failure): number =>
  steps.flatMap(partsOf).filter(({ ran }) => ran !== undefined && ran.call.service !== Wire.service).length

const headingOf = (first: Failure, smallest: Failure | undefined): string => {
  if (smallest === undefined) return `It came after ${counted(callsIn(first), "call")}:`
  if (smallest.steps.length === 0) return "It needs no call and no fault."
  if (callsIn(smallest) === callsIn(first)) return `It takes ${counted(callsIn(first), "call")}, and no fault:`
  const verb = callsIn(smallest) === 1 ? "is" : "are"
  return `${callsIn(smallest)} of ${counted(callsIn(first), "call")} ${verb} enough, without any fault:`
}

/** The failure, the fewest calls that cause it if those are known, and the states that they leave. */
export const failureInWords = (first: Failure, smallest: Failure | undefined): string => {
  const { states, steps, secondStates, what } = smallest ?? first
  return [
    what,
    headingOf(first, smallest),
    ...steps.length > maxSteps ? [`  ${counted(steps.length - maxSteps, "step")}, and then`] : [],
    ...steps.slice(-maxSteps).map(stepInWords),
    ...states.map((state) => `The ${stateInWords(state)}`),
    ...secondStates.map((state) => `On the second machine, the ${stateInWords(state)}`),
  ].join("\n")
}

/** The jobs whose results have reached their actors on the way to a failure. */
export const jobsBehind = ({ steps }: Failure): ReadonlySet<string> => {
  const prefix = resultProcedureOf("")
  const procedures = steps.flatMap(({ rows = [] }) => rows).flatMap(([, , entry]) => entry?.procedure ?? [])
  return new Set(procedures.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length)))
}

/** A report without the lines in which `failureInWords` shows whole states. */
export const withoutStates = (report: string): string =>
  report.replace(/\n *(The|On the second machine, the) state of .+ is then .*/g, "")

/** The steps of a failure as a trace shows them. The last one is the wrong one. */
export const stepsAsOperations = ({ steps }: Failure): ClientOperations => ({
  operations: steps.map(({ batch: { nowMs }, ran, rows }, id) => ({
    id,
    invokedAt: nowMs,
    endedAt: nowMs,
    outcome: "ok",
    ...ran
      ? { client: "caller", label: entryInWords(ran.call), result: exitInWords(ran.exit) }
      : { client: "time", label: dueWorkInWords(rows) },
  })),
  wrong: steps.length === 0 ? [] : [steps.length - 1],
  isWithoutCluster: true,
})

// ---------------------------------------------------------------------------------------------------------------------
// Reads the steps of transactions in a log.

/** A call as the log holds it. */
export interface Logged extends Procedure {
  readonly transaction?: Wire.Ticket | undefined
}

/** An order, and how the home found its attempts. */
interface CarriedOut extends Pick<Wire.Receipt, "found"> {
  readonly order: Wire.Order
}

const read = <A>({ decode }: SchemaCodec<A>, json: Procedure["payload"]): A => {
  const exit = decode(json)
  if (Exit.isFailure(exit)) throw new Error(`${JSON.stringify(json)} is no message of ${Wire.service}`)
  return exit.value
}

/** The order that a call of the log has carried out, if it is one. */
export const orderIn = ({ payload, service }: Procedure, exit: messages.Exit): CarriedOut | undefined =>
  service === Wire.service && exit._tag === "Success"
    ? { order: read(Wire.order(), payload), found: read(Wire.receipt(), exit.value).found }
    : undefined

/**
 * A client's request as the log would hold it. Of the requests about transactions, only calls and commits concern a
 * service; for the others it returns `undefined`.
 */
export const asLogged = (request: Procedure): Logged | undefined => {
  if (request.service !== Wire.service) return request
  if (request.procedure === "Call") {
    const { payload, procedure, service, ticket } = read(Wire.call(), request.payload)
    return { service, procedure, payload, transaction: ticket }
  }
  if (request.procedure !== "Order") return undefined
  const { order } = read(Wire.addressed(), request.payload)
  return order._tag === "Commit" ? { ...request, payload: Wire.order().encode(order) } : undefined
}
