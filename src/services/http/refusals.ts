/**
 * Refuses requests that no endpoint can handle.
 *
 * They must be in UTF-8. Decoders replace invalid bytes, so two different keys could become the same.
 *
 * @module
 */
import { isAscii, isUtf8 } from "node:buffer"
import { Effect, type Layer, Option, Schema } from "effect"
import * as HttpBody from "effect/http/HttpBody"
import { hasBody } from "effect/http/HttpMethod"
import * as HttpRouter from "effect/http/HttpRouter"
import { isHttpServerError } from "effect/http/HttpServerError"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { type HeaderFields, retryOfEventSource } from "../../replicated/wire/http.ts"
import { blank } from "../../replicated/wire/problem.ts"
import { actorsRoot, otherKeys } from "./actors.ts"
import { problemWithKey } from "./idempotency.ts"

/** A run of percent-encoded bytes. It contains whole characters, even those of several bytes. */
const encodedBytes = /(?:%[0-9a-f]{2})+/gi

const isText = (bytes: string): boolean => {
  try {
    decodeURIComponent(bytes)
    return true
  } catch {
    return false
  }
}

/** The problem with a request's URL, and its cure, if it cannot be decoded. */
const problemWithUrl = (url: string): string | undefined => {
  const wrong = url.match(encodedBytes)?.find((bytes) => !isText(bytes))
  return wrong && `"${wrong.slice(0, 60)}" is not UTF-8: percent-encode the UTF-8 bytes, as in caf%C3%A9`
}

/**
 * Charsets that clients may state for a body in UTF-8. JSON is always UTF-8 (RFC 8259, 8.1), but many programs label it
 * Latin-1 by default.
 */
const harmless = /^(?:utf-?8|us-ascii|iso-8859-1|latin-?1|windows-1252)$/i

/** The problem with a request's body, and its cure, if it cannot be decoded. */
const problemWithBody = (bytes: Uint8Array, contentType = ""): string | undefined => {
  // JSON never contains a zero byte, but in UTF-16 every ASCII character has one.
  if (isAscii(bytes) && !bytes.includes(0)) return undefined
  const [, charset = "utf-8"] = /;\s*charset="?([^\s;"]+)/i.exec(contentType) ?? []
  if (!isAscii(bytes) && isUtf8(bytes) && harmless.test(charset)) return undefined
  return `the body must be JSON in UTF-8, but has another encoding${
    harmless.test(charset) ? "" : ` (${charset.slice(0, 60)})`
  }: convert it first`
}

const respond = (status: number, detail: string) => ProblemDetails.toResponse(blank(status, detail))

const nothing = respond(
  404,
  'no endpoint has this method and path; /docs lists them all. Within a key, write "/" as %2F, ";" as %3B, and "%" as %25',
)

const noActor = respond(404, `no actor has this path; /docs lists them all. ${otherKeys}`)

/** The problem of a body that is not declared as JSON. */
export const noJson: ProblemDetails.ProblemDetails = blank(
  415,
  "send the body as JSON, with the header content-type: application/json",
)

// The response must list the accepted codings (RFC 9110, 15.5.16).
const encoded = HttpServerResponse.setHeader(
  respond(415, "send the body uncompressed, without the header content-encoding"),
  "accept-encoding",
  "identity",
)

type Refusal = HttpServerResponse.HttpServerResponse | undefined

/** Refuses an invalid key, and a body that is compressed. */
export const refusalOfHeaders = (method: string, headers: HeaderFields): Refusal => {
  const problem = problemWithKey(headers)
  if (problem !== undefined) return respond(400, problem)
  const isEncoded = hasBody(method) && (headers["content-encoding"] ?? "identity").toLowerCase() !== "identity"
  return isEncoded ? encoded : undefined
}

/** Refuses a body that is not UTF-8. */
export const refusalOfBody = (body: Uint8Array, headers: HeaderFields): Refusal => {
  const problem = problemWithBody(body, headers["content-type"])
  return problem === undefined ? undefined : respond(415, problem)
}

/** If a body cannot be received, the endpoint reports that itself. */
const checkBody = ({ arrayBuffer, headers }: HttpServerRequest) =>
  arrayBuffer.pipe(
    Effect.map((buffer) => refusalOfBody(new Uint8Array(buffer), headers)),
    Effect.orElseSucceed(() => undefined),
  )

/**
 * Names are never empty. But the router drops repeated slashes and everything after one of these characters, and would
 * answer for another key.
 */
const isInexact = (url: string): boolean => /^[^?]*([;#]|\/\/|\/(\?|$))/.test(url)

const readUncoded = Schema.decodeOption(Schema.fromJsonString(Schema.StructWithRest(
  Schema.Struct({
    type: Schema.Literal(ProblemDetails.blankType),
    code: Schema.optionalKey(Schema.Never),
  }),
  [Schema.Record(Schema.String, Schema.Json)],
)))

/** Effect's own refusals have no code, and Effect 4.2.1 answers a wrong type of content with plain text. */
const completed = (response: HttpServerResponse.HttpServerResponse): HttpServerResponse.HttpServerResponse => {
  const { body, headers, status } = response
  if (headers["content-type"] !== ProblemDetails.contentType) {
    return status === noJson.status ? ProblemDetails.toResponse(noJson) : response
  }
  const uncoded = body._tag === "Uint8Array" ? readUncoded(new TextDecoder().decode(body.body)) : Option.none()
  if (Option.isNone(uncoded)) return response
  const problem = JSON.stringify({ ...uncoded.value, code: blank(status, "").code })
  return HttpServerResponse.setBody(response, HttpBody.text(problem, ProblemDetails.contentType))
}

/**
 * Answers requests that no endpoint can handle: the method or path is unknown, the path is escaped incorrectly, the key is invalid, or the
 * body is not JSON, is compressed or has another encoding.
 */
export const layer: Layer.Layer<never, never, HttpRouter.HttpRouter> = HttpRouter.middleware(
  (answer) =>
    Effect.gen(function* () {
      const request = yield* HttpServerRequest
      const { headers, method, url } = request
      const problem = problemWithUrl(url)
      if (problem !== undefined) return respond(400, problem)
      if (isInexact(url)) return url.startsWith(actorsRoot) ? noActor : nothing
      const refusal = refusalOfHeaders(method, headers) ?? (hasBody(method) ? yield* checkBody(request) : undefined)
      if (refusal !== undefined) return refusal
      const response = yield* Effect.catch(answer, (error) =>
        isHttpServerError(error) && error.reason._tag === "RouteNotFound"
          ? Effect.succeed(nothing)
          : Effect.fail(error))
      const isOutage = method === "GET" && response.status >= 502
      const retry = isOutage
        ? retryOfEventSource(request, blank(response.status, "the cluster is unavailable: connect again"))
        : undefined
      if (retry !== undefined) {
        return HttpServerResponse.text(retry.text, retry)
      }
      return completed(response)
    }),
  { global: true },
)
