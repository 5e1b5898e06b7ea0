/**
 * Adds the responses to the API's description that come before any endpoint. Nearly all come from the node's port,
 * depending on its settings, so every operation may give them.
 *
 * @module
 */
import { Record } from "effect"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { withExample } from "./examples.ts"
import * as Idempotency from "./idempotency.ts"
import { root } from "./procedures/Offer.ts"

interface Described {
  readonly [key: string]: unknown
}

const token = { type: "http", scheme: "bearer", description: "The nodes' token, if they have one" }

/** The list means that either one is enough. */
const security = [{ token: [] }, {}]

const Problem = {
  type: "object",
  properties: {
    type: { type: "string", enum: [ProblemDetails.blankType] },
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
  const ownSchema = Object(own?.["content"])[ProblemDetails.contentType]?.schema
  return {
    description: own === undefined ? description : `${own["description"]} | ${description}`,
    content: { [ProblemDetails.contentType]: { schema: own === undefined ? schema : { anyOf: [ownSchema, schema] } } },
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
export const describe = ({ components, paths, ...spec }: Described): Described => {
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
