/**
 * Reads the payload of a procedure from an HTTP request, and checks it.
 *
 * @module
 */
import { Cause, Clock, Effect, Exit, Predicate, Result, type Schema } from "effect"
import type * as ProblemDetails from "effect/http/ProblemDetails"
import { messageOf } from "../../internal/messageOf.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { ActorKey, ActorKeys } from "../../model/ActorKey.ts"
import { nestsAtMost } from "../../model/Json.ts"
import { partAt } from "../../model/storable/Storable.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { keysOf } from "../../replicated/machine/service/annotations.ts"
import { decodePayload } from "../../replicated/replica/admission/payloads.ts"
import { type Finding, payloadChecksOf } from "../../replicated/replica/turns/PayloadChecks.ts"
import type { HeaderFields } from "../../replicated/wire/http.ts"
import { maxDepth } from "../../replicated/wire/limits.ts"
import { blank } from "../../replicated/wire/problem.ts"
import type { Access, Endpoint, HttpService } from "./HttpService.ts"
import type { Versions } from "./idempotency.ts"
import { noJson } from "./refusals.ts"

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

/** What a path names. */
export interface Target {
  readonly service: HttpService
  readonly endpoint: Endpoint
  /** Only the path of an actor has one. */
  readonly key?: ActorKey | undefined
}

type Payload = Result.Result<Schema.Json, ProblemDetails.ProblemDetails>

const badPayload = (detail: string): Payload => Result.fail(blank(400, detail, "BadPayload"))

const decoder = new TextDecoder()

const typeOfServices = /^application\/json\s*(;|$)/i

/** `curl -d` calls any body a form. A web page gains nothing by that: the node's port checks its origin. */
const typeOfActors = /^application\/(json|x-www-form-urlencoded)\s*(;|$)/i

/** `what` names the part of the request that has the text. */
export const parseJson = (what: string, text: string): Payload => {
  try {
    return Result.succeed(JSON.parse(text))
  } catch (error) {
    return badPayload(`${what} is not JSON: ${messageOf(error)}`)
  }
}

/** The JSON in a body. An empty body counts as an empty object. */
export const jsonOf = ({ key }: Target, { body, headers }: Posted): Payload => {
  const text = decoder.decode(body)
  if (text === "") return Result.succeed({})
  const type = key === undefined ? typeOfServices : typeOfActors
  return type.test(headers["content-type"] ?? "") ? parseJson("the body", text) : Result.fail(noJson)
}

const isEmpty = (json: Schema.Json): boolean =>
  json === null || (Predicate.isObject(json) && Object.keys(json).length === 0)

const takesNone = badPayload("this procedure takes no payload: send none")

/** The caller of an actor has sent the key and the payload apart, and knows nothing of the struct around them. */
const mismatchOfActor = (fault: string): string => {
  const [, what = "payload"] = /\n\s*at \["(key|payload)"\]/.exec(fault) ?? []
  const own = fault.replace(/(\n\s*at )\["(?:key|payload)"\]/g, "$1").replace(/\n\s*at $/gm, "")
  return `the ${what} does not match its Schema: ${own}`
}

/** `Schema.Number` also takes "NaN" and the infinities, but no row can have them in its key. */
const hasEndlessKey = ({ fields }: ActorKeys, payload: Schema.Json): boolean =>
  fields.some(({ name, type }) => {
    const part = partAt(payload, name === undefined ? ["key"] : ["key", name])
    return type === "number" && /^(NaN|-?Infinity)$/.test(Predicate.isObjectOrArray(part) ? "" : String(part))
  })

/** The payload as the cluster takes it. That of an actor has the key too. */
export const payloadFor = (
  { endpoint: { body, rpc }, key }: Target,
  given: Schema.Json,
  mayBeTakenElsewhere: () => boolean,
): Payload => {
  // On the path of its service, the body of an actor's procedure has the key too.
  const keysInBody = key === undefined ? keysOf(rpc) : undefined
  if (keysInBody !== undefined && hasEndlessKey(keysInBody, given)) {
    return badPayload("the key cannot be NaN or infinite: use a finite number")
  }
  const hasBody = body !== undefined || keysInBody !== undefined
  if (!hasBody && !isEmpty(given) && !mayBeTakenElsewhere()) return takesNone
  const payload = hasBody || !isEmpty(given) ? given : null
  const json = key === undefined ? payload : { key, payload }
  if (!nestsAtMost(json, maxDepth)) {
    return badPayload(`the payload nests deeper than ${maxDepth} levels: make it flatter`)
  }
  return Result.succeed(json)
}

const mismatchOf = ({ endpoint, key }: Target, payload: Schema.Json): Finding => {
  const decoded = decodePayload(endpoint.procedure, payload)
  if (Exit.isSuccess(decoded)) return {}
  const fault = `${Cause.prettyErrors(decoded.cause)[0]?.message}`
  return { problem: key === undefined ? `the payload does not match its Schema: ${fault}` : mismatchOfActor(fault) }
}

/** The replicas check the payload too, but their refusal does not say whether the caller is at fault. */
export const check = (target: Target, payload: Schema.Json, { guest = "" }: Access): Effect.Effect<Finding> =>
  Effect.withFiber((fiber) => {
    const checks = payloadChecksOf(target.endpoint.procedure, fiber.getRef(Timers), fiber.getRef(Clock.Clock))
    const run = () => mismatchOf(target, payload)
    if (checks === undefined) return Effect.sync(run)
    const warn = (message: string) => Effect.runForkWith(fiber.context)(Effect.logWarning(message))
    return Effect.callback((resume) =>
      checks.submit({ payload, client: guest, run, warn, onEnd: (finding) => resume(Effect.succeed(finding)) })
    )
  })

/** During a deploy, the leader's version may take what this one does not. A slow key must not reach the routing unchecked. */
export const mayOthersTake = ({ versions }: Cluster, { endpoint }: Target): boolean =>
  versions.isDeploying?.() === true && endpoint.procedure.bucketOf?.mayBeSlow !== true
