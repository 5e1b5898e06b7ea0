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
export const Ping = Message.make("Ping", {
  server: ServerId,
  /** The number of the latest view that it has heard of. */
  view: Schema.Natural,
  viewstamp: Viewstamp,
  /** Whether the server serves as primary. A primary that restarts or steps down never serves in that view again. */
  serves: Schema.Boolean,
  /** Set by a primary that hands over, and by a backup that stops. The next view does without it. */
  leaves: Schema.optionalKey(Schema.Boolean),
})
export type Ping = typeof Ping.Type

/** A ping for the view service, with the number of the group and its `Policy`. `NewView` answers it. */
export const GroupPing = Message.make("GroupPing", {
  groupNumber: Schema.Natural,
  ping: Ping.schema,
  backups: Schema.Natural,
  missedPings: Schema.Natural,
})
export type GroupPing = typeof GroupPing.Type

/** This view is decided. It answers a ping from an earlier view. */
export const NewView = Message.make("NewView", { view: View })
export type NewView = typeof NewView.Type

/** The primary has begun its view, with a log that ended at `start`. */
export const StartView = Message.make("StartView", { view: View, start: Slot })
export type StartView = typeof StartView.Type

/** The sender refuses what a primary has forwarded. It is in another view, or has missed `StartView`. */
export const WrongView = Message.make("WrongView", {
  /** The view of the sender. */
  view: View,
})
export type WrongView = typeof WrongView.Type
