/**
 * What watches and live queries share on both sides of a connection: topics, positions, and which response is the last.
 * A service names the topics of each change, and a watch asks for some topics.
 *
 * @module
 */
import { Schema } from "effect"
import * as Message from "../../role/Message.ts"

const TopicRange = Schema.Struct({
  prefix: Schema.optional(Schema.String),
  from: Schema.optional(Schema.String),
  to: Schema.optional(Schema.String),
})
/** The topics that begin with `prefix`, from `from` on, before `to`, in the order of their UTF-16 code units. */
export type TopicRange = typeof TopicRange.Type

/** The topics that a watch asks for: one, or a range. */
export const Topics = Schema.Union([
  Schema.String,
  TopicRange,
])
export type Topics = typeof Topics.Type

/** Whether a range holds a topic. */
const isWithin = ({ from = "", prefix = "", to }: TopicRange, topic: string): boolean =>
  topic >= from && topic.startsWith(prefix) && (to === undefined || topic < to)

/** Whether these include a topic. */
export const include = (topics: Topics, topic: string): boolean =>
  typeof topics === "string" ? topic === topics : isWithin(topics, topic)

/** The topics of a change. If they are unknown (`undefined`), the change concerns every watch. */
export type About = ReadonlyArray<string> | undefined

/** Whether a change concerns a watch of these topics. */
export const concern = (topics: Topics, about: About): boolean =>
  about === undefined || about.some((topic) => include(topics, topic))

/**
 * A watch has received all changes up to this index. The epoch is that of the last change, if known. A cluster whose
 * disks have gone back in time uses the index again, but with another epoch.
 */
export const Position = Schema.Struct({ index: Schema.Natural, epoch: Schema.optional(Schema.Natural) })
export type Position = typeof Position.Type

// ---------------------------------------------------------------------------------------------------------------------
// Live queries. `live.ts` has their protocol.

/** Ends a live query, so that its client asks again. */
export const Outdated = Message.make("Outdated", { id: Schema.Natural })
export type Outdated = typeof Outdated.Type

/** Whether a response is the answer to a live query, so that more may follow. */
export const isLive = (response: { readonly _tag: string; readonly isLive?: boolean | undefined }): boolean =>
  response.isLive === true

/** Whether no further response to its request follows. */
export const isLast = (response: Parameters<typeof isLive>[0]): boolean =>
  response._tag !== "Watching" && response._tag !== "Changed" && !isLive(response)
