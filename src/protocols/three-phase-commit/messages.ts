/**
 * The messages that three-phase commit adds to those of every commit protocol.
 *
 * @module
 */
import * as Message from "../../role/Message.ts"

/** A coordinator moves a site to the buffer state, "prepared to commit": all sites have voted yes. */
export const PreCommit = Message.make("PreCommit", {})
export type PreCommit = typeof PreCommit.Type

/** A backup coordinator moves a site out of the buffer state, before it aborts. */
export const PreAbort = Message.make("PreAbort", {})
export type PreAbort = typeof PreAbort.Type

/** A site that has waited too long asks who is still there. */
export const Poll = Message.make("Poll", {})
export type Poll = typeof Poll.Type

/** Answers a poll: the site is in doubt, and has not crashed since it voted. */
export const Operational = Message.make("Operational", {})
export type Operational = typeof Operational.Type

/** Answers a poll: the site is in doubt, and has crashed since it voted. */
export const Recovered = Message.make("Recovered", {})
export type Recovered = typeof Recovered.Type
