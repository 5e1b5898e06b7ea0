/**
 * Calls a procedure for an HTTP request.
 *
 * @module
 */
import { Cause, Effect, Exit, Predicate, Result, type Schema } from "effect"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { messageOf } from "../../../internal/messageOf.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type { HeaderFields } from "../../../replicated/wire/http.ts"
import { isWithin, maxDepth } from "../../../replicated/wire/Depth.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import { noJson } from "../elsewhere.ts"
import { callWithKey, type Versions } from "../idempotency.ts"
import { blank, clusterProblemOf } from "../problems.ts"
import { type Access, callerOf } from "./Access.ts"
import * as Failures from "./Failures.ts"
import { type Endpoint, noContent, type Offer } from "./Offer.ts"

/** Where calls go. */
export interface Cluster {
  readonly client: ReplicatedClientService
  readonly versions: Versions
}

/** A request that has arrived completely. */
export interface Posted {
  readonly headers: HeaderFields
  readonly body: Uint8Array
  readonly access: Access
}

type Payload = Result.Result<Schema.Json, ProblemDetails.ProblemDetails>

const refuse = (detail: string): Payload => Result.fail(blank(400, detail))

const decoder = new TextDecoder()

/** An empty body counts as an empty object. */
const jsonOf = ({ body, headers }: Posted): Payload => {
  const text = decoder.decode(body)
  if (text === "") return Result.succeed({})
  if (!/^application\/json\s*(;|$)/i.test(headers["content-type"] ?? "")) return Result.fail(noJson)
  try {
    return Result.succeed(JSON.parse(text))
  } catch (error) {
    return refuse(`the body is not JSON: ${messageOf(error)}`)
  }
}

const isEmpty = (json: Schema.Json): boolean =>
  json === null || (Predicate.isObject(json) && Object.keys(json).length === 0)

/** The replicas check the payload too, but their refusal does not say whether the caller is at fault. */
const payloadFor = ({ decode }: Endpoint, json: Schema.Json): Payload => {
  if (decode === undefined) {
    return isEmpty(json) ? Result.succeed(null) : refuse("this procedure takes no payload: send no body")
  }
  if (!isWithin(json, maxDepth)) return refuse(`the payload nests deeper than ${maxDepth} levels: make it flatter`)
  const decoded = decode(json)
  if (Exit.isSuccess(decoded)) return Result.succeed(json)
  return refuse(`the payload does not match its Schema: ${Cause.prettyErrors(decoded.cause)[0]?.message}`)
}

const responseTo = (
  service: string,
  { denials, failures, rpc, status }: Endpoint,
  exit: messages.Exit,
): HttpServerResponse.HttpServerResponse => {
  switch (exit._tag) {
    case "Success":
      return status === noContent ? HttpServerResponse.empty() : HttpServerResponse.jsonUnsafe(exit.value, { status })
    case "Failure":
      return ProblemDetails.toResponse(Failures.problemOf(service, exit.isDenial ? denials : failures, exit.error))
    case "Died":
      // The defect may show data that is not meant for this caller.
      return ProblemDetails.toResponse(blank(500, `${service}.${rpc._tag} died: the log says why`))
  }
}

/** Calls the procedure with the request's payload, and answers with its result. */
export const call = (
  { client, versions }: Cluster,
  { service: { name: service } }: Offer,
  endpoint: Endpoint,
  posted: Posted,
): Effect.Effect<HttpServerResponse.HttpServerResponse> => {
  const [{ isReadOnly, rpc }, { access, headers }] = [endpoint, posted]
  const payload = Result.flatMap(jsonOf(posted), (json) => payloadFor(endpoint, json))
  if (Result.isFailure(payload)) return Effect.succeed(ProblemDetails.toResponse(payload.failure))
  const asked = { service, procedure: rpc._tag, payload: payload.success, ...callerOf(rpc, access, headers) }
  return Effect.match(
    isReadOnly
      ? Effect.map(client.query(asked, "linearizable"), ({ exit }) => exit)
      : callWithKey(client, versions, asked, headers),
    {
      onFailure: (error) => ProblemDetails.toResponse(clusterProblemOf(error)),
      onSuccess: (exit) => responseTo(service, endpoint, exit),
    },
  )
}
