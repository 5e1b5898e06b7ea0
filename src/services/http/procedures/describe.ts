/**
 * Describes the routes of a service for OpenAPI.
 *
 * @module
 */
import { Context, Schema } from "effect"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { Compacted, Ended } from "../events.ts"
import { ofCalls, ofCluster } from "../problems.ts"
import type { Failure } from "./Failures.ts"
import { type Endpoint, type HttpService, noContent, root } from "./Offer.ts"
import { watchHeaders, watchQuery } from "./routes.ts"

const pathOf = (...names: ReadonlyArray<string>): `/${string}` =>
  `${root}/${names.map((name) => encodeURIComponent(name).replaceAll("*", "%2A")).join("/")}`

const problemOf = ({ schema, status, title, type }: Failure) =>
  Schema.Struct({
    type: Schema.Literal(type),
    title: Schema.Literal(title),
    status: Schema.Literal(status),
    detail: Schema.String,
    error: schema,
  }).annotate({ description: title }).pipe(
    HttpApiSchema.status(status),
    HttpApiSchema.asJson({ contentType: ProblemDetails.contentType }),
  )

const errorsOf = (
  own: ReadonlyArray<Failure>,
  common: ReadonlyArray<Schema.Top>,
): ReadonlyArray<Schema.Top> => [...own.map(problemOf), ...common]

/** The author's own annotations of the procedure, such as `OpenApi.Description`, come last and win. */
const ofProcedure = (service: string, { decode, denials, failures, isReadOnly, rpc, status }: Endpoint) =>
  HttpApiEndpoint.post(rpc._tag, pathOf(service, rpc._tag), {
    ...decode === undefined ? {} : { payload: HttpApiSchema.asJson()(rpc.payloadSchema) },
    success: status === noContent
      ? HttpApiSchema.NoContent.annotate({ description: "Success" })
      : rpc.successSchema.pipe(HttpApiSchema.asJson(), HttpApiSchema.status(status)),
    error: errorsOf([...failures, ...denials], isReadOnly ? ofCluster : ofCalls),
  }).annotateMerge(Context.merge(
    OpenApi.annotations({
      summary: rpc._tag,
      description: isReadOnly
        ? "Only reads. The answer includes every call that was acknowledged before the request."
        : `May change the state of ${service}.`,
    }),
    rpc.annotations,
  ))

const ofChanges = ({ changes, name, topics }: HttpService["service"], denials: ReadonlyArray<Failure>) => {
  const data = Schema.toCodecJson(Schema.Struct({ index: Schema.Natural, changes: Schema.Array(changes) }))
  const Changes = Schema.Struct({
    event: Schema.Literal("changes"),
    id: Schema.String,
    data: Schema.fromJsonString(data),
  })
  // A procedure may be called "watch" too.
  return HttpApiEndpoint.get("/watch", pathOf(name, "watch"), {
    query: topics === undefined ? { index: watchQuery.index } : watchQuery,
    headers: watchHeaders,
    success: HttpApiSchema.StreamSse({ events: Schema.Union([Changes, Compacted, Ended]) }),
    error: errorsOf(denials, ofCluster),
  }).annotateMerge(OpenApi.annotations({
    identifier: `services.${name}.changes.watch`,
    summary: "Watch the changes",
    description:
      "Streams the changes, each exactly once. The stream starts at `index`, after `Last-Event-ID`, or now. " +
      "After an event `compacted`, read the state again.",
  }))
}

/** The endpoints of a service, under its name. */
export const groupOf = ({ endpoints, service, watch }: HttpService): HttpApiGroup.Constraint => {
  const { name } = service
  const all = [
    ...Array.from(endpoints.values(), (one) => ofProcedure(name, one)),
    ...watch === undefined ? [] : [ofChanges(service, watch.denials)],
  ]
  const group = HttpApiGroup.make(`services.${name}`).annotate(OpenApi.Title, name)
  const [first, ...rest] = all
  return first === undefined ? group : group.add(first, ...rest)
}
