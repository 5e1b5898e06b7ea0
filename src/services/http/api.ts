/**
 * The endpoints for keys, locks, elections and members.
 *
 * @module
 */
import { Effect, Layer, Option, Schema } from "effect"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import { BadRequestProblem } from "effect/http-api/HttpApiError"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import { HttpServerRequest, ParsedSearchParams } from "effect/http/HttpServerRequest"
import * as Reconfiguration from "../../model/Reconfiguration.ts"
import * as Rows from "../../replicated/wire/rows.ts"
import { Standing } from "../claims/Claims.ts"
import { Master, Observed } from "../election/Election.ts"
import * as KeyValue from "../keyvalue/model.ts"
import { Held } from "../lock/LockServer.ts"
import { completeDescription } from "./description.ts"
import { changesWith, Compacted, Ended, EventId } from "./events.ts"
import * as Problems from "./problems.ts"
import { ClusterStatus } from "./status.ts"

const described = (summary: string, description: string) => OpenApi.annotations({ summary, description })

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints for locks and elections.

const lock = { name: Schema.String }
const claimOnLock = { ...lock, claim: Schema.String }
const election = { election: Schema.String }
const candidacy = { ...election, claim: Schema.String }
const optional = Schema.optional(Schema.String)

const LocksGroup = HttpApiGroup.make("locks").add(
  HttpApiEndpoint.get("inspect", "/v1/locks/:name", {
    params: lock,
    success: Held,
    error: Problems.ofCluster,
  }).annotateMerge(described("Inspect a lock", "Returns the holder of a lock, and how many claims wait for it.")),
  HttpApiEndpoint.post("acquire", "/v1/locks/:name/claims", {
    params: lock,
    payload: Schema.Struct({
      timeToLiveMs: Schema.Int,
      wait: Schema.optional(Schema.Boolean),
      owner: optional,
      claim: optional,
    }),
    success: Standing,
    error: [Problems.lockBusy, Problems.limitExceeded, ...Problems.ofCalls],
  }).annotateMerge(described(
    "Claim a lock",
    "Claims a lock. The holder gets a `token`. If you have to wait, keep the claim alive until it has a token. " +
      "With `wait: false`, the request fails instead of waiting. To repeat a request safely, choose its `claim` yourself.",
  )),
  HttpApiEndpoint.post("keepAlive", "/v1/locks/:name/claims/:claim/keepalive", {
    params: claimOnLock,
    success: Standing,
    error: [Problems.leaseLost, ...Problems.ofCalls],
  }).annotateMerge(described("Keep a claim alive", "Restarts the lease of a claim, and returns its position.")),
  HttpApiEndpoint.delete("release", "/v1/locks/:name/claims/:claim", {
    params: claimOnLock,
    error: [Problems.leaseLost, ...Problems.ofCalls],
  }).annotateMerge(described("Release a lock", "Gives up a claim, whether it holds the lock or still waits.")),
).annotateMerge(OpenApi.annotations({ title: "Locks" }))

/** The events of an election: the current master, then each change. */
export const ElectionEvent = Schema.Union([
  Schema.Struct({ event: Schema.Literal("master"), data: Schema.fromJsonString(Schema.NullOr(Master)) }),
  Ended,
])

const ElectionsGroup = HttpApiGroup.make("elections").add(
  HttpApiEndpoint.get("inspect", "/v1/elections/:election", {
    params: election,
    success: Observed,
    error: Problems.ofCluster,
  }).annotateMerge(described("Get the master", "Returns the current master.")),
  HttpApiEndpoint.get("observe", "/v1/elections/:election/watch", {
    params: election,
    success: HttpApiSchema.StreamSse({ events: ElectionEvent }),
  }).annotateMerge(described("Watch the master", "Streams the current master, and then each change.")),
  HttpApiEndpoint.post("campaign", "/v1/elections/:election/candidates", {
    params: election,
    payload: Schema.Struct({ candidate: Schema.String, timeToLiveMs: Schema.Int, claim: optional }),
    success: Standing,
    error: [Problems.limitExceeded, ...Problems.ofCalls],
  }).annotateMerge(described(
    "Stand for election",
    "Stands for election. The master gets a `token`, which is its term. The others wait in line.",
  )),
  HttpApiEndpoint.post("keepAlive", "/v1/elections/:election/candidates/:claim/keepalive", {
    params: candidacy,
    success: Standing,
    error: [Problems.leaseLost, ...Problems.ofCalls],
  }).annotateMerge(described("Keep a candidacy alive", "Restarts the lease of a candidacy, and returns its position.")),
  HttpApiEndpoint.delete("resign", "/v1/elections/:election/candidates/:claim", {
    params: candidacy,
    error: [Problems.leaseLost, ...Problems.ofCalls],
  }).annotateMerge(described("Resign", "Ends a candidacy, whether it is the master's or still waiting.")),
).annotateMerge(OpenApi.annotations({ title: "Elections" }))

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints of the key-value store.

const { key: _, ...value } = KeyValue.Put.fields
const key = { key: Schema.String }
const lease = { lease: Schema.String }

/** The events of a watch: the changes of one revision, or the reason why the stream ends. */
export const KeyEvent = Schema.Union([
  changesWith(Schema.Struct({ revision: Schema.Natural, changes: Schema.Array(KeyValue.Change) })),
  Compacted,
  Ended,
])

const KeyValueGroup = HttpApiGroup.make("keyvalue").add(
  HttpApiEndpoint.get("get", "/v1/kv/:key", {
    params: key,
    success: KeyValue.Entry,
    error: [Problems.keyNotFound, ...Problems.ofCluster],
  }).annotateMerge(described(
    "Read a key",
    "Reads a key. The answer includes every write that was acknowledged before the request.",
  )),
  HttpApiEndpoint.put("put", "/v1/kv/:key", {
    params: key,
    payload: Schema.Struct(value),
    success: KeyValue.Written,
    error: [...Problems.ofWrites, ...Problems.ofCalls],
  }).annotateMerge(
    described("Write a key", "Writes a value. If you name a lease, the key is deleted when the lease ends."),
  ),
  HttpApiEndpoint.delete("delete", "/v1/kv/:key", {
    params: key,
    success: KeyValue.Deleted,
    error: Problems.ofCalls,
  }).annotateMerge(described("Delete a key", "Deletes a key, if it exists.")),
  HttpApiEndpoint.get("range", "/v1/kv", {
    query: KeyValue.RangeOf.fields,
    success: KeyValue.Range,
    error: [Problems.limitExceeded, ...Problems.ofCluster],
  }).annotateMerge(described(
    "Read a range of keys",
    "Reads the keys that start with `prefix`, from `from` up to but excluding `to`. To continue, pass `next` as `from`.",
  )),
  HttpApiEndpoint.post("compareAndSwap", "/v1/kv/cas", {
    payload: KeyValue.Swap,
    success: KeyValue.Written,
    error: [Problems.compareFailed, ...Problems.ofWrites, ...Problems.ofCalls],
  }).annotateMerge(described(
    "Compare and swap",
    "Writes a value if the key meets one expectation: `exists`, `value` or `modRevision`.",
  )),
  HttpApiEndpoint.post("transact", "/v1/kv/txn", {
    payload: KeyValue.Transaction,
    success: KeyValue.Transacted,
    error: [...Problems.ofWrites, ...Problems.ofCalls],
  }).annotateMerge(described(
    "Run a transaction",
    "Checks conditions on keys. Then makes all writes of `then` or all of `else`, in one revision.",
  )),
  HttpApiEndpoint.get("watch", "/v1/watch", {
    query: { key: Schema.optional(Schema.String), ...KeyValue.Keys.fields, revision: Schema.optional(Schema.Natural) },
    headers: { "last-event-id": Schema.optional(EventId) },
    success: HttpApiSchema.StreamSse({ events: KeyEvent }),
    error: Problems.ofCluster,
  }).annotateMerge(described(
    "Watch keys",
    "Streams the changes of a key or a range, each exactly once. The stream starts at `revision`, after `Last-Event-ID`, or now. " +
      "After an event `compacted`, read the keys again: some changes are no longer kept, or the cluster was " +
      "restored from a backup.",
  )),
  HttpApiEndpoint.post("grant", "/v1/leases", {
    payload: Schema.Struct({ timeToLiveMs: Schema.Int }),
    success: KeyValue.Granted,
    error: [Problems.limitExceeded, ...Problems.ofCalls],
  }).annotateMerge(
    described("Grant a lease", "Grants a lease. Keys that are written with it are deleted when it ends."),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/leases/:lease/keepalive", {
    params: lease,
    success: KeyValue.Granted,
    error: [Problems.leaseNotFound, ...Problems.ofCalls],
  }).annotateMerge(described("Keep a lease alive", "Restarts the time of a lease.")),
  HttpApiEndpoint.delete("revoke", "/v1/leases/:lease", {
    params: lease,
    success: KeyValue.Written,
    error: [Problems.leaseNotFound, ...Problems.ofCalls],
  }).annotateMerge(described("Revoke a lease", "Ends a lease, and deletes its keys.")),
).annotateMerge(OpenApi.annotations({ title: "Keys and values" }))

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints for the members and the protocol of the cluster.

const MembersGroup = HttpApiGroup.make("members").add(
  HttpApiEndpoint.get("list", "/v1/members", { success: Reconfiguration.Roster, error: Problems.ofCluster })
    .annotateMerge(described(
      "List the members",
      "Returns the current view of the cluster, and the state of each node: in sync, catching up or away.",
    )),
  HttpApiEndpoint.get("status", "/v1/status", { success: ClusterStatus }).annotateMerge(described(
    "Get the status of every node",
    "Returns each node's leader, lag, versions, migrations and warnings, also while the cluster has no leader. " +
      "`status` is null for a node that does not answer within two seconds. `traffic` counts the calls that a node " +
      "has answered, by their latency. Nodes count only for 30 seconds after each such request, so subtract two " +
      "readings of the same `measurement`.",
  )),
  HttpApiEndpoint.post("change", "/v1/members/changes", {
    payload: Reconfiguration.Change,
    success: Reconfiguration.Progress,
    error: [Problems.changeRefused, ...Problems.ofChanges],
  }).annotateMerge(OpenApi.annotations({
    summary: "Change the members or the protocol",
    description: "Takes the next step towards a change. Repeat the request until `isDone` is true, also after a 503: " +
      "the change may then still take effect. An address is `HOST:PEER-PORT:CLIENT-PORT`. If the nodes have an `operatorToken`, show that one.",
  })),
).annotateMerge(OpenApi.annotations({ title: "Members" }))

// ---------------------------------------------------------------------------------------------------------------------
// The operator's endpoints for the rows of any service.

const params = { table: Schema.String }
const reading = { params, error: [...Problems.ofRows, ...Problems.ofCluster] }
const changing = { params, error: [...Problems.ofRows, ...Problems.ofCalls] }

const TablesGroup = HttpApiGroup.make("tables").add(
  HttpApiEndpoint.get("all", Rows.root, { success: Rows.Tables, error: reading.error })
    .annotateMerge(
      described("List the tables", "Returns the tables of all services, with their rows, bytes and indexes."),
    ),
  HttpApiEndpoint.get("describe", `${Rows.root}/:table`, { ...reading, success: Rows.Description })
    .annotateMerge(described("Describe a table", "Returns a table with the JSON Schema of its rows.")),
  HttpApiEndpoint.get("state", `${Rows.root}/:service/state`, {
    ...reading,
    params: { service: Schema.String },
    success: Rows.Rest,
  }).annotateMerge(described("Read a state", "Returns the state of a service outside its tables.")),
  HttpApiEndpoint.get("version", `${Rows.root}/:service/version`, {
    ...reading,
    params: { service: Schema.String },
    query: { after: Schema.optionalKey(Schema.Natural) },
    success: Rows.DataVersion,
  }).annotateMerge(described(
    "Wait for a change",
    "Returns the version of a service's data. With `after`, it waits up to 20 seconds for a higher one.",
  )),
  HttpApiEndpoint.get("list", `${Rows.root}/:table/rows`, {
    ...reading,
    query: Rows.Selection.fields,
    success: Rows.Page,
  }).annotateMerge(described(
    "List rows",
    "Returns a page of rows, by their keys or by an index. Write a key as `ada`, `42` or `ada,42`, or as its JSON. " +
      "For the next page, pass `next` as `after`.",
  )),
  HttpApiEndpoint.get("get", `${Rows.root}/:table/row`, {
    ...reading,
    query: { key: Schema.String },
    success: Rows.Found,
  }).annotateMerge(described("Read a row", "Returns the row of a key, and its version.")),
  HttpApiEndpoint.put("put", `${Rows.root}/:table/row`, { ...changing, payload: Rows.Put, success: Rows.Changed })
    .annotateMerge(described(
      "Write a row",
      "Inserts or replaces a row. With `ifVersion`, the row must still have that version, or be absent if it is `null`.",
    )),
  HttpApiEndpoint.delete("delete", `${Rows.root}/:table/row`, {
    ...changing,
    query: Rows.Delete.fields,
    success: Rows.Changed,
  }).annotateMerge(described("Delete a row", "Deletes a row. With `ifVersion`, it must still have that version.")),
  HttpApiEndpoint.post("write", `${Rows.root}/:table/rows`, { ...changing, payload: Rows.Batch, success: Rows.Written })
    .annotateMerge(described(
      "Write a batch",
      "Writes all rows or none. If a key has another row, `insert` refuses the batch, and `skip` leaves that row as it is.",
    )),
  HttpApiEndpoint.post("check", `${Rows.root}/:table/check`, { ...reading, payload: Rows.Batch, success: Rows.Checked })
    .annotateMerge(
      described("Check a batch", "Compares each row with the Schema and the stored rows, and changes nothing."),
    ),
).annotateMerge(OpenApi.annotations({
  title: "Tables",
  description:
    "These endpoints bypass the handlers and the middleware of services. If the nodes have an `operatorToken`, show that one.",
}))

// ---------------------------------------------------------------------------------------------------------------------
// The whole API.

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

export const layerExact: Layer.Layer<Exact> = Layer.succeed(
  Exact,
  Effect.fnUntraced(function* (answer, { endpoint }) {
    const query = endpoint.query === undefined ? Object.keys(yield* ParsedSearchParams) : []
    const text = endpoint.payload.size === 0 ? yield* Effect.orDie((yield* HttpServerRequest).text) : ""
    const errors = [...query.map((name) => excess("query", name)), ...ofBody(text)]
    if (errors.length > 0) return yield* new BadRequestProblem({ detail: "Request validation failed", errors })
    return yield* answer
  }),
)

export const api = HttpApi.make("synod")
  .add(KeyValueGroup)
  .add(LocksGroup)
  .add(ElectionsGroup)
  .add(MembersGroup)
  .add(TablesGroup)
  .middleware(Exact)
  .middleware(HttpApiMiddleware.ProblemDetails)
  .annotate(HttpApi.QueryParseOptions, { onExcessProperty: "error" })
  .annotate(HttpApi.PayloadParseOptions, { onExcessProperty: "error" })
  .annotateMerge(OpenApi.annotations({
    title: "Synod",
    version: "1",
    description:
      "Replicated services, a key-value store, locks and elections. Errors are problem details (RFC 9457). After a 503, nothing " +
      "was done; after a 504, the request may have taken effect or not. Nodes with a token answer 401 without it.\n\n" +
      "You can send every example for keys, locks and elections as it is. This page first creates the key, lease or claim that it needs, for one minute.",
    transform: completeDescription,
  }))
