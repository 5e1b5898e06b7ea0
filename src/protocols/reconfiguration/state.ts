/**
 * The state of a node across views. All protocols keep their log and their snapshot in the same fields, so the replica
 * of a new view takes them over without a copy.
 *
 * @module
 */
import { Schema } from "effect"
import { Address } from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import { NodeId } from "../../model/NodeId.ts"
import { View } from "../../model/View.ts"
import * as Message from "../../role/Message.ts"
import type { Fields } from "../../role/Role.ts"
import type { AnyProgram } from "../../role/Step.ts"
import type { Replaceable } from "../log/Engine.ts"
import { Entry } from "../log/Entry.ts"
import type { InView } from "./messages.ts"

/** The node runs no replica: it is a learner, the view does not list it, it still copies, or its disk is empty. */
export const Standby = Message.make("Standby", {
  /** The other founders that this one has not met yet. */
  unmet: Schema.optionalKey(Schema.Array(NodeId)),
})
export type Standby = typeof Standby.Type

/** Decided slots on their way from another node. */
export interface Copy {
  /** The node that was asked; `null` once it has fallen silent. */
  readonly source: NodeId | null
  /** The slots that are not installed yet. They follow the complete incoming snapshot, or else the decided slots. */
  readonly log: Log.Log<Entry>
  /** The wait for an answer, in shortest election timeouts. Each timeout doubles it, and each answer shortens it. */
  readonly backoff: number
  /** Whether an answer has come twice. Then answers are slow rather than lost, and the wait stays long. */
  readonly isSlow: boolean
}

/** The fields that a node keeps beside those of its replica. */
export interface Own {
  /** The protocol of view 1; empty before the first start. Durable. */
  readonly firstProtocol: string
  /** The protocols of views that the node has left, apart from the common ones. Their fields stay on the disk. Durable. */
  readonly pastProtocols: ReadonlyArray<string>
  /** The node's view; `null` in view 1, whose members come from the settings. Durable. */
  readonly current: View | null
  /** Tells this disk from all others that the node has had. Durable. */
  readonly disk: number
  readonly copy: Copy | null
  /** The latest messages of views that the node has not reached yet. */
  readonly early: ReadonlyArray<{ readonly from: Address; readonly message: InView }>
}

/** The state of a node. It also holds the fields of every protocol, which only their replicas read. */
export interface State extends Replaceable, Own {}

/** An action of a node. It passes on the messages of any protocol. */
export type Action<A = State> = AnyProgram<A>

/** The own fields of a new node. */
export const initial: Own = { firstProtocol: "", pastProtocols: [], current: null, disk: 0, copy: null, early: [] }

/** The fields that views need on disk before a message leaves. A protocol without rules for a lost disk may not store `whole`. */
export const durable: ReadonlyArray<keyof State> = ["firstProtocol", "pastProtocols", "current", "disk", "whole"]

/** The Schema of each own field, given that of the replicas' messages. */
export const fieldsOf = (message: Schema.Codec<InView, unknown>): Fields => ({
  firstProtocol: Schema.String,
  pastProtocols: Schema.Array(Schema.String),
  current: Schema.NullOr(View),
  disk: Schema.Natural,
  copy: Schema.NullOr(Schema.Struct({
    source: Schema.NullOr(NodeId),
    log: Log.schema(Entry),
    backoff: Schema.Finite,
    isSlow: Schema.Boolean,
  })),
  early: Schema.Array(Schema.Struct({ from: Address, message })),
})
