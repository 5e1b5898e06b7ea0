/**
 * Completes the API's description with what its endpoints cannot say: an example for each operation, which the page
 * fills in, and the refusals that come before any endpoint.
 *
 * @module
 */
import { Record } from "effect"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { actorsRoot } from "./actors.ts"
import { root } from "./HttpService.ts"
import * as Idempotency from "./idempotency.ts"
import { noRoomStatus } from "./problems.ts"

interface Example {
  /** Values for the path's parameters, and for those that a query must have. */
  readonly path?: { readonly [name: string]: string }
  readonly body?: object
}

const value = "hello"
const timeToLiveMs = 60_000
const put = { _tag: "Put", key: "example", value }
const ofTable = { table: "Example.seats", key: "4A" }
const row = { seat: "4A", guest: "Ada" }
const batch = { rows: [row], mode: "insert" }

/** Examples by operation. `prepare` creates the data that each one needs. */
const examples: { readonly [operation: string]: Example } = {
  "keyvalue.get": { path: { key: "example" } },
  "keyvalue.put": { path: { key: "example" }, body: { value } },
  "keyvalue.delete": { path: { key: "example" } },
  "keyvalue.compareAndSwap": { body: { key: "example", value, expected: { exists: true } } },
  "keyvalue.transact": { body: { conditions: [{ key: "example", exists: true }], then: [put], else: [put] } },
  "keyvalue.grant": { body: { timeToLiveMs } },
  "keyvalue.keepAlive": { path: { lease: "example" } },
  "keyvalue.revoke": { path: { lease: "example" } },
  "locks.inspect": { path: { name: "example" } },
  "locks.acquire": { path: { name: "example" }, body: { timeToLiveMs, owner: "ada", claim: "example" } },
  "locks.keepAlive": { path: { name: "example", claim: "example" } },
  "locks.release": { path: { name: "example", claim: "example" } },
  "elections.inspect": { path: { election: "example" } },
  "elections.observe": { path: { election: "example" } },
  "elections.campaign": { path: { election: "example" }, body: { candidate: "ada", timeToLiveMs, claim: "example" } },
  "elections.keepAlive": { path: { election: "example", claim: "example" } },
  "tables.state": { path: { service: "KeyValue" } },
  "tables.version": { path: { service: "KeyValue" } },
  "tables.describe": { path: ofTable },
  "tables.list": { path: ofTable },
  "tables.get": { path: ofTable },
  "tables.put": { path: ofTable, body: { row } },
  "tables.delete": { path: ofTable },
  "tables.write": { path: ofTable, body: batch },
  "tables.check": { path: ofTable, body: batch },
  "members.change": { body: { _tag: "Remove", node: "no-such-node" } },
  "elections.resign": { path: { election: "example", claim: "example" } },
}

interface Described {
  readonly [key: string]: unknown
}

/** The page fills in the example with this name. */
const only = (value: unknown) => ({ default: { value } })

/** Effect describes a number in a query as its text, with a pattern. All of this API's are natural numbers. */
const typed = (parameter: Described): Described =>
  parameter["in"] === "query" && "pattern" in Object(parameter["schema"])
    ? { ...parameter, schema: { type: "integer", format: "int64", minimum: 0 } }
    : parameter

/** Adds the example to an operation's description. */
const withExample = (operation: Described): Described => {
  const { body, path = {} } = examples[String(operation["operationId"])] ?? {}
  const parameters = Array.isArray(operation["parameters"]) ? operation["parameters"] : []
  return {
    ...operation,
    parameters: parameters.map((one) =>
      one.required === true && Object.hasOwn(path, one.name) ? { ...one, examples: only(path[one.name]) } : one
    ),
    ...body === undefined ? {} : { requestBody: bodyWith(Object(operation["requestBody"]), body) },
  }
}

const bodyWith = (requestBody: Described, example: object): Described => ({
  ...requestBody,
  content: Record.map(Object(requestBody["content"]), (media: object) => ({ ...media, examples: only(example) })),
})

/**
 * Creates the key, lease or claim that an example needs, for one minute, and returns the request. It changes no
 * existing data, and leaves all other requests alone.
 *
 * The browser runs this function from its source text, so it cannot use anything else in this file.
 */
export const prepare = async (request: Request): Promise<Request> => {
  const timeToLiveMs = 60_000
  // A proxy may serve the API below a path.
  const [, base = "", pathname = ""] = /^(.*)(\/v1\/.*)$/.exec(new URL(request.url).pathname) ?? []
  const authorization = request.headers.get("authorization") ?? ""
  const post = (path: string, body: object) => {
    const headers = { "content-type": "application/json", authorization }
    return fetch(base + path, { method: "POST", headers, body: JSON.stringify(body) })
  }
  const memberOf = async (message: Request | Response, name: string): Promise<unknown> => {
    const value: unknown = await message.json()
    return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined
  }
  const grant = async () => memberOf(await post("/v1/leases", { timeToLiveMs }), "lease")
  const [, claims] = /^(.*\/example\/(?:claims|candidates))\/example/.exec(pathname) ?? []
  try {
    if (claims !== undefined) {
      const who = pathname.startsWith("/v1/locks/") ? { owner: "ada" } : { candidate: "ada" }
      await post(claims, { claim: "example", timeToLiveMs, ...who })
    } else if (pathname.startsWith("/v1/leases/example")) {
      const url = request.url.replace("/leases/example", `/leases/${await grant()}`)
      return new Request(url, request)
    } else if (
      (request.method === "GET" && pathname === "/v1/kv/example") ||
      (pathname === "/v1/kv/cas" && await memberOf(request.clone(), "key") === "example")
    ) {
      await post("/v1/kv/cas", { key: "example", value: "hello", lease: await grant(), expected: { exists: false } })
    }
  } catch {
    // The answer to the request itself says what is wrong.
  }
  return request
}

// ---------------------------------------------------------------------------------------------------------------------
// Nearly all refusals come from the node's port, depending on its settings, so every operation may give them.

const token = { type: "http", scheme: "bearer", description: "The nodes' token, if they have one" }

/** The list means that either one is enough. */
const tokenOrNone = [{ token: [] }, {}]

const Problem = {
  type: "object",
  properties: {
    type: { type: "string", enum: [ProblemDetails.blankType] },
    title: { type: "string" },
    status: { type: "integer" },
    detail: { type: "string" },
    code: { type: "string", description: "The kind of problem, as in NotFound" },
  },
  required: ["type", "title", "status", "detail", "code"],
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
const ofServices = {
  400: "The request is invalid",
  404: "The node has no such service, type of actor or procedure, or the key does not fit the path",
  500: "The handler or its middleware died",
}

/** A refusal. A service may have errors with the same status. */
const refusal = (description: string, schema: Described, own: Described | undefined): Described => {
  const ownSchema = Object(own?.["content"])[ProblemDetails.contentType]?.schema
  return {
    description: own === undefined ? description : `${own["description"]} | ${description}`,
    content: {
      [ProblemDetails.contentType]: { schema: own === undefined ? schema : { anyOf: [ownSchema, schema] } },
    },
  }
}

const retryAfter = { description: "Seconds to wait before the next try", schema: { type: "integer", minimum: 0 } }

const withRetryAfter = (response: Described): Described => ({ ...response, headers: { "Retry-After": retryAfter } })

const withRefusals = (path: string, operation: Described, schema: Described): Described => {
  const responses = Object(operation["responses"])
  const all: Readonly<Record<string, string>> = {
    ...ofAll,
    ..."requestBody" in operation ? ofBodies : {},
    ...path.startsWith(root) || path.startsWith(actorsRoot) ? ofServices : {},
  }
  const refusals = Record.map(all, (description, status) => refusal(description, schema, responses[status]))
  // Only a request that takes the header can reuse a key.
  const takesKey = JSON.stringify(responses[422] ?? null).includes("/KeyReusedProblem")
  const parameters = [...Object(operation["parameters"]).map(typed), ...takesKey ? [Idempotency.parameter] : []]
  const security = Object(operation["security"]).length > 0 ? operation["security"] : tokenOrNone
  const noRoom = noRoomStatus in responses && { [noRoomStatus]: withRetryAfter(responses[noRoomStatus]) }
  return { ...operation, parameters, security, responses: { ...responses, ...noRoom, ...refusals } }
}

/** Adds the token, these responses and the examples to the API's description. */
export const completeDescription = ({ components, paths, ...spec }: Described): Described => {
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
