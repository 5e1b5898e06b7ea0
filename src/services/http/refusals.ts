/**
 * Adds the responses to the API's description that come before any endpoint. Nearly all come from the node's port,
 * depending on its settings, so every operation may give them.
 *
 * @module
 */
import { Record } from "effect"
import * as ProblemDetails from "effect/http/ProblemDetails"
import { withExample } from "./examples.ts"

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

const refusal = (description: string): Described => ({
  description,
  content: { [ProblemDetails.contentType]: { schema: { $ref: "#/components/schemas/Problem" } } },
})

const ofAll = {
  401: refusal("The nodes have a token, and the request does not contain it"),
  403: refusal("The request needs the operator's token, or comes from a web page whose origin is not allowed"),
  421: refusal(
    "The header Synod-Cluster names another cluster. Or the node has neither a token nor TLS, and the request names another host",
  ),
}

const ofBodies = {
  413: refusal("The body is too long"),
  415: refusal("The body is not declared as JSON, is compressed, or is not in UTF-8"),
}

const withRefusals = (operation: Described): Described => ({
  ...operation,
  security,
  responses: { ...Object(operation["responses"]), ...ofAll, ..."requestBody" in operation ? ofBodies : {} },
})

/** Adds the token and these responses to the API's description. */
export const describe = ({ components, paths, ...spec }: Described): Described => ({
  ...spec,
  components: {
    ...Object(components),
    schemas: { ...Object(components).schemas, Problem },
    securitySchemes: { token },
  },
  paths: Record.map(
    Object(paths),
    (methods: object) => Record.map(Object(methods), (operation: Described) => withExample(withRefusals(operation))),
  ),
})
