/**
 * Keeps a node's calls to other nodes within its cluster.
 *
 * @module
 */
import * as Identity from "../../model/Identity.ts"
import { vetted } from "../../replicated/client/vetted.ts"
import type { Reach } from "./lookUp.ts"

/** Reaches only nodes with the same id. A node that does not know its id yet cannot tell, so it uses none that has one. */
export const withinCluster = (reach: Reach, identity: () => Identity.Identity): Reach => (address) =>
  vetted(reach(address), (theirs, verdict) => {
    const own = identity()
    const isUnknown = own.id === null && theirs !== undefined && theirs.id !== null
    verdict(
      Identity.mismatch(own, theirs) ?? (isUnknown ? "this node does not know the id of its cluster yet" : undefined),
    )
  })
