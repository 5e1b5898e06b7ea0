/**
 * The founders of a node's cluster. Once the node has run with them, its disk decides who they are, not the settings.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import * as Membership from "../../model/Membership.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import type { View } from "../../model/View.ts"
import type { Stored } from "../../protocols/reconfiguration/diskLayer.ts"
import type { SqliteDiskService } from "../../storage/sqlite/mod.ts"
import { type Protocols, settingsFor } from "../protocols.ts"
import { InvalidSetting } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"

/** Only a new view changes the protocol. */
const checkProtocol = (
  { directory, protocol }: Settings,
  { ballot, protocol: found = protocol }: Stored,
  known: Protocols,
) =>
  found === protocol ? Effect.void : new InvalidSetting({
    setting: "protocol",
    problem:
      `the disk in "${directory}" belongs to a cluster that runs ${found}, and this node was to run ${protocol}: ` +
      `start it ${settingsFor(known, found, protocol)}. ` +
      `To change the protocol, run "synod protocol ${protocol}" while the cluster serves` +
      (ballot.round > 0
        ? ""
        : ". This node has never voted: if its first start was wrong and the cluster has not begun, " +
          "delete that directory, and start it with --disk new"),
  })

const invalid = (problem: string) => new InvalidSetting({ setting: "members", problem })

const howTo = `to change the members of a cluster, follow ${Membership.manual}`

/** Checks the members that a disk is bound to against those of the settings, which have their addresses. */
const checkBound = (bound: ReadonlyArray<NodeId>, named: ReadonlyArray<NodeId>) => {
  const lacking = bound.filter((member) => !named.includes(member))
  const unknown = named.filter((member) => !bound.includes(member))
  const parts = [
    `this node belongs to a cluster of ${Membership.list(bound)}`,
    ...unknown.length > 0 ? [`"members" also names ${Membership.list(unknown)}, which it ignores`] : [],
    ...lacking.length > 0 ? [`"members" does not say where ${Membership.list(lacking)} is`] : [],
    howTo,
  ]
  const problem = parts.join("; ")
  if (bound.length - lacking.length < majority(bound.length).phase1) return Effect.fail(invalid(problem))
  return Effect.succeed(parts.length > 2 ? [problem] : [])
}

/** The disk of a version that recorded no members, and knew only Multi-Paxos. Its node knows one of them: the leader that it followed last. */
const checkLeader = (leader: NodeId, named: ReadonlyArray<NodeId>) =>
  named.includes(leader)
    ? Effect.void
    : invalid(`${leader} has led this node's cluster, but is not among ${Membership.list(named)}; ${howTo}`)

/** Members that this node has met may have begun a cluster with it, even if it has not heard of that. */
const checkMet = ({ others }: Membership.Membership, named: ReadonlyArray<NodeId>) => {
  const lacking = others.flatMap(({ node }) => named.includes(node) ? [] : [node])
  return lacking.length === 0 ? Effect.void : invalid(
    `this node has met ${
      Membership.list(lacking)
    } as a member of its cluster, so that name must stay. If the cluster has never ` +
      `served clients, empty the directories of all nodes and start them with --disk new; otherwise ${howTo}`,
  )
}

/** The record for a disk that has none yet. */
const fresh = Effect.fnUntraced(
  function* (founders: ReadonlyArray<NodeId>, disk: SqliteDiskService, newId: Effect.Effect<string>) {
    const number = (yield* disk.isReplaced) ? yield* Clock.currentTimeMillis : undefined
    return Membership.make(founders, yield* newId, number)
  },
)

/** Takes the founders from a view, and records them. */
export const fromView = Effect.fnUntraced(
  function* (view: View, disk: SqliteDiskService, { ballot }: Stored, newId: Effect.Effect<string>) {
    const recorded = (yield* disk.membership) ?? (yield* fresh(view.founders, disk, newId))
    if (ballot.round > 0 && !Membership.isSame(recorded.members, view.founders)) {
      const problem =
        "this node's disk belongs to another cluster than the nodes that it asked. To join them, start it on an empty directory"
      return yield* new InvalidSetting({ setting: "directory", problem })
    }
    const membership: Membership.Membership = { ...Membership.among(recorded, view.founders), lookedUp: view }
    yield* disk.keepMembership(membership)
    return { membership, warnings: [] }
  },
)

/** Decides who the members of view 1 are, and records it. Returns warnings about settings that the node ignores. */
export const fromSettings = Effect.fnUntraced(
  function* (
    settings: Settings,
    disk: SqliteDiskService,
    stored: Stored,
    newId: Effect.Effect<string>,
    known: Protocols,
  ) {
    const named = settings.members.map(({ id }) => id)
    const hasVoted = stored.ballot.round > 0
    yield* checkProtocol(settings, stored, known)
    const recorded = yield* disk.membership
    if (recorded === undefined) {
      if (hasVoted) yield* checkLeader(stored.ballot.node, named)
      const membership = yield* fresh(named, disk, newId)
      yield* disk.keepMembership(membership)
      return { membership, warnings: [] }
    }
    const hasRun = Membership.pastOf(recorded, hasVoted, false) === "run"
    // A node that has run alone, or with others, cannot run with anybody else.
    if (hasRun && (recorded.members.length === 1 || recorded.others.length > 0)) {
      return { membership: recorded, warnings: yield* checkBound(recorded.members, named) }
    }
    yield* checkMet(recorded, named)
    const membership = Membership.among(recorded, named)
    if (!Membership.isSame(recorded.members, named)) yield* disk.keepMembership(membership)
    return { membership, warnings: [] }
  },
)
