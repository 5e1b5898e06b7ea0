/**
 * The errors of a client.
 *
 * @module
 */
import { Schema } from "effect"
import { Shortage } from "../../model/Reconfiguration.ts"
import { codeOfRefusal } from "../wire/codes.ts"
import { RefusalCode, RejectionCode, type Unavailable as Refusal } from "../wire/messages.ts"
import { Moved } from "../wire/ownership.ts"
import { Position } from "../wire/watches.ts"

/** A problem begins with the address of its node. That is no URL if the node runs in this process, as in a test. */
const isAboutUrl = (problem: string): boolean => /^\w+:\/\//.test(problem)

/** A wrong path or port, or a proxy that drops the upgrade. Waiting cures none of them. */
const isAboutSetup = (problem: string): boolean =>
  /answered 404: |is a port for peers|must forward the header Upgrade/.test(problem)

/**
 * No replica did it in time, and none will do it later, so you can safely try again. `problem` is the latest obstacle.
 *
 * The one exception is a change of the members or the protocol that a node may have received. Then `mayTakeEffect` is
 * true. It is safe to try that again too.
 */
export class Unavailable extends Schema.TaggedError<Unavailable>()("Unavailable", {
  problem: Schema.String,
  mayTakeEffect: Schema.optionalKey(Schema.Boolean),
  /** What the cluster lacks, if a change of the members or the protocol has found no quorum. */
  shortage: Schema.optionalKey(Shortage),
  /** The cluster has refused the call for now, and other nodes would too. */
  isRefused: Schema.optionalKey(Schema.Boolean),
  /**
   * The kind of that refusal. Each has one. A call that has timed out has one too, if a node kept refusing it with a code.
   *
   * - "NoRoom": the call would add to a backlog that is full. Let it drain first.
   * - "NoTime": its handler was stopped early, because that procedure has just run endlessly for other actors. Try again in a minute.
   * - "CallerChanged": its key was used before a deploy changed the fields of callers, perhaps by this caller.
   * - "NodeFull": a node has no memory or disk space for more data.
   * - "CannotServe": the nodes' program does not fit the stored data, or their partition waits for an operator.
   * - "NoProcedure": another member would have to run the call too, and lacks its procedure.
   * - "Moved": see `moved`.
   * - "Refused": any other reason.
   */
  code: Schema.optionalKey(RefusalCode),
  /** The client's scope has closed, so only another client can try again. */
  isClosed: Schema.optionalKey(Schema.Boolean),
  /** Another partition owns it. A client follows that by itself. */
  moved: Schema.optionalKey(Moved),
}) {
  override get message(): string {
    if (this.mayTakeEffect === true) {
      return "the change is not confirmed, but may still take effect. Once the cluster answers, the list of members shows " +
        `whether it has: then repeat the change, or ask for the opposite (${this.problem})`
    }
    if (this.isRefused === true) return `the call was refused, and nothing was done: ${this.problem}`
    if (isAboutSetup(this.problem)) return `the call was not carried out, and never will be: ${this.problem}`
    const elsewhere = isAboutUrl(this.problem)
      ? `, or at other nodes (option "urls"; synod: SYNOD_NODES or --nodes)`
      : ""
    return `the call was not carried out in time and never will be: try again later${elsewhere} (${this.problem})`
  }
}

/** The error for a final refusal. */
export const refused = ({ code, moved, why }: Pick<Refusal, "code" | "moved" | "why">): Unavailable =>
  new Unavailable({ problem: why, isRefused: true, code: codeOfRefusal({ code, moved, why }), ...moved && { moved } })

/** The error of every request after the client's scope has closed. */
export const clientClosed: Unavailable = new Unavailable({ problem: "the client is closed", isClosed: true })

/**
 * No answer came in time, and a replica may have received the call. It may have taken effect, may still do so, or may
 * never do so. Calling again could do it twice: read the state first, or make calls that may be repeated.
 */
export class OutcomeUnknown extends Schema.TaggedError<OutcomeUnknown>()("OutcomeUnknown", {
  service: Schema.String,
  procedure: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `${this.service}.${this.procedure} may or may not have taken effect, because no answer came in time: ` +
      `read the state before calling again (${this.problem})`
  }
}

/**
 * The client was away for so long that its session expired, and with it the answer to a call. The call either took
 * effect before that, or never will. The next call opens a new session.
 */
export class SessionExpired extends Schema.TaggedError<SessionExpired>()("SessionExpired", {
  service: Schema.String,
  procedure: Schema.String,
}) {
  override get message(): string {
    return `${this.service}.${this.procedure} may or may not have taken effect, because the session expired before its answer ` +
      `came: read the state before calling again`
  }
}

/**
 * The replicas refuse the request, and nothing was done. Either they run another version of the service, without this
 * procedure or with another Schema for its payload, or the payload is too large. Its `code` says which:
 *
 * - "NoService" and "NoProcedure": the nodes have none of that name.
 * - "NotReadOnly": the procedure was queried, and must be called.
 * - "BadPayload": the payload does not match its Schema, or is too long or too deep.
 * - "Forbidden": the procedure is internal, or needs a token.
 * - "Unsupported": the cluster's protocol has no such requests.
 * - "TooLarge": the answer or a change exceeds a limit, and asking again will not help.
 * - "KeyReused", "Aborted" and "Refused": as `reason`.
 * - "BadRequest": any other fault of the request.
 *
 * `reason` is "KeyReused" if the call's idempotency key belongs to another payload. "Aborted" stays within `Transaction.run`,
 * which tries again. "Refused" means that a cluster whose nodes may lie does not allow the request, or its caller. If
 * middleware denies a watch in JSON, `denial` is the JSON of its error; a service's own `watch` fails with that
 * error instead.
 */
export class Rejected extends Schema.TaggedError<Rejected>()("Rejected", {
  service: Schema.String,
  procedure: Schema.String,
  problem: Schema.String,
  reason: Schema.optionalKey(Schema.Literals(["KeyReused", "Aborted", "Refused"])),
  code: Schema.optionalKey(RejectionCode),
  denial: Schema.optionalKey(Schema.Json),
}) {
  override get message(): string {
    return `${this.service}.${this.procedure} was rejected and not done: ${this.problem}`
  }
}

/** Every node that is up requires a token, and the client showed none or a wrong one. Nothing was done. */
export class TokenRefused extends Schema.TaggedError<TokenRefused>()("TokenRefused", {
  address: Schema.String,
  isShown: Schema.Boolean,
}) {
  override get message(): string {
    const fault = this.isShown ? "does not take the token that it was shown" : "wants a token, and was shown none"
    return `${this.address} ${fault}: give the nodes' token (option "token"; synod: SYNOD_TOKEN or --token)`
  }
}

/**
 * A watch cannot continue: read the state again, then watch from there. Either the nodes have dropped changes that the watch
 * asks for, and keep those from index `first` on. Or the cluster was restored from a backup and does not have the changes that
 * the watch received before; then `isVoid` is true. If you read the state after this error, you can continue after `end`,
 * which a watch with `progress` receives.
 */
export class ChangesCompacted extends Schema.TaggedError<ChangesCompacted>()("ChangesCompacted", {
  service: Schema.String,
  first: Schema.Natural,
  isVoid: Schema.optional(Schema.Boolean),
  end: Schema.optional(Position),
}) {
  override get message(): string {
    const cure = "read the state, then watch from there"
    return this.isVoid === true
      ? `the cluster does not have the changes of ${this.service} that this watch continues from, perhaps because of a restore: ${cure}`
      : `the changes of ${this.service} are kept from index ${this.first} on: ${cure}`
  }
}

/** Whether an error is a refusal with one of these codes. */
export const hasCode = (error: unknown, ...codes: ReadonlyArray<RefusalCode | RejectionCode>): boolean =>
  (error instanceof Rejected || error instanceof Unavailable) && error.code !== undefined && codes.includes(error.code)

/** The errors of a query. */
export type QueryError = Unavailable | Rejected | TokenRefused

/** The errors of a call. */
export type CallError = QueryError | OutcomeUnknown | SessionExpired

/**
 * The errors of a watch. `Unavailable` means that its client is closed, or that it has too many watches. In all other
 * cases the watch waits for a node.
 */
export type WatchError = ChangesCompacted | QueryError
