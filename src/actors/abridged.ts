/**
 * An entry as an operator gets it. One that fits into no answer would fail the whole list, and hide the entries of other actors.
 *
 * @module
 */
import { maxAnswerBytes } from "../replicated/wire/limits.ts"
import { fullPageWeight } from "./limits.ts"
import { type Entry, isOfJob } from "./Outbox.ts"

/** The rest of an answer is for its cursor and its frame. */
const maxBytes = maxAnswerBytes - fullPageWeight

/** No call could name an entry with a longer key, so a cut does not make it harder to reach. */
const keptLength = 2 ** 20

/** The length of all texts in an entry that its users choose. */
export const lengthOf = ({ actor, lane, name = "", payload, provided = "" }: Entry): number =>
  actor.length + lane.length + name.length + payload.length + provided.length

/** In JSON, a UTF-16 unit takes at most six bytes. */
const fits = (entry: Entry): boolean =>
  6 * lengthOf(entry) < maxBytes || new TextEncoder().encode(JSON.stringify(entry)).length <= maxBytes

const noteOn = (json: string): string => `[too large to show: ${json.length} characters]`

const cut = (text: string): string => text.slice(0, keptLength)

const cutJson = (json: string): string => json.length > keptLength ? JSON.stringify(cut(json)) : json

/** The payload of a message or a timer holds the key of its receiver. */
const cutPayload = (entry: Entry): string => {
  const { payload } = entry
  if (payload.length <= keptLength) return payload
  const note = JSON.stringify(noteOn(payload))
  return isOfJob(entry) ? note : `{"key":${cutJson(JSON.stringify(JSON.parse(payload).key))},"payload":${note}}`
}

/** The entry itself if it fits. Otherwise a note replaces its payload, and its other long texts are cut. */
export const abridged = (entry: Entry): Entry => {
  if (fits(entry)) return entry
  const { actor, lane, name, provided } = entry
  return {
    ...entry,
    actor: cutJson(actor),
    lane: cut(lane),
    payload: cutPayload(entry),
    ...name !== undefined && { name: cut(name) },
    ...provided !== undefined && { provided: cutJson(provided) },
  }
}
