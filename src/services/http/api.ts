/**
 * The HTTP API of all services.
 *
 * @module
 */
import { Effect, Layer, Option, Record, Schema } from "effect"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import { BadRequestProblem } from "effect/http-api/HttpApiError"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import { ProblemDetails } from "effect/http-api/HttpApiMiddleware"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import * as HttpProblemDetails from "effect/http/ProblemDetails"
import { Change as ReconfigurationChange, Progress, Roster } from "../../model/Reconfiguration.ts"
import { Standing } from "../claims/Claims.ts"
import { Master, Observe } from "../election/Election.ts"
import { Change, Entry, putFields } from "../keyvalue/model.ts"
import { CompareAndSwap, Delete, Grant, KeepAlive, Put, Range, Revoke, Transact } from "../keyvalue/procedures.ts"
import { rangeFields } from "../keyvalue/range.ts"
import { Inspect } from "../lock/LockServer.ts"
import { Compacted, Ended, EventId } from "./events.ts"
import { withExample } from "./examples.ts"
import * as Idempotency from "./idempotency.ts"
import {
  changeRefused,
  compareFailed,
  keyNotFound,
  leaseLost,
  leaseNotFound,
  limitExceeded,
  lockBusy,
  ofCalls,
  ofChanges,
  ofCluster,
  ofWrites,
} from "./problems.ts"
import { root } from "./procedures/Offer.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints for locks and elections.

const lock = { name: Schema.String }
const claimOnLock = { ...lock, claim: Schema.String }
const election = { election: Schema.String }
const candidacy = { ...election, claim: Schema.String }
const optional = Schema.optional(Schema.String)

const claimsDescribed = (summary: string, description: string) => OpenApi.annotations({ summary, description })

const LocksGroup = HttpApiGroup.make("locks").add(
  HttpApiEndpoint.get("inspect", "/v1/locks/:name", {
    params: lock,
    success: Inspect.successSchema,
    error: ofCluster,
  }).annotateMerge(claimsDescribed("Inspect a lock", "Returns the holder of a lock, and how many claims wait for it.")),
  HttpApiEndpoint.post("acquire", "/v1/locks/:name/claims", {
    params: lock,
    payload: Schema.Struct({
      timeToLiveMs: Schema.Int,
      wait: Schema.optional(Schema.Boolean),
      owner: optional,
      claim: optional,
    }),
    success: Standing,
    error: [lockBusy, limitExceeded, ...ofCalls],
  }).annotateMerge(
    claimsDescribed(
      "Claim a lock",
      "Claims a lock. The holder gets a `token`. If you have to wait, keep the claim alive until it has a token. " +
        "With `wait: false`, the request fails instead of waiting. To repeat a request safely, choose its `claim` yourself.",
    ),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/locks/:name/claims/:claim/keepalive", {
    params: claimOnLock,
    success: Standing,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(claimsDescribed("Keep a claim alive", "Restarts the lease of a claim, and returns its position.")),
  HttpApiEndpoint.delete("release", "/v1/locks/:name/claims/:claim", {
    params: claimOnLock,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(claimsDescribed("Release a lock", "Gives up a claim, whether it holds the lock or still waits.")),
).annotateMerge(OpenApi.annotations({ title: "Locks" }))

/** The events of an election: the current master, then each change. */
export const Observed = Schema.Union([
  Schema.Struct({ event: Schema.Literal("master"), data: Schema.fromJsonString(Schema.NullOr(Master)) }),
  Ended,
])

const ElectionsGroup = HttpApiGroup.make("elections").add(
  HttpApiEndpoint.get("inspect", "/v1/elections/:election", {
    params: election,
    success: Observe.successSchema,
    error: ofCluster,
  }).annotateMerge(claimsDescribed("Get the master", "Returns the current master.")),
  HttpApiEndpoint.get("observe", "/v1/elections/:election/watch", {
    params: election,
    success: HttpApiSchema.StreamSse({ events: Observed }),
  }).annotateMerge(
    claimsDescribed("Watch the master", "Streams the current master, and then each change."),
  ),
  HttpApiEndpoint.post("campaign", "/v1/elections/:election/candidates", {
    params: election,
    payload: Schema.Struct({ candidate: Schema.String, timeToLiveMs: Schema.Int, claim: optional }),
    success: Standing,
    error: [limitExceeded, ...ofCalls],
  }).annotateMerge(
    claimsDescribed(
      "Stand for election",
      "Stands for election. The master gets a `token`, which is its term. The others wait in line.",
    ),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/elections/:election/candidates/:claim/keepalive", {
    params: candidacy,
    success: Standing,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(
    claimsDescribed("Keep a candidacy alive", "Restarts the lease of a candidacy, and returns its position."),
  ),
  HttpApiEndpoint.delete("resign", "/v1/elections/:election/candidates/:claim", {
    params: candidacy,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(claimsDescribed("Resign", "Ends a candidacy, whether it is the master's or still waiting.")),
).annotateMerge(OpenApi.annotations({ title: "Elections" }))

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints of the key-value store.

const { key: _, ...value } = putFields
const { limit: __, ...keys } = rangeFields
const key = { key: Schema.String }
const lease = { lease: Schema.String }

/** The events of a watch: the changes of one revision, or the reason why the stream ends. */
export const Watched = Schema.Union([
  Schema.Struct({
    event: Schema.Literal("changes"),
    id: Schema.String,
    data: Schema.fromJsonString(Schema.Struct({ revision: Schema.Natural, changes: Schema.Array(Change) })),
  }),
  Compacted,
  Ended,
])

const keyvalueDescribed = (summary: string, description: string) => OpenApi.annotations({ summary, description })

const KeyValueGroup = HttpApiGroup.make("keyvalue").add(
  HttpApiEndpoint.get("get", "/v1/kv/:key", {
    params: key,
    success: Entry,
    error: [keyNotFound, ...ofCluster],
  }).annotateMerge(
    keyvalueDescribed(
      "Read a key",
      "Reads a key. The answer includes every write that was acknowledged before the request.",
    ),
  ),
  HttpApiEndpoint.put("put", "/v1/kv/:key", {
    params: key,
    payload: Schema.Struct(value),
    success: Put.successSchema,
    error: [...ofWrites, ...ofCalls],
  }).annotateMerge(
    keyvalueDescribed("Write a key", "Writes a value. If you name a lease, the key is deleted when the lease ends."),
  ),
  HttpApiEndpoint.delete("delete", "/v1/kv/:key", {
    params: key,
    success: Delete.successSchema,
    error: ofCalls,
  }).annotateMerge(keyvalueDescribed("Delete a key", "Deletes a key, if it exists.")),
  HttpApiEndpoint.get("range", "/v1/kv", {
    query: rangeFields,
    success: Range.successSchema,
    error: [limitExceeded, ...ofCluster],
  }).annotateMerge(
    keyvalueDescribed(
      "Read a range of keys",
      "Reads the keys that start with `prefix`, from `from` up to but excluding `to`. To continue, pass `next` as `from`.",
    ),
  ),
  HttpApiEndpoint.post("compareAndSwap", "/v1/kv/cas", {
    payload: CompareAndSwap.payloadSchema,
    success: CompareAndSwap.successSchema,
    error: [compareFailed, ...ofWrites, ...ofCalls],
  }).annotateMerge(
    keyvalueDescribed(
      "Compare and swap",
      "Writes a value if the key meets one expectation: `exists`, `value` or `modRevision`.",
    ),
  ),
  HttpApiEndpoint.post("transact", "/v1/kv/txn", {
    payload: Transact.payloadSchema,
    success: Transact.successSchema,
    error: [...ofWrites, ...ofCalls],
  }).annotateMerge(
    keyvalueDescribed(
      "Run a transaction",
      "Checks conditions on keys. Then makes all writes of `then` or all of `else`, in one revision.",
    ),
  ),
  HttpApiEndpoint.get("watch", "/v1/watch", {
    query: { key: Schema.optional(Schema.String), ...keys, revision: Schema.optional(Schema.Natural) },
    headers: { "last-event-id": Schema.optional(EventId) },
    success: HttpApiSchema.StreamSse({ events: Watched }),
    error: ofCluster,
  }).annotateMerge(
    keyvalueDescribed(
      "Watch keys",
      "Streams the changes of a key or a range, each exactly once. The stream starts at `revision`, after `Last-Event-ID`, or now. " +
        "After an event `compacted`, read the keys again: some changes are no longer kept, or the cluster was " +
        "restored from a backup.",
    ),
  ),
  HttpApiEndpoint.post("grant", "/v1/leases", {
    payload: Grant.payloadSchema,
    success: Grant.successSchema,
    error: [limitExceeded, ...ofCalls],
  }).annotateMerge(
    keyvalueDescribed("Grant a lease", "Grants a lease. Keys that are written with it are deleted when it ends."),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/leases/:lease/keepalive", {
    params: lease,
    success: KeepAlive.successSchema,
    error: [leaseNotFound, ...ofCalls],
  }).annotateMerge(keyvalueDescribed("Keep a lease alive", "Restarts the time of a lease.")),
  HttpApiEndpoint.delete("revoke", "/v1/leases/:lease", {
    params: lease,
    success: Revoke.successSchema,
    error: [leaseNotFound, ...ofCalls],
  }).annotateMerge(keyvalueDescribed("Revoke a lease", "Ends a lease, and deletes its keys.")),
).annotateMerge(OpenApi.annotations({ title: "Keys and values" }))

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints for the members and the protocol of the cluster.

const MembersGroup = HttpApiGroup.make("members").add(
  HttpApiEndpoint.get("list", "/v1/members", { success: Roster, error: ofCluster }).annotateMerge(OpenApi.annotations({
    summary: "List the members",
    description: "Returns the current view of the cluster, and the state of each node: in sync, catching up or away.",
  })),
  HttpApiEndpoint.post("change", "/v1/members/changes", {
    payload: ReconfigurationChange,
    success: Progress,
    error: [changeRefused, ...ofChanges],
  }).annotateMerge(OpenApi.annotations({
    summary: "Change the members or the protocol",
    description: "Takes the next step towards a change. Repeat the request until `isDone` is true, also after a 503: " +
      "the change may then still take effect. An address is `HOST:PEER-PORT:CLIENT-PORT`. If the nodes have an `operatorToken`, show that one.",
  })),
).annotateMerge(OpenApi.annotations({ title: "Members" }))

// ---------------------------------------------------------------------------------------------------------------------
// Adds the responses to the API's description that come before any endpoint. Nearly all come from the node's port,
// depending on its settings, so every operation may give them.

interface Described {
  readonly [key: string]: unknown
}

const token = { type: "http", scheme: "bearer", description: "The nodes' token, if they have one" }

/** The list means that either one is enough. */
const security = [{ token: [] }, {}]

const Problem = {
  type: "object",
  properties: {
    type: { type: "string", enum: [HttpProblemDetails.blankType] },
    title: { type: "string" },
    status: { type: "integer" },
    detail: { type: "string" },
  },
  required: ["type", "title", "status", "detail"],
  additionalProperties: false,
}

const ofAll = {
  401: "The nodes have a token, and the request does not contain it",
  403: "The request needs the operator's token, or comes from a web page whose origin is not allowed",
  421:
    "The header Synod-Cluster names another cluster. Or the node has neither a token nor TLS, and the request names another host",
}

const ofBodies = {
  413: "The body is too long",
  415: "The body is not declared as JSON, is compressed, or is not in UTF-8",
}

/** The routes of a service check their requests themselves. */
const ofServices = { 400: "The request is invalid", 500: "The handler or its middleware died" }

/** A refusal. A service may have errors with the same status. */
const refusal = (description: string, schema: Described, own: Described | undefined): Described => {
  const ownSchema = Object(own?.["content"])[HttpProblemDetails.contentType]?.schema
  return {
    description: own === undefined ? description : `${own["description"]} | ${description}`,
    content: {
      [HttpProblemDetails.contentType]: { schema: own === undefined ? schema : { anyOf: [ownSchema, schema] } },
    },
  }
}

const withRefusals = (path: string, operation: Described, schema: Described): Described => {
  const responses = Object(operation["responses"])
  const all: Readonly<Record<string, string>> = {
    ...ofAll,
    ..."requestBody" in operation ? ofBodies : {},
    ...path.startsWith(root) ? ofServices : {},
  }
  const refusals = Record.map(all, (description, status) => refusal(description, schema, responses[status]))
  // Only a request that takes the header can reuse a key.
  const takesKey = JSON.stringify(responses[422] ?? null).includes("/KeyReusedProblem")
  const parameters = [...Object(operation["parameters"]), ...takesKey ? [Idempotency.parameter] : []]
  return { ...operation, parameters, security, responses: { ...responses, ...refusals } }
}

/** Adds the token and these responses to the API's description. */
const describe = ({ components, paths, ...spec }: Described): Described => {
  const { schemas } = Object(components)
  // A service may have a Schema of that name.
  const name = "Problem" in schemas ? "synod.Problem" : "Problem"
  const schema = { $ref: `#/components/schemas/${name}` }
  return {
    ...spec,
    components: { ...Object(components), schemas: { ...schemas, [name]: Problem }, securitySchemes: { token } },
    paths: Record.map(
      Object(paths),
      (methods: object, path: string) =>
        Record.map(Object(methods), (operation: Described) => withExample(withRefusals(path, operation, schema))),
    ),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Rejects requests with parameters or fields that their endpoint does not know.

/**
 * Rejects a query or a body if the endpoint takes none, since the client may have meant it as a condition. Endpoints
 * that do take one use `onExcessProperty` in its Schema.
 */
class Exact extends HttpApiMiddleware.Service<Exact>()("synod/services/http/Exact", {
  error: BadRequestProblem,
}) {}

const excess = (...path: ReadonlyArray<string>) => ({ path, message: "this endpoint does not take this" })

const ofObject = Schema.decodeOption(Schema.fromJsonString(Schema.Record(Schema.String, Schema.Json)))

const ofBody = (text: string) =>
  text === "" ? [] : Option.match(ofObject(text), {
    onNone: () => [excess("payload")],
    onSome: (members) => Object.keys(members).map((name) => excess("payload", name)),
  })

export const exactLayer: Layer.Layer<Exact> = Layer.succeed(
  Exact,
  Effect.fnUntraced(function* (answer, { endpoint }) {
    const query = endpoint.query === undefined ? Object.keys(yield* ParsedSearchParams) : []
    const text = endpoint.payload.size === 0 ? yield* Effect.orDie((yield* HttpServerRequest).text) : ""
    const errors = [...query.map((name) => excess("query", name)), ...ofBody(text)]
    if (errors.length > 0) return yield* new BadRequestProblem({ detail: "Request validation failed", errors })
    return yield* answer
  }),
)

// ---------------------------------------------------------------------------------------------------------------------
// The HTTP API of all services.

export const api = HttpApi.make("synod")
  .add(KeyValueGroup)
  .add(LocksGroup)
  .add(ElectionsGroup)
  .add(MembersGroup)
  .middleware(Exact)
  .middleware(ProblemDetails)
  .annotate(HttpApi.QueryParseOptions, { onExcessProperty: "error" })
  .annotate(HttpApi.PayloadParseOptions, { onExcessProperty: "error" })
  .annotateMerge(OpenApi.annotations({
    title: "Synod",
    version: "1",
    description:
      "Replicated services, a key-value store, locks and elections. Errors are problem details (RFC 9457). After a 503, nothing " +
      "was done; after a 504, the request may have taken effect or not. Nodes with a token answer 401 without it.\n\n" +
      "You can send every example for keys, locks and elections as it is. This page first creates the key, lease or claim that it needs, for one minute.",
    transform: describe,
  }))
