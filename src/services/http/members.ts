/**
 * The endpoints for the members and the protocol of the cluster.
 *
 * @module
 */
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as OpenApi from "effect/http-api/OpenApi"
import { Change, Progress, Roster } from "../../model/Reconfiguration.ts"
import { changeRefused, ofChanges, ofCluster } from "./problems.ts"

export const MembersGroup = HttpApiGroup.make("members").add(
  HttpApiEndpoint.get("list", "/v1/members", { success: Roster, error: ofCluster }).annotateMerge(OpenApi.annotations({
    summary: "List the members",
    description: "Returns the current view of the cluster, and the state of each node: in sync, catching up or away.",
  })),
  HttpApiEndpoint.post("change", "/v1/members/changes", {
    payload: Change,
    success: Progress,
    error: [changeRefused, ...ofChanges],
  }).annotateMerge(OpenApi.annotations({
    summary: "Change the members or the protocol",
    description: "Takes the next step towards a change. Repeat the request until `isDone` is true, also after a 503: " +
      "the change may then still take effect. An address is `HOST:PEER-PORT:CLIENT-PORT`. If the nodes have an `operatorToken`, show that one.",
  })),
).annotateMerge(OpenApi.annotations({ title: "Members" }))
