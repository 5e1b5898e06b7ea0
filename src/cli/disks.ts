/**
 * Decides how `synod start` opens the disks of its nodes.
 *
 * @module
 */
import { Result, Schema } from "effect"
import { NodeId } from "../model/NodeId.ts"
import { bearsLies, mostLiars } from "../protocols/Claims.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import type { Settings } from "../serve/settings/settings.ts"

/** More disks are missing than the cluster can recover. */
export class DisksLost extends Schema.TaggedError<DisksLost>()("DisksLost", {
  directory: Schema.String,
  nodes: Schema.Array(NodeId),
  most: Schema.Int,
  hasBackups: Schema.Boolean,
}) {
  override get message(): string {
    const limit = this.most === 0 ? "the protocol can replace none" : `only ${this.most} at a time can be replaced`
    const restore = this.hasBackups ? " restore a backup (docs/backup.md)," : ""
    return `the disks of ${this.nodes.join(", ")} are not in "${this.directory}", and ${limit}` +
      `: put them back,${restore} or remove the directory to start with an empty cluster`
  }
}

/**
 * Decides for each node whether its disk is new, existing or replaced. A node that lost its disk has forgotten what it
 * promised, and must not start as a new one. So disks are new only if all of them are missing.
 *
 * Until `isBegun` says that all disks have been made, no node has promised anything. So a node without a disk still counts
 * as new then.
 */
export const disksOf = (
  directory: string,
  isThere: ReadonlyMap<NodeId, boolean>,
  isBegun: boolean,
  protocol: Pick<LogProtocol, "disksThatMayBeLost"> & Partial<Pick<LogProtocol, "bears">>,
): Result.Result<ReadonlyMap<NodeId, Settings["disk"]>, DisksLost> => {
  const gone = [...isThere.keys()].filter((node) => isThere.get(node) === false)
  const areNew = !isBegun || gone.length === isThere.size
  const mayLie = bearsLies(protocol)
  // A node that has forgotten its votes does no worse than a liar.
  const most = Math.max(protocol.disksThatMayBeLost(isThere.size), mayLie ? mostLiars(isThere.size) : 0)
  if (!areNew && gone.length > most) {
    return Result.fail(new DisksLost({ directory, nodes: gone, most, hasBackups: !mayLie }))
  }
  const absent = areNew ? "new" : "replaced"
  return Result.succeed(new Map(Array.from(isThere, ([node, isThere]) => [node, isThere ? "existing" : absent])))
}
