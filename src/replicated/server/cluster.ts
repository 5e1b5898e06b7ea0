/**
 * The header `Synod-Cluster`. It lets clients of the HTTP API keep to one cluster, whoever answers at an address.
 *
 * @module
 */
import type { IncomingMessage } from "node:http"
import * as Identity from "../../model/Identity.ts"
import { printable } from "../../network/websocket/printable.ts"
import type { Verdict } from "./Verdict.ts"
import type { HeaderFields } from "../wire/http.ts"

/** The name of the header. */
export const clusterHeader = "synod-cluster"

/** The headers of every answer: the id of the node's cluster, once it has one. */
export const headersOf = (own: Identity.Identity | undefined): HeaderFields =>
  own === undefined || own.id === null ? {} : { [clusterHeader]: own.id }

/** Refuses a request that names a cluster, unless the node knows that to be its own. */
export const onCluster = ({ headers }: IncomingMessage, own: Identity.Identity | undefined): Verdict | undefined => {
  const wanted = headers[clusterHeader]
  if (wanted === undefined || wanted === own?.id) return undefined
  if (own === undefined || own.id === null) {
    return { why: "Name", status: 503, problem: "this node does not know the id of its cluster yet: ask another node" }
  }
  const problem = `this node belongs to ${Identity.describe(own)}, not to "${printable(`${wanted}`)}" of the header ` +
    "Synod-Cluster: check the address. After a restore, send the new id"
  return { why: "Name", status: 421, problem }
}
