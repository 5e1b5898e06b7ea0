/**
 * Describes calls, answers and failures for the author of a service.
 *
 * @module
 */
import { counted } from "../../../../internal/counted.ts"
import type { Procedure } from "../../../../replicated/client/Command.ts"
import type { Call } from "../../../../replicated/machine/Batch.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"
import * as Wire from "../../../../replicated/wire/transactions.ts"
import { words } from "../../../../trace/words.ts"
import type { ClientOperations } from "../../Subject.ts"
import { type Failure, partsOf, type Ran, type Step } from "./Failure.ts"

/** The most steps to print, and the most characters of a value. */
const [maxSteps, maxLength] = [40, 2000]

const short = (text: string): string => text.length > maxLength ? `${text.slice(0, maxLength)}…` : text

/** Why a simulation reports what a cluster with one leader can bear. */
export const harm = "Such code spoils the seeds of a simulation, and would split a cluster under PBFT."

/** What to look for if two machines differ. */
export const impure = `Does a handler depend on anything but its state, its payload, Clock and Random? ${harm}`

/** Explains the times of steps that no client has taken. */
export const afterTheDay =
  "This happened after the day, on a machine without a cluster, whose clock skips to deadlines."

/** Such as `Bank.Withdraw {amount 3}`. */
export const callInWords = ({ payload, procedure, service }: Procedure): string =>
  `${service}.${procedure}${payload === null ? "" : ` ${short(words(payload))}`}`

/** Such as `fails with Poor {balance 1}`. */
export const exitInWords = (exit: Exit): string => {
  if (exit._tag === "Success") return exit.value === null ? "ok" : short(words(exit.value))
  return exit._tag === "Failure" ? `fails with ${short(words(exit.error))}` : `dies: ${exit.defect}`
}

const entryInWords = (call: Call): string =>
  callInWords(call) + (call.provided === undefined ? "" : ` with ${short(words(call.provided))}`)

const ranInWords = ({ call, exit }: Ran): string =>
  call.service === Wire.service ? "it commits" : `${entryInWords(call)}: ${exitInWords(exit)}`

const stepInWords = (step: Step): string => {
  const calls = partsOf(step).flatMap(({ ran }) => ran ? [ranInWords(ran)] : [])
  const what = step.before === undefined ? calls : ["a transaction runs", ...calls]
  return `  at ${step.batch.nowMs} ms: ${what.join("\n    ") || "the work that is due runs"}`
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
  const { states, steps, twinStates, what } = smallest ?? first
  return [
    what,
    headingOf(first, smallest),
    ...steps.length > maxSteps ? [`  ${counted(steps.length - maxSteps, "step")}, and then`] : [],
    ...steps.slice(-maxSteps).map(stepInWords),
    ...states.map((state) => `The ${stateInWords(state)}`),
    ...twinStates.map((state) => `On the second machine, the ${stateInWords(state)}`),
  ].join("\n")
}

/** The steps of a failure as a trace shows them. The last one is the wrong one. */
export const stepsAsOperations = ({ steps }: Failure): ClientOperations => ({
  operations: steps.map(({ batch: { nowMs }, ran }, id) => ({
    id,
    invokedAt: nowMs,
    endedAt: nowMs,
    outcome: "ok",
    ...ran
      ? { client: "caller", label: entryInWords(ran.call), result: exitInWords(ran.exit) }
      : { client: "time", label: "the work that is due runs" },
  })),
  wrong: steps.length === 0 ? [] : [steps.length - 1],
  isWithoutCluster: true,
})
