/**
 * The HTTP API of all services.
 *
 * @module
 */
import * as HttpApi from "effect/http-api/HttpApi"
import { ProblemDetails } from "effect/http-api/HttpApiMiddleware"
import * as OpenApi from "effect/http-api/OpenApi"
import { ElectionsGroup, LocksGroup } from "./claims.ts"
import { Exact } from "./Exact.ts"
import { KeyValueGroup } from "./keyvalue.ts"
import { MembersGroup } from "./members.ts"
import { describe } from "./refusals.ts"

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
