/**
 * The errors of a page's client. Programs branch on their `code`.
 *
 * @module
 */

/**
 * The codes of the failures that no contract declares. The call has had no effect, except that "TooLarge" may concern the
 * answer of a call that has.
 *
 * - "Unavailable": no node did it in time, and none will do it later. You can safely try again.
 * - "Refused": the cluster refuses it for now, or the request exceeds a limit.
 * - "Defect": its handler or its middleware has a bug.
 * - "BadPayload": the key or the payload does not match its Schema.
 * - "TooLarge": the request or its answer is too long.
 * - "NotReadOnly": a live query needs a procedure with the annotation `ReadOnly`.
 * - "Outdated": the nodes run a version that this code does not fit. Load the page again.
 * - "NotOpen": the procedure is internal, or needs the nodes' token.
 * - "OriginRefused": the node does not let pages of this origin connect.
 * - "TokenRefused": the node does not accept the option `nodeToken`, or requires it.
 * - "NoToken": the function `token` has failed.
 * - "UserChanged": another user has signed in, or this one has signed out.
 * - "Closed": the client is closed.
 */
export type FailureCode =
  | "Unavailable"
  | "Refused"
  | "Defect"
  | "BadPayload"
  | "TooLarge"
  | "NotReadOnly"
  | "Outdated"
  | "NotOpen"
  | "OriginRefused"
  | "TokenRefused"
  | "NoToken"
  | "UserChanged"
  | "Closed"

/** "Declared" stands for an error of the contract. After "OutcomeUnknown", a call may or may not take effect. */
export type Code = FailureCode | "Declared" | "OutcomeUnknown"

/** Every error of the client. `E` is the JSON of the errors that the procedure and its middleware declare. */
export class SynodError<out E = unknown> extends Error {
  override readonly name = "SynodError"
  readonly code: Code
  /** The error of the contract, if the code is "Declared". */
  readonly declared: E | undefined

  constructor(code: Code, message: string, details: { readonly declared?: E; readonly cause?: unknown } = {}) {
    super(message, details.cause === undefined ? {} : details)
    this.code = code
    this.declared = details.declared
  }
}

/** How a call has ended. After "unknown", read the state before you call again. */
export type Outcome<A, E = unknown> =
  | { readonly status: "success"; readonly data: A; readonly error?: undefined }
  | { readonly status: "failure" | "unknown"; readonly data?: undefined; readonly error: SynodError<E> }
