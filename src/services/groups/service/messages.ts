/**
 * What processes send to the service, and the changes that they receive from it.
 *
 * @module
 */
import { Schema } from "effect"
import { mostLength, mostLetters } from "../limits.ts"

/** A member, as the others see it. */
export const Peer = Schema.Struct({
  id: Schema.Natural,
  name: Schema.String,
  answers: Schema.Boolean,
  coordinates: Schema.Boolean,
  hasState: Schema.Boolean,
})

/**
 * What one member tells others. The service does not look inside. The sender numbers its messages, questions and jobs. An
 * answer, a failure or a cancellation has the number of its question. A piece of a state, and the handover that
 * follows the last piece, have the id of the newcomer.
 */
export const Letter = Schema.Struct({
  kind: Schema.Literals(["message", "question", "job", "answer", "failure", "cancel", "piece", "handover"]),
  number: Schema.Natural,
  text: Schema.String.check(Schema.isMaxLength(mostLength)),
})
export type Letter = typeof Letter.Type

/** The id of the only recipient, or `null` for the whole group. */
const To = Schema.NullOr(Schema.Natural)

/** Letters from the member in one seat. A process numbers its members by seats, because it learns their ids only later. */
export const Parcel = Schema.Struct({
  seat: Schema.Natural,
  to: To,
  letters: Schema.Array(Letter).check(Schema.isMaxLength(mostLetters)),
})
export type Parcel = typeof Parcel.Type

/** The addresses of the processes that receive a change, with spaces between them. Each is a topic. */
const audience = Schema.String

const inGroup = { audience, group: Schema.String }

/** Tells a newcomer the members before it. Its own `Joined` follows. */
const Welcomed = Schema.TaggedStruct("Welcomed", { ...inGroup, seat: Schema.Natural, elders: Schema.Array(Peer) })

/** A view is sent as a difference, so that its length does not grow with the group. */
const Joined = Schema.TaggedStruct("Joined", { ...inGroup, member: Peer })
const Left = Schema.TaggedStruct("Left", { ...inGroup, view: Schema.Natural, members: Schema.Array(Schema.Natural) })

const Sent = Schema.TaggedStruct("Sent", { ...inGroup, from: Schema.Natural, to: To, letters: Schema.Array(Letter) })

/** Tells a process that its lease has ended. */
const Expired = Schema.TaggedStruct("Expired", { audience })

export const Change = Schema.Union([Sent, Joined, Left, Welcomed, Expired])
export type Change = typeof Change.Type

/** The changes that a member receives. */
export type Notice = Exclude<Change, typeof Expired.Type>

/** The service does not know the lease of a process. */
export class ProcessExpired extends Schema.TaggedError<ProcessExpired>()("ProcessExpired", {}) {
  override get message(): string {
    return "the lease of this process has ended, and its members have left their groups: open a new one"
  }
}
