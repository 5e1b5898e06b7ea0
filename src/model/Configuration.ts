/**
 * The members of a group of nodes, and their quorums.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import type { NodeId } from "./NodeId.ts"
import * as Quorum from "./Quorum.ts"

/** The members of a group, and how many of them make a quorum. */
export interface Configuration {
  /** At least one node, each listed once, in the order given. */
  readonly members: ReadonlyArray<NodeId>
  readonly quorums: Quorum.Quorums
}

/** These members cannot work as a group, or a smaller group would work better. */
export class InvalidConfiguration extends Schema.TaggedError<InvalidConfiguration>()("InvalidConfiguration", {
  members: Schema.Array(Schema.String),
  problem: Schema.String,
}) {
  override get message(): string {
    return `members [${this.members.join(", ")}]: ${this.problem}`
  }
}

/**
 * Checks and returns a configuration. With majority quorums (the default), the number of members must be odd. An even
 * group tolerates no more failures than one with a member less, yet needs one more answer. If you pass quorums that
 * intersect, any number of members will do.
 */
export const make: (
  members: ReadonlyArray<NodeId>,
  quorums?: Quorum.Quorums,
) => Effect.Effect<Configuration, InvalidConfiguration | Quorum.InvalidQuorums> = Effect.fnUntraced(function* (
  members,
  quorums,
) {
  const refuse = (problem: string) => new InvalidConfiguration({ members, problem })
  if (members.length === 0) return yield* refuse("the list is empty; name at least one node")
  if (new Set(members).size !== members.length) return yield* refuse("a node is listed twice; list each node once")
  if (quorums !== undefined) {
    return { members, quorums: yield* Quorum.flexible(members.length, quorums) }
  }
  if (members.length % 2 === 0) {
    return yield* refuse(
      `${members.length} members tolerate no more failures than ${
        members.length - 1
      }; add or drop one, or pass quorums`,
    )
  }
  return { members, quorums: Quorum.majority(members.length) }
})
