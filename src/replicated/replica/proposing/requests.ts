/**
 * Requests on their way into the log, and what can become of them.
 *
 * @module
 */
import { Cause, Option } from "effect"
import type { ProposeError } from "../../../protocols/ReplicatedLog.ts"
import type { Batch, Entry } from "../../machine/Batch.ts"
import type { MachineState } from "../../machine/MachineState.ts"
import type { Answer } from "../../machine/StateMachine.ts"
import type { NotLeader, Unknown } from "../../wire/messages.ts"

/** The outcome of a request. */
export type Outcome = Answer | Omit<NotLeader, "id"> | Omit<Unknown, "id">

/** Receives the outcome. Called once, unless the replica stops first. */
export type Resolve = (outcome: Outcome) => void

/** An entry, and who waits for it. */
export interface Request {
  readonly entry: Entry
  /** The length of its JSON in UTF-16 units, roughly. */
  readonly length: number
  readonly resolve: Resolve
}

/** A batch, and a request for each of its entries. */
export interface Draft {
  readonly batch: Batch
  readonly requests: ReadonlyArray<Request>
}

/** The requests that have no batch yet. */
export interface Queue {
  /** Whether neither a request nor a tick waits. */
  readonly isEmpty: boolean
  /** Makes the batch that follows a state, with at most so many requests. */
  take(rules: number, after: Pick<MachineState, "batches" | "limits">, most?: number): Draft
  /** Takes back requests whose batch can never count. */
  retry(requests: ReadonlyArray<Request>): void
  resolve(requests: ReadonlyArray<Request>, outcomeAt: (index: number) => Outcome): void
  /** Looks for something to propose, at the end of this turn of the event loop. */
  wake(): void
}

export const unknown: Outcome = { _tag: "Unknown" }
export const unavailable = (why: string): Outcome => ({ _tag: "Unavailable", why })

/** The outcome of the requests in a command that the log has not confirmed. */
export const outcomeOf = (cause: Cause.Cause<ProposeError>): Outcome => {
  const error = Option.getOrUndefined(Cause.findErrorOption(cause))
  const isInDoubt = error === undefined || error._tag === "ProposalTimeout" || error._tag === "LeaderChanged"
  return isInDoubt ? unknown : unavailable(error.message)
}

/** The answer to the entry at an index. */
export const answerIn = (answers: ReadonlyArray<Answer>) => (index: number): Answer => {
  const answer = answers[index]
  if (answer === undefined) throw new Error(`entry ${index} of a batch has no answer`)
  return answer
}
