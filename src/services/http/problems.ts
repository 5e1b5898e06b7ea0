/**
 * Errors as RFC 9457 problem details, each with its status.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { ChangeRefused } from "../../model/Reconfiguration.ts"
import * as client from "../../replicated/client/errors.ts"
import { RowsRefused, statuses } from "../../replicated/wire/rows.ts"
import { LeaseLost } from "../claims/handlers.ts"
import { CompareFailed, KeyWrittenTwice, LeaseNotFound } from "../keyvalue/model.ts"
import { LimitExceeded } from "../LimitExceeded.ts"
import { LockBusy } from "../lock/LockServer.ts"
import type { Access, Failure } from "./HttpService.ts"

/** The key does not exist. */
export class KeyNotFound extends Schema.TaggedError<KeyNotFound>()("KeyNotFound", { key: Schema.String }) {
  override get message(): string {
    return `the key "${this.key}" does not exist: write it first`
  }
}

interface Described {
  readonly _tag: string
  readonly message: string
}

/** The body of a problem that contains this error. */
export const detailsOf = <E>(
  { status, title, type }: Omit<Failure, "schema" | "decode">,
  error: Schema.Codec<E, unknown>,
) =>
  Schema.Struct({
    type: Schema.Literal(type),
    title: Schema.Literal(title),
    status: Schema.Literal(status),
    detail: Schema.String,
    error,
  })

export const sentAsProblem = <S extends Schema.Top>(body: S, status: number) =>
  body.pipe(HttpApiSchema.status(status), HttpApiSchema.asJson({ contentType: ProblemDetails.contentType }))

/** A problem that describes an error and contains it. Clients may match its title, so a title never changes. */
const problem = <E extends Described>(
  error: Schema.Codec<E, unknown>,
  name: E["_tag"] | "KeyReused" | "Refused" | "NoRoom" | "TooLarge",
  status: number,
  title: string,
  identifier = `${name}Problem`,
) => {
  const fixed = { type: `urn:synod:problem:${name}`, title, status }
  const body = detailsOf(fixed, error).annotate({ identifier }).pipe(
    Schema.decodeTo(
      Schema.toType(error),
      SchemaTransformation.transform({
        decode: ({ error }) => error,
        encode: (error: E) => ({ ...fixed, detail: error.message, error }),
      }),
    ),
  )
  return sentAsProblem(body, status)
}

export const limitExceeded = problem(LimitExceeded, "LimitExceeded", 400, "A limit is exceeded")
const keyWrittenTwice = problem(KeyWrittenTwice, "KeyWrittenTwice", 400, "A key is written twice")
export const keyNotFound = problem(KeyNotFound, "KeyNotFound", 404, "The key is absent")
export const leaseNotFound = problem(LeaseNotFound, "LeaseNotFound", 404, "The lease is absent")
export const lockBusy = problem(LockBusy, "LockBusy", 409, "The lock is held")
export const changeRefused = problem(ChangeRefused, "ChangeRefused", 409, "The change is refused")
export const leaseLost = problem(LeaseLost, "LeaseLost", 410, "The claim is over")
export const compareFailed = problem(CompareFailed, "CompareFailed", 412, "The key is not as expected")

export const ofWrites = [limitExceeded, keyWrittenTwice, leaseNotFound] as const

const rowsRefused = (reason: RowsRefused["reason"]) =>
  problem(
    RowsRefused.check(Schema.makeFilter((error) => error.reason === reason)),
    "RowsRefused",
    statuses[reason],
    "The request about rows is refused",
    `Rows${reason}Problem`,
  )

/** The errors of an operator's requests about rows. */
export const ofRows = RowsRefused.fields.reason.literals.map(rowsRefused)

const Refused = client.Rejected.check(Schema.makeFilter(({ reason }) => reason === "Refused"))

const TooLarge = client.Rejected.check(Schema.makeFilter(({ code }) => code === "TooLarge"))

/** The errors of all requests, from the connection between a node and the cluster. The first that matches counts. */
export const ofCluster = [
  problem(Refused, "Refused", 400, "The cluster refuses such a request"),
  problem(TooLarge, "TooLarge", 500, "The answer is too large"),
  problem(client.Rejected, "Rejected", 500, "Client and replicas do not fit"),
  problem(client.TokenRefused, "TokenRefused", 502, "The nodes have different tokens"),
  problem(client.Unavailable, "Unavailable", 503, "Nothing was done"),
  problem(client.OutcomeUnknown, "OutcomeUnknown", 504, "It may have been done"),
  problem(client.SessionExpired, "SessionExpired", 504, "It may have been done"),
] as const

const KeyReused = client.Rejected.check(Schema.makeFilter(({ reason }) => reason === "KeyReused"))

/** The errors of requests that make a call, which may have an `Idempotency-Key`. The first that matches counts. */
export const ofCalls = [
  problem(KeyReused, "KeyReused", 422, "The key belongs to another request"),
  ...ofCluster,
] as const

const NoRoom = client.Unavailable.check(Schema.makeFilter(({ code }) => code === "NoRoom"))

/** The status of a call that would add to a full backlog. */
export const noRoomStatus = 429

/** The errors of calls of any service or actor. The first that matches counts. */
export const ofProcedures = [problem(NoRoom, "NoRoom", noRoomStatus, "A backlog is full"), ...ofCalls] as const

const Unconfirmed = client.Unavailable.check(Schema.makeFilter(({ mayTakeEffect }) => mayTakeEffect === true))

/** The errors of changes of the members or the protocol. Nobody can take back a change that a node has proposed. */
export const ofChanges = [
  problem(Unconfirmed, "Unavailable", 503, "The change may still take effect", "UnconfirmedProblem"),
  ...ofCluster,
] as const

const encodeOfCluster = Schema.encodeSync(Schema.toCodecJson(Schema.Union(ofProcedures)))
const asProblem = Schema.decodeUnknownSync(ProblemDetails.Schema)

/** A guest must not learn the nodes' addresses, which the node's client names when it cannot reach one. */
export const shownTo = ({ guest }: Access, error: client.CallError): client.CallError => {
  if (guest === undefined || !("problem" in error) || !`${error.problem}`.includes("://")) return error
  const problem = "this node cannot reach the others"
  if (error._tag === "Unavailable" && error.isRefused !== true) {
    const { code } = error
    return new client.Unavailable(code === undefined ? { problem } : { problem: "the nodes kept refusing it", code })
  }
  if (error._tag !== "OutcomeUnknown") return error
  return new client.OutcomeUnknown({ service: error.service, procedure: error.procedure, problem })
}

/** The problem for an error of the node's client. */
export const clusterProblemOf = (error: client.CallError): ProblemDetails.ProblemDetails =>
  asProblem(encodeOfCluster(error))

/** The response for an error of the node's client. Nobody knows when a backlog has room again, so the wait is short. */
export const clusterResponseOf = (error: client.CallError): HttpServerResponse.HttpServerResponse => {
  const response = ProblemDetails.toResponse(clusterProblemOf(error))
  return response.status === noRoomStatus ? HttpServerResponse.setHeader(response, "retry-after", "1") : response
}
