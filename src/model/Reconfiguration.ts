/**
 * The changes that an operator can ask of a cluster, and the cluster's answers.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "./NodeId.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import { type Contact, View } from "./View.ts"

/** A change of the members or of the protocol. It names a goal, so it does no harm to ask for it twice. */
export type Change =
  | { readonly _tag: "Add"; readonly node: NodeId; readonly address: string }
  | { readonly _tag: "Remove"; readonly node: NodeId }
  | { readonly _tag: "Replace"; readonly old: NodeId; readonly node: NodeId; readonly address: string }
  | { readonly _tag: "Move"; readonly node: NodeId; readonly address: string }
  | { readonly _tag: "Protocol"; readonly protocol: string }
export const Change: Schema.Codec<Change, unknown> = Schema.Union([
  Schema.TaggedStruct("Add", { node: NodeId, address: Schema.String }),
  Schema.TaggedStruct("Remove", { node: NodeId }),
  Schema.TaggedStruct("Replace", { old: NodeId, node: NodeId, address: Schema.String }),
  Schema.TaggedStruct("Move", { node: NodeId, address: Schema.String }),
  Schema.TaggedStruct("Protocol", { protocol: Schema.String }),
])

/** How far a change has come. */
export interface Progress {
  /** Whether the goal is reached, and a majority of the view has confirmed that it serves. */
  readonly isDone: boolean
  /** The number of the current view. */
  readonly view: number
  /** The result, or the thing that the change waits for, in words. */
  readonly note: string
}
export const Progress: Schema.Codec<Progress, unknown> = Schema.Struct({
  isDone: Schema.Boolean,
  view: Schema.Natural,
  note: Schema.String,
})

/** The health of a member or a learner. */
export interface Health extends Contact {
  /** A node that is not upgraded cannot report, but may be well. */
  readonly state: "in sync" | "catching up" | "away" | "not upgraded"
  /** False for a learner, for a member that recovers from a lost disk, and for a node that is away. */
  readonly votes: boolean
  /** How many slots the node lacks; `null` if it is away. */
  readonly lag: number | null
}

/** The current view, and the health of its nodes as one of them sees it. */
export interface Roster {
  readonly view: View
  readonly leader: NodeId | null
  readonly nodes: ReadonlyArray<Health>
}
export const Roster: Schema.Codec<Roster, unknown> = Schema.Struct({
  view: View,
  leader: Schema.NullOr(NodeId),
  nodes: Schema.Array(Schema.Struct({
    node: NodeId,
    address: Schema.String,
    state: Schema.Literals(["in sync", "catching up", "away", "not upgraded"]),
    votes: Schema.Boolean,
    lag: Schema.NullOr(Schema.Natural),
  })),
})

const ChangeRefusedBase: TaggedErrorClass<ChangeRefused, "ChangeRefused", { readonly problem: Schema.String }> = Schema
  .TaggedError<ChangeRefused>()("ChangeRefused", { problem: Schema.String })

/** A change is impossible, or would cost the cluster its majority or its data. `problem` says what to do first. */
export class ChangeRefused extends ChangeRefusedBase {
  override get message(): string {
    return `the change is refused: ${this.problem}`
  }
}
