/**
 * A procedure with its payload, and the errors that its responses mean.
 *
 * @module
 */
import type { Exit, Query, Response } from "../replicated/wire/messages.ts"
import { type FailureCode, type Outcome, SynodError } from "./errors.ts"

export interface Invocation extends Pick<Query, "service" | "procedure" | "payload" | "headers"> {
  /** Names its actor, or its service. All invocations of one target belong to one partition. */
  readonly target: string
}

/** The handler's answer to a request, or the error that says why it has none. */
export type Result = Exit | SynodError<never>

export const nameOf = ({ procedure, service }: Invocation): string => `${service}.${procedure}`

/** The part of a request that says what to run. */
export const addressOf = (
  { payload, procedure, service }: Invocation,
): Pick<Query, "service" | "procedure" | "payload" | "wantsShape"> => ({
  service,
  procedure,
  payload,
  wantsShape: true,
})

export const outcomeOf = (invocation: Invocation, result: Result): Outcome<unknown> => {
  if (result instanceof SynodError) {
    return { status: result.code === "OutcomeUnknown" ? "unknown" : "failure", error: result }
  }
  if (result._tag === "Success") return { status: "success", data: result.value }
  const name = nameOf(invocation)
  const error = result._tag === "Died"
    ? new SynodError("Defect", `${name} has died: ${result.defect}`)
    : new SynodError("Declared", `${name} has failed with ${JSON.stringify(result.error)}`, { declared: result.error })
  return { status: "failure", error }
}

const codesOfRejections: { readonly [code: string]: FailureCode } = {
  NoService: "Outdated",
  NoProcedure: "Outdated",
  NotReadOnly: "NotReadOnly",
  BadPayload: "BadPayload",
  Forbidden: "NotOpen",
  TooLarge: "TooLarge",
}

/** A deploy may cause these. */
const ofOtherVersion: ReadonlyArray<FailureCode> = ["NotReadOnly", "BadPayload", "NotOpen"]

export const outdated = (invocation: Invocation, problem: string, cause?: Response): SynodError<never> =>
  new SynodError(
    "Outdated",
    `${nameOf(invocation)} does not fit the version that the nodes run: load the page again (${problem})`,
    { cause },
  )

/** The error for a response that refuses a request for good. `hasChanged` says that earlier nodes would have taken it. */
export const errorOf = (invocation: Invocation, response: Response, hasChanged: boolean): SynodError<never> => {
  const refused = (code: FailureCode, problem: string) =>
    new SynodError<never>(code, `${nameOf(invocation)} was refused: ${problem}`, { cause: response })
  if (response._tag === "Unavailable") return refused("Refused", response.why)
  if (response._tag !== "Invalid") return refused("Refused", `the node has answered with "${response._tag}"`)
  const code = response.reason === "Token" ? "NotOpen" : codesOfRejections[response.code ?? ""] ?? "Refused"
  const isOutdated = code === "Outdated" || (hasChanged && ofOtherVersion.includes(code))
  return isOutdated ? outdated(invocation, response.problem, response) : refused(code, response.problem)
}
