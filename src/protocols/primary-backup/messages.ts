/**
 * The messages about views. Entries, heartbeats and snapshots travel in the messages of every ordered log; the ballot
 * in those is the number of a view with its primary.
 *
 * @module
 */
import { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import * as Message from "../../role/Message.ts"
import { ServerId, View, Viewstamp } from "./View.ts"

/** The address at which a server reaches the view service. */
export const viewService: Address.Address = Address.make(NodeId.make("view-service"), "ViewService")

/** A server is alive. */
export interface Ping {
  readonly _tag: "Ping"
  readonly server: ServerId
  /** The number of the latest view that it has heard of. */
  readonly view: number
  readonly viewstamp: Viewstamp
  /** Whether it serves as primary. A primary that restarts or steps down never serves in that view again. */
  readonly serves: boolean
  /** Set by a primary that hands over, and may be about to stop. The next view does without it. */
  readonly leaves?: boolean
}
export const Ping: Message.Message<Ping> = Message.make("Ping", {
  server: ServerId,
  view: Schema.Natural,
  viewstamp: Viewstamp,
  serves: Schema.Boolean,
  leaves: Schema.optionalKey(Schema.Boolean),
})

/** A ping for the view service, with the number of the group and its `Policy`. `NewView` answers it. */
export interface GroupPing {
  readonly _tag: "GroupPing"
  readonly groupNumber: number
  readonly ping: Ping
  readonly backups: number
  readonly missedPings: number
}
export const GroupPing: Message.Message<GroupPing> = Message.make("GroupPing", {
  groupNumber: Schema.Natural,
  ping: Ping.schema,
  backups: Schema.Natural,
  missedPings: Schema.Natural,
})

/** This view is decided. It answers a ping from an earlier view. */
export interface NewView {
  readonly _tag: "NewView"
  readonly view: View
}
export const NewView: Message.Message<NewView> = Message.make("NewView", { view: View })

/** The primary has begun its view, with a log that ended at `start`. */
export interface StartView {
  readonly _tag: "StartView"
  readonly view: View
  readonly start: Slot
}
export const StartView: Message.Message<StartView> = Message.make("StartView", { view: View, start: Slot })

/** The sender refuses what a primary has forwarded. It is in another view, or has missed `StartView`. */
export interface WrongView {
  readonly _tag: "WrongView"
  /** The view of the sender. */
  readonly view: View
}
export const WrongView: Message.Message<WrongView> = Message.make("WrongView", { view: View })
