/**
 * Topics. A service names the topics of each change, and a watch asks for some topics.
 *
 * @module
 */
import { Schema } from "effect"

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
export const isWithin = ({ from = "", prefix = "", to }: TopicRange, topic: string): boolean =>
  topic >= from && topic.startsWith(prefix) && (to === undefined || topic < to)

/** Whether these include a topic. */
export const include = (topics: Topics, topic: string): boolean =>
  typeof topics === "string" ? topic === topics : isWithin(topics, topic)

/** The topics of a change. If they are unknown (`undefined`), the change concerns every watch. */
export type About = ReadonlyArray<string> | undefined

/** Whether a change concerns a watch of these topics. */
export const concern = (topics: Topics, about: About): boolean =>
  about === undefined || about.some((topic) => include(topics, topic))
