/**
 * Calls a procedure for an HTTP request.
 *
 * @module
 */
import { Cause, Effect, Exit, Predicate, type Schema } from "effect"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import type * as ProblemDetails from "effect/http/ProblemDetails"
import { messageOf } from "../../../internal/messageOf.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { isWithin, maxDepth } from "../../../replicated/wire/Depth.ts"
import { noJson } from "../elsewhere.ts"
import { blank, clusterProblemOf } from "../problems.ts"
import { callerOf } from "./Access.ts"
import * as Failures from "./Failures.ts"
import { type Endpoint, noContent, type Offer } from "./Offer.ts"

const refuse = (detail: string) => Effect.fail(blank(400, detail))

/** The JSON of the body. An empty body counts as an empty object. */
const body: Effect.Effect<Schema.Json, ProblemDetails.ProblemDetails, HttpServerRequest> = Effect.gen(function* () {
  const request = yield* HttpServerRequest
  const text = yield* Effect.catch(request.text, () => refuse("the body did not arrive completely: send it again"))
  if (text === "") return {}
  if (!/^application\/json\s*(;|$)/i.test(request.headers["content-type"] ?? "")) return yield* Effect.fail(noJson)
  return yield* Effect.try({
    try: (): Schema.Json => JSON.parse(text),
    catch: (error) => blank(400, `the body is not JSON: ${messageOf(error)}`),
  })
})

const isEmpty = (json: Schema.Json): boolean =>
  json === null || (Predicate.isObject(json) && Object.keys(json).length === 0)

/** The replicas check the payload too, but their refusal does not say whether the caller is at fault. */
const payloadFor = Effect.fnUntraced(function* ({ decode }: Endpoint) {
  const [parameter] = Object.keys(yield* ParsedSearchParams)
  if (parameter !== undefined) {
    return yield* refuse(`there is no parameter "${parameter}": send the payload as the body`)
  }
  const json = yield* body
  if (decode === undefined) return isEmpty(json) ? null : yield* refuse("this procedure takes no payload: send no body")
  if (!isWithin(json, maxDepth)) {
    return yield* refuse(`the payload nests deeper than ${maxDepth} levels: make it flatter`)
  }
  const decoded = decode(json)
  if (Exit.isSuccess(decoded)) return json
  return yield* refuse(`the payload does not match its Schema: ${Cause.prettyErrors(decoded.cause)[0]?.message}`)
})

/** Calls the procedure with the request's payload, and answers with its result. */
export const call = Effect.fnUntraced(function* ({ service: { name: service } }: Offer, endpoint: Endpoint) {
  const { denials, failures, isReadOnly, rpc, status } = endpoint
  const { _tag: procedure } = rpc
  const client = yield* ReplicatedClient
  const asked = { service, procedure, payload: yield* payloadFor(endpoint), ...yield* callerOf(rpc) }
  const exit = yield* Effect.mapError(
    isReadOnly ? Effect.map(client.query(asked, "linearizable"), ({ exit }) => exit) : client.call(asked),
    clusterProblemOf,
  )
  switch (exit._tag) {
    case "Success":
      return status === noContent ? HttpServerResponse.empty() : HttpServerResponse.jsonUnsafe(exit.value, { status })
    case "Failure":
      return yield* Effect.fail(Failures.problemOf(service, exit.isDenial ? denials : failures, exit.error))
    case "Died":
      // The defect may show data that is not meant for this caller.
      return yield* Effect.fail(blank(500, `${service}.${procedure} died: the log says why`))
  }
})
