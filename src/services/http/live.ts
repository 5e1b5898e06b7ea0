/**
 * Streams the answers of a live query as server-sent events. A client of the node follows the query over leaders and partitions,
 * and keeps only the latest answer for a slow reader.
 *
 * @module
 */
import { Cause, Effect, Schema, Stream } from "effect"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import type * as ProblemDetails from "effect/http/ProblemDetails"
import type { Procedure } from "../../replicated/client/calls.ts"
import { hasCode, Unavailable } from "../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { routingOf } from "../../replicated/machine/service/Placement.ts"
import type { Exit } from "../../replicated/wire/calls.ts"
import { blank } from "../../replicated/wire/problem.ts"
import { type Part, respond, startTimeout } from "./events.ts"
import { Access, callerOf, type Endpoint, noContent, problemOfExit } from "./HttpService.ts"
import type { LiveClients } from "./LiveClients.ts"
import * as LongJson from "./longJson.ts"
import { check, type Cluster, mayOthersTake, parseJson, payloadFor, type Target } from "./payloads.ts"
import { clusterProblemOf, detailsOf, shownTo } from "./problems.ts"

const eventOf = <Data extends Schema.Top>(name: string, data: Data) =>
  Schema.Struct({ event: Schema.Literal(name), data: Schema.toCodecJson(data) })

const AnyProblem = Schema.Struct({
  type: Schema.String,
  title: Schema.String,
  status: Schema.Int,
  detail: Schema.String,
  code: Schema.optionalKey(Schema.String),
  error: Schema.optionalKey(Schema.Json),
})

/** The events of a procedure's stream, with their data as JSON. */
export const liveEventsOf = ({ failures, rpc, status }: Endpoint) =>
  Schema.Union([
    eventOf("answer", status === noContent ? Schema.Null : rpc.successSchema),
    ...failures.map((failure) => eventOf("failure", detailsOf(failure, failure.schema))),
    eventOf("ended", AnyProblem),
  ])

const decoder = new TextDecoder()

const textOf = (json: Schema.Json): Effect.Effect<string> =>
  LongJson.isLong(json)
    ? Effect.map(LongJson.encode(json), (bytes) => decoder.decode(bytes))
    : Effect.succeed(JSON.stringify(json))

/** A handler's error is an answer like any other, and may pass. A denial or a defect ends the stream. */
const partOf = ({ endpoint, service }: Target, exit: Exit): Effect.Effect<Part, ProblemDetails.ProblemDetails> => {
  if (exit._tag === "Success") return Effect.map(textOf(exit.value), (data) => ({ event: "answer", data }))
  const problem = problemOfExit(service.service.name, endpoint, exit)
  // The refusal of an actor's `mayReach` comes from the handler's run, but is an error of the middleware.
  const isDeclared = endpoint.failures.some(({ type }) => type === problem.type)
  return exit._tag === "Failure" && exit.isDenial !== true && isDeclared
    ? Effect.succeed({ event: "failure", data: JSON.stringify(problem) })
    : Effect.fail(problem)
}

const ended = (problem: ProblemDetails.ProblemDetails): Part => ({ event: "ended", data: JSON.stringify(problem) })

/** The JSON in the parameter `payload`. Without one, it is an empty object. */
const givenJson = Effect.gen(function* () {
  const { payload = "{}", ...others } = yield* ParsedSearchParams
  const [other] = Object.keys(others)
  if (other !== undefined) {
    return yield* Effect.fail(blank(400, `there is no parameter "${other}": send the payload as JSON in "payload"`))
  }
  if (typeof payload !== "string") return yield* Effect.fail(blank(400, `give the parameter "payload" only once`))
  return yield* Effect.fromResult(parseJson(`the parameter "payload"`, payload))
})

const tooLate = clusterProblemOf(new Unavailable({ problem: "no node answered the live query in time" }))

/**
 * Fails once this node cannot answer the query any more, so that its reader can try another. A client's live queries may stall
 * because of another partition, so a read decides. That waits long enough for a new leader.
 */
const cutOff = (client: ReplicatedClientService, procedure: Procedure): Effect.Effect<never, Unavailable> => {
  const read = Effect.catch(
    client.query(procedure, "linearizable"),
    (error) => error._tag === "Unavailable" && error.isRefused !== true ? error : Effect.void,
  )
  const reads = Stream.fromEffect(Effect.forever(Effect.andThen(read, Effect.sleep(startTimeout))))
  return (client.liveQueries?.stall ?? Stream.empty).pipe(
    Stream.map((problem) => problem !== undefined),
    Stream.changes,
    Stream.switchMap((isStalled) => isStalled ? reads : Stream.empty),
    Stream.runDrain,
    Effect.andThen(Effect.never),
  )
}

/** Answers the current request with the stream of a read-only procedure. */
export const follow = Effect.fnUntraced(function* (cluster: Cluster, clients: LiveClients, target: Target) {
  const { endpoint: { isReadOnly, rpc }, service: { service: { name: service } } } = target
  if (!isReadOnly) {
    const detail = `${service}.${rpc._tag} may change things: only a ReadOnly procedure can be followed`
    return yield* Effect.fail(blank(400, detail, "NotReadOnly"))
  }
  const access = yield* Access
  const isLenient = () => mayOthersTake(cluster, target)
  const payload = yield* Effect.fromResult(payloadFor(target, yield* givenJson, isLenient))
  const { problem } = yield* check(target, payload, access)
  const mismatch = problem === undefined ? undefined : blank(400, problem, "BadPayload")
  if (mismatch !== undefined && !isLenient()) return yield* Effect.fail(mismatch)
  const { headers } = yield* HttpServerRequest
  const caller = callerOf(rpc, access, headers)
  const client = yield* clients(JSON.stringify([access.guest, headers["authorization"], headers["cookie"]]))
  const procedure = { service, procedure: rpc._tag, payload, ...routingOf(rpc), ...caller }
  const pull = yield* client.live(procedure).pipe(
    Stream.interruptWhen(cutOff(client, procedure)),
    Stream.mapError((error) =>
      (hasCode(error, "BadPayload") ? mismatch : undefined) ?? clusterProblemOf(shownTo(access, error))
    ),
    Stream.mapEffect((exit) => partOf(target, exit)),
    Stream.toPull,
  )
  // Until the first answer, a refusal can still set the status.
  const first = yield* pull.pipe(
    Effect.catchIf(Cause.isDone, Effect.die),
    Effect.timeoutOrElse({ duration: startTimeout, orElse: () => Effect.fail(tooLate) }),
  )
  const parts = Stream.concat(Stream.fromArray(first), Stream.fromPull(Effect.succeed(pull)))
  return respond(Stream.catch(parts, (problem) => Stream.succeed(ended(problem))))
})
