/**
 * The messages and events of failure detectors.
 *
 * @module
 */
import * as Message from "../../role/Message.ts"

export { Suspecting } from "../DetectorRole.ts"

/** A heartbeat: the sender is up. Sent regularly (push), or as an answer (pull). */
export const Alive = Message.make("Alive", {})
export type Alive = typeof Alive.Type

/** A member asks another whether it is up. */
export const AreYouAlive = Message.make("AreYouAlive", {})
export type AreYouAlive = typeof AreYouAlive.Type
