/**
 * The changes that an operator can ask of a cluster, and the cluster's answers.
 *
 * @module
 */
import { Schema } from "effect"
import { counted } from "../internal/counted.ts"
import { NodeId } from "./NodeId.ts"
import { majority } from "./Quorum.ts"
import { Contact, find, namesOf, View } from "./View.ts"

const Placement = Schema.Struct({
  ...Contact.fields,
  /** Set this once a `Progress` has said so. The change is then refused if a later one has taken its first step back. */
  isBegun: Schema.optionalKey(Schema.Boolean),
})
/** Where a change is to put a node. Such a change takes several steps. */
export type Placement = typeof Placement.Type

/** A change of the members or of the protocol. It names a goal, so it does no harm to ask for it twice. */
export const Change = Schema.Union([
  Schema.TaggedStruct("Add", Placement.fields),
  Schema.TaggedStruct("Remove", { node: NodeId }),
  Schema.TaggedStruct("Replace", { old: NodeId, ...Placement.fields }),
  Schema.TaggedStruct("Move", Placement.fields),
  Schema.TaggedStruct("Protocol", { protocol: Schema.String }),
])
export type Change = typeof Change.Type

/** How far a change has come. */
export const Progress = Schema.Struct({
  /** Whether the goal is reached, and a majority of the view has confirmed that it serves. */
  isDone: Schema.Boolean,
  /** The number of the current view. */
  view: Schema.Natural,
  /** The result, or the thing that the change waits for, in words. */
  note: Schema.String,
  /** True if the view holds the first step of the change, and more are to come. */
  isBegun: Schema.optionalKey(Schema.Boolean),
})
export type Progress = typeof Progress.Type

const Health = Schema.Struct({
  node: NodeId,
  address: Schema.String,
  /** A node that is not upgraded cannot report, but may be well. */
  state: Schema.Literals(["in sync", "catching up", "away", "not upgraded"]),
  /** False for a learner, for a member that recovers from a lost disk, and for a node that is away. */
  votes: Schema.Boolean,
  /** How many slots the node lacks; `null` if it is away. */
  lag: Schema.NullOr(Schema.Natural),
  /** Why the node is away, if it was refused or has refused the node that answers. */
  problem: Schema.optionalKey(Schema.String),
})
/** The health of a member or a learner. */
export type Health = typeof Health.Type

/** The current view, and the health of its nodes as one of them sees it. */
export const Roster = Schema.Struct({
  view: View,
  leader: Schema.NullOr(NodeId),
  /** The node that answers. Earlier versions do not say. */
  seenBy: Schema.optionalKey(NodeId),
  nodes: Schema.Array(Health),
  /** How many members may fail, and whether the leader may be one of them. Absent if the protocol serves with any majority. */
  tolerance: Schema.optionalKey(Schema.Struct({ failures: Schema.Natural, failOver: Schema.Boolean })),
})
export type Roster = typeof Roster.Type

/** The `problem` of an error contains this if a change has found no majority. */
export const noMajority = "no majority"

/** The members that a cluster needs in order to serve, as the word after "a" or "no". */
export const quorumOf = ({ tolerance }: Pick<Roster, "tolerance">): string =>
  tolerance === undefined ? "majority" : "quorum"

/**
 * Whether the `problem` of an error says that a change has found too few members.
 *
 * @deprecated Use the `shortage` of `Unavailable`.
 */
export const lacksQuorum = (problem: string): boolean => problem.includes(noMajority) || problem.includes("no quorum")

/**
 * Whether the `problem` of an error says that all members run, but some have no vote.
 *
 * @deprecated Use the `shortage` of `Unavailable`.
 */
export const lacksOnlyVotes = (problem: string): boolean =>
  problem.includes("has no vote yet") && !problem.includes("does not reach")

/** What a cluster without a quorum lacks: "members" if some are away, and "votes" if all run, but some have no vote. */
export const Shortage = Schema.Literals(["members", "votes"])
export type Shortage = typeof Shortage.Type

/** The shortage of a roster that has no quorum. */
export const shortageOf = ({ nodes, view: { members } }: Roster): Shortage =>
  nodes.some(({ node, state }) => state === "away" && find(members, node) !== undefined) ? "members" : "votes"

/** Why the node that answers finds too few members that vote; `undefined` if it finds enough, or may. */
export const missingMajority = (roster: Roster): string | undefined => {
  const { leader, nodes, seenBy, tolerance, view: { members, protocol } } = roster
  const health = nodes.filter(({ node }) => find(members, node) !== undefined)
  const lacking = health.filter(({ state, votes }) => !votes && state !== "not upgraded")
  const needed = tolerance === undefined ? majority(members.length).phase2 : members.length - tolerance.failures
  const areEnough = members.length - lacking.length >= needed
  // A protocol may do better than it claims.
  const mayServe = tolerance === undefined
    ? areEnough
    : leader !== null || (tolerance.failOver ? areEnough : lacking.length === 0)
  if (mayServe) return undefined
  const away = namesOf(lacking.filter(({ state }) => state === "away"))
  return [
    areEnough
      ? `${protocol} needs its leader`
      : `the cluster ${tolerance === undefined ? "needs" : "may need"} the votes of ${needed} of its ${
        counted(members.length, "member")
      }`,
    ...away.length === 0 ? [] : [`${seenBy ?? "the node that answers"} does not reach ${away.join(", ")}`],
    ...lacking.flatMap(({ node, state }) => state === "away" ? [] : [`${node} has no vote yet`]),
  ].join(", and ")
}

/** A change is impossible, or would cost the cluster its majority or its data. `problem` says what to do first. */
export class ChangeRefused extends Schema.TaggedError<ChangeRefused>()("ChangeRefused", {
  problem: Schema.String,
  /** "NoProtocol" if some node lacks the protocol that was asked for. A later version may have further codes. */
  code: Schema.optionalKey(Schema.String),
}) {
  override get message(): string {
    return `the change is refused: ${this.problem}`
  }
}
