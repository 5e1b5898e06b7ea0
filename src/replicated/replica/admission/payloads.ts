/**
 * Checks the payload of a request before it enters the log.
 *
 * @module
 */
import { Cause, Exit, Option, Predicate, PrimaryKey, Result, Schema, type SchemaIssue } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import type { ActorKeys } from "../../../model/ActorKey.ts"
import { CheckedJson, nestsAtMost } from "../../../model/Json.ts"
import type { Located } from "../../machine/MachineState.ts"
import type { Procedure } from "../../machine/service/Procedure.ts"
import { type Fullness, unavailable } from "../../machine/service/Service.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { maxDepth } from "../../wire/limits.ts"
import * as messages from "../../wire/messages.ts"
import { isOfOperator, noOperator } from "../../wire/rows.ts"
import { lackOf } from "../../wire/wording.ts"
import type { Core } from "../core.ts"
import type { Enlisted } from "../transactions/TransactionRequests.ts"

const onlyForHandlers = "only messages, timers and other handlers reach it; " +
  "a job is a client, so use its onResult, or annotate the procedure with NeedsToken instead"

/** A payload that matches its Schema, and its JSON. */
export interface Accepted {
  readonly problem?: never
  readonly located: Located
  readonly payload: unknown
  /** Whether the handler of a query has had that very value. */
  isTaken?: boolean
  readonly json: Schema.Json
  /**
   * The forms by which an idempotency key recognises it: as it was sent, and with what its Schema fills in. A log of
   * commands has none, since older versions apply its entries too.
   */
  readonly forms?: ReadonlyArray<Schema.Json>
  /** What the `primaryKey` of a call has returned or thrown. It runs with the check, and so under that time limit. */
  readonly primaryKey?: Result.Result<string, unknown> | undefined
}

/** An accepted payload, or an error message. */
export type Checked =
  | Accepted
  | { readonly problem: string; readonly code: messages.RejectionCode; readonly isMistyped?: true }

/** Whether the compiler would have refused the value. It knows nothing of checks, such as the length of a text. */
const isAboutType = (issue: SchemaIssue.Issue): boolean => {
  switch (issue._tag) {
    case "InvalidType":
    case "MissingKey":
    case "UnexpectedKey":
      return true
    case "Pointer":
    case "Encoding":
      return isAboutType(issue.issue)
    case "Composite":
      return issue.issues.some(isAboutType)
    case "AnyOf":
      return issue.issues.every(isAboutType)
    default:
      return false
  }
}

const lackOfKey = (actor: string, { fields, shape }: ActorKeys): string =>
  `${actor} is an actor, so a call needs its key (${fields.length === 0 ? "null" : shape}): ` +
  `give synod call --actor KEY as JSON, as in --actor '"42"' for a string, or send {"key":…,"payload":…}`

const hasKey = (payload: unknown, { schema }: ActorKeys): boolean =>
  Predicate.hasProperty(payload, "payload") && Predicate.hasProperty(payload, "key") && Schema.is(schema)(payload.key)

/** A payload that any JSON matches may have a property of that name too. */
const primaryKeyOf = (payload: unknown): Accepted["primaryKey"] =>
  PrimaryKey.isPrimaryKey(payload) && Predicate.isFunction(payload[PrimaryKey.symbol])
    ? Result.try(() => PrimaryKey.value(payload))
    : undefined

/** It also tries out a `partitionKey` that may be slow, since routing has no time limit. */
export const decodePayload = (procedure: Procedure, payload: Schema.Json): Exit.Exit<unknown, Schema.SchemaError> => {
  const decoded = procedure.payload.decode(payload)
  if (procedure.bucketOf?.mayBeSlow === true && Exit.isSuccess(decoded)) procedure.bucketOf(payload)
  return decoded
}

/**
 * Decodes the payload. For a log of commands it is encoded again: decoding may fill in values that depend on time or chance,
 * and these must be the same at every replica. An idempotency key needs that form too, to recognise an equal payload.
 */
export const checkPayload = (
  machine: StateMachine,
  request: Enlisted | messages.Query,
  located: Located | string = machine.find(request.service, request.procedure),
): Checked => {
  const { payload, procedure, service } = request
  const isQuery = request._tag === "Query"
  if (typeof located === "string") {
    if (!machine.isStored && isOfOperator(request)) return { problem: noOperator, code: "Unsupported" }
    return { problem: located, code: machine.services.has(service) ? "NoProcedure" : "NoService" }
  }
  const { access, actorKeys, fullName, isForOperators, isReadOnly, payload: codec } = located.procedure
  // The port asks for the operator's token, but does not look inside a transaction. A log of commands cannot split.
  const isByOperator = request.guest === undefined && !("transaction" in request) && machine.isStored
  if (isForOperators === true ? !isByOperator : access === "handlers") {
    return { problem: `${fullName} is internal: ${onlyForHandlers}`, code: "Forbidden" }
  }
  if (access === "token" && request.guest !== undefined) {
    return { problem: `${fullName} needs the node's token`, code: "Forbidden" }
  }
  if (isReadOnly !== isQuery && (isQuery || request.transaction === undefined)) {
    return {
      problem: `${service}.${procedure} ${isReadOnly ? "only reads: query it" : "may change things: call it"}`,
      code: isReadOnly ? "BadRequest" : "NotReadOnly",
    }
  }
  if (!nestsAtMost(payload, maxDepth)) {
    return { problem: `the payload nests deeper than ${maxDepth} levels; make it flatter`, code: "BadPayload" }
  }
  const decoded = decodePayload(located.procedure, payload)
  if (Exit.isFailure(decoded)) {
    const fault = `the payload does not match its Schema: ${Cause.prettyErrors(decoded.cause)[0]?.message}`
    const lacksKey = actorKeys !== undefined && !hasKey(payload, actorKeys)
    const isMistyped = "wantsShape" in request && request.wantsShape === true &&
      Option.exists(Exit.findErrorOption(decoded), ({ issue }) => isAboutType(issue))
    const problem = lacksKey ? `${fault}. ${lackOfKey(service, actorKeys)}` : fault
    return { problem, code: "BadPayload", ...isMistyped && { isMistyped } }
  }
  if (isQuery) return { located, payload: decoded.value, json: null }
  const primaryKey = primaryKeyOf(decoded.value)
  if (machine.isStored && request.idempotencyKey === undefined) {
    return { located, payload: decoded.value, json: payload, primaryKey }
  }
  try {
    const json = codec.encode(decoded.value)
    return { located, payload: decoded.value, json, primaryKey, ...machine.isStored && { forms: [payload, json] } }
  } catch (error) {
    return { problem: `the payload cannot be encoded again: ${messageOf(error)}`, code: "BadPayload" }
  }
}

const provisional = "it names a provisional revision or index, which was valid only within its transaction; " +
  "read the real one after Transaction.run"

/** Refuses a plain call that names what only a transaction could see. */
export const problemWithIndexes = (
  call: Enlisted,
  { located: { procedure, service }, payload }: Accepted,
  hooks: Core["hooks"],
): string | undefined => {
  const isProvisional = service.service.stamp?.isProvisional?.[call.procedure]
  if (isProvisional === undefined || call.transaction !== undefined) return undefined
  const decide = () => isProvisional(payload) === true ? provisional : undefined
  try {
    return procedure.timeLimitMs === Infinity ? decide() : hooks.run(isProvisional, decide)
  } catch (error) {
    return `its isProvisional has failed: ${messageOf(error)}`
  }
}

/** Why a call must not grow the state. It has an `error` if its procedure names one. */
export const Growth = Schema.Struct({ why: Schema.String, error: Schema.optionalKey(CheckedJson) })
export type Growth = typeof Growth.Type

const lackOfRoom = (full: Fullness): string =>
  `node "${full.node}" has no ${lackOf(full).what} for more: ${lackOf(full).cure}`

/**
 * Refuses a call for which a full node has no room; `undefined` if it needs none. The replicas of PBFT must agree on this, so they
 * pass no `node`, and have no time limit.
 */
export const refusalOfGrowth = (
  { located: { procedure }, payload }: Accepted,
  full: Fullness,
  node?: Pick<Core, "hooks" | "onDefect">,
): Growth | undefined => {
  const { fullName, isReadOnly, timeLimitMs, whenFull } = procedure
  if (isReadOnly) return undefined
  if (whenFull === undefined) return { why: lackOfRoom(full) }
  const decide = (): Growth | undefined => {
    const error = whenFull(payload, full)
    if (error === unavailable) return { why: lackOfRoom(full) }
    return error === undefined ? undefined : { why: messageOf(error), error: procedure.error.encode(error) }
  }
  try {
    return node === undefined || timeLimitMs === Infinity ? decide() : node.hooks.run(procedure, decide)
  } catch (defect) {
    node?.onDefect(`${fullName}, whenFull`, defect)
    return { why: `its whenFull has failed, and ${lackOfRoom(full)}` }
  }
}

/** The response to such a call. The client can be sure that nothing was done only if this is its first attempt. */
export const responseTo = ({ id, isFirst = false }: messages.Call, { error, why }: Growth): messages.Response =>
  isFirst && error !== undefined
    ? messages.Answered({ id, exit: { _tag: "Failure", error }, ageMs: 0 })
    : messages.Unavailable({ id, why, isFinal: true })
