/**
 * Keeps the answers of reads, and the changes of watches, within what every client can receive.
 *
 * @module
 */
import { memoize } from "effect/Function"
import { builtin } from "../../internal/builtin.ts"
import { encodeResponse, isFarTooLong, lengthOfText, type Text, textOfExit } from "./frames.ts"
import { maxAnswerBytes } from "./limits.ts"
import type { Part } from "./live.ts"
import { type Exit, Invalid, type Response } from "./messages.ts"

const { Buffer } = builtin("node:buffer")

/** In UTF-8. */
export const bytesOfText = (text: Text): number =>
  typeof text === "string" ? Buffer.byteLength(text) : text.reduce((sum, piece) => sum + Buffer.byteLength(piece), 0)

/** Many clients may get the same answer to a live query. */
const isHopeless = memoize((exit: Exit) => isFarTooLong(exit))

const lengthOf = ({ exit }: Part["answers"][number]): number =>
  exit === undefined ? 0 : isHopeless(exit) ? Infinity : lengthOfText(textOfExit(exit))

/** The ids of the queries with the longest answer in a part, and the rest of it. */
const withoutLongest = ({ answers, isComplete }: Part): readonly [ReadonlyArray<number>, Part] => {
  const longest = answers.reduce((most, answer) => lengthOf(answer) > lengthOf(most) ? answer : most)
  return [longest.queries, { answers: answers.filter((answer) => answer !== longest), isComplete }]
}

const isSureToExceed = (response: Response): boolean => {
  if (response._tag === "Changed") return isFarTooLong(response.changes)
  if (response._tag !== "Answered") return false
  const { exit, isLive, part } = response
  if (part !== undefined) return part.answers.some((answer) => lengthOf(answer) === Infinity)
  return isLive === true ? isHopeless(exit) : isFarTooLong(exit)
}

/** The JSON of a response; `undefined` if its frame would have more than `maxAnswerBytes`. */
export const encodeWithinLimit = (response: Response): Text | undefined => {
  if (isSureToExceed(response)) return undefined
  const text = encodeResponse(response)
  const room = maxAnswerBytes - "[]".length
  // A UTF-16 unit takes at most three bytes in UTF-8.
  return 3 * lengthOfText(text) <= room || bytesOfText(text) <= room ? text : undefined
}

const tooLarge = (id: number, problem: string): Invalid => Invalid({ id, problem, code: "TooLarge" })

/** Refuses a read, or ends a live query. */
export const answerTooLarge = (id: number): Invalid =>
  tooLarge(
    id,
    `its answer has more than ${maxAnswerBytes} bytes of JSON, the most that a node sends: return less, or read it in pages`,
  )

/** Ends a watch. */
export const changesTooLarge = (id: number, limit: string = `${maxAnswerBytes} bytes`): Invalid =>
  tooLarge(
    id,
    `the changes of one call have more than ${limit} of JSON, the most that a node sends: publish less in one call. ` +
      "To go on, read the state, and watch from there",
  )

/** What a node sends of a response. */
export interface Fitted {
  /** The last responses of the requests whose answers are too long. */
  readonly refusals: ReadonlyArray<Invalid>
  /** What is left of the response, and its JSON. */
  readonly rest?: readonly [response: Response, text: Text]
}

/** Holds a response to the limit. Of a part, it ends the queries with the longest answers. */
export const fitted = (response: Response): Fitted => {
  const text = encodeWithinLimit(response)
  if (text !== undefined) return { refusals: [], rest: [response, text] }
  if (response._tag !== "Answered") return { refusals: [changesTooLarge(response.id)] }
  if (response.part === undefined) return { refusals: [answerTooLarge(response.id)] }
  const [longest, part] = withoutLongest(response.part)
  const others = fitted({ ...response, part })
  return { ...others, refusals: [...longest.map(answerTooLarge), ...others.refusals] }
}
