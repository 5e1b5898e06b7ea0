/**
 * Tells a story in its author's words, one line per step.
 *
 * @module
 */
import { Duration, type Schema } from "effect"
import { resultProcedureOf } from "../../../actors/admin.ts"
import type { Exit } from "../../../replicated/wire/messages.ts"
import { words } from "../../../trace/words.ts"
import { drawnResultInWords } from "../../campaign/services/jobs.ts"
import { type Address, type Call, nameOf, type Step } from "../Step.ts"
import { fieldOf, placeOfWaiting, states, type Waiting } from "../world/Contents.ts"
import { isSuccess } from "../world/Jobs.ts"
import { type Change, changesOf, contents, type Event, pathTo, type Reached, type World } from "../world/World.ts"

const maxLength = 160

/** The most effects that a line lists. */
const maxEffects = 12

const short = (json: Schema.Json): string => {
  const text = words(json)
  return text.length > maxLength ? `${text.slice(0, maxLength).toWellFormed()}…` : text
}

const isEmpty = (json: Schema.Json): boolean => json === null || words(json) === "{}"

/** Such as `Place {seat "a"}`. */
const withValue = (name: string, json: Schema.Json): string => isEmpty(json) ? name : `${name} ${short(json)}`

/** Such as `Order("a")`. */
export const actorInWords = ([type, key]: Address): string =>
  key === null ? type : `${type}(${(typeof key === "object" ? Object.values(key) : [key]).map(short).join(", ")})`

const callerInWords = (caller: Schema.JsonObject = {}): string =>
  Object.keys(caller).length === 0 ? "" : ` as ${Object.values(caller).map(short).join(", ")}`

/** Such as `Place {seat "a"} as {name "ann"}`. */
export const requestInWords = ({ caller, payload, procedure }: Call): string =>
  withValue(procedure, payload) + callerInWords(caller)

/** Such as `Order("a").Place {seat "a"}`. */
export const callInWords = (call: Call): string => `${actorInWords(call.to)}.${requestInWords(call)}`

const resultInWords = (result: Schema.Json): string =>
  isSuccess(result) ? withValue("success", fieldOf(result, "success")) : short(fieldOf(result, "failure"))

const resultPrefix = resultProcedureOf("")

/** The job whose result a message brings, if it does. */
export const jobIn = ({ entry: { procedure } }: Waiting): string | undefined =>
  procedure.startsWith(resultPrefix) ? procedure.slice(resultPrefix.length) : undefined

/** A message, a timer or a job without its ends, such as `Hold {order "a"}`. */
export const waitingInWords = (waiting: Waiting): string => {
  const { entry, payload } = waiting
  const job = jobIn(waiting)
  return job === undefined
    ? withValue(entry.procedure, payload)
    : `the result of ${job} (${resultInWords(fieldOf(payload, "result"))})`
}

const jobInWords = (job: Waiting): string => `the job ${waitingInWords(job)} of ${actorInWords(job.from)}`

export const durationInWords = (ms: number): string => Duration.format(Duration.millis(ms))

/** `undefined` for a success without a value. */
export const exitInWords = (exit: Exit): string | undefined => {
  if (exit._tag === "Success") return exit.value === null ? undefined : `returns ${short(exit.value)}`
  return exit._tag === "Failure" ? `fails with ${short(exit.error)}` : "dies"
}

const deliveryInWords = (waiting: Waiting): string => {
  const { entry: { kind, lane }, from, to } = waiting
  const sender = actorInWords(from)
  const what = waitingInWords(waiting)
  if (kind === "timer") return `the timer ${JSON.stringify(lane)} of ${sender} fires ${what}`
  if (kind === "scheduled") return `${sender} sends its dated message ${what} to ${actorInWords(to)}`
  if (jobIn(waiting) !== undefined) return `${sender} gets ${what}`
  return `${actorInWords(to)} gets ${what} from ${nameOf(from) === nameOf(to) ? "itself" : sender}`
}

const eventInWords = (event: Exclude<Event, { readonly _tag: "Waited" }>): string => {
  switch (event._tag) {
    case "Called":
      return `${event.job ? jobInWords(event.job) : "a client"} calls ${callInWords(event.call)}`
    case "Lost":
      return `${jobInWords(event.job)} calls ${callInWords(event.call)}, but the call is lost`
    case "Delivered":
      return deliveryInWords(event.waiting)
    case "Restarted":
      return `${jobInWords(event.job)} ${
        event.hasFailed ? "fails" : "is interrupted"
      }, and attempt ${event.attempt} begins`
    case "Ended":
      return `${jobInWords(event.job)} ends with ${resultInWords(JSON.parse(event.ending.result))}`
  }
}

/** The fields that differ, as in `status "held" → "paid"`. */
const differences = (before: Schema.JsonObject, after: Schema.JsonObject): string =>
  Object.keys({ ...before, ...after }).map((field) => [field, before[field] ?? null, after[field] ?? null] as const)
    .filter(([, was, is]) => words(was) !== words(is))
    .map(([field, was, is]) => `${field} ${short(was)} → ${short(is)}`).join(", ")

/** `here` is the actor whose handler has run. It may have called others directly. */
const changeInWords = ([before, after]: Change, here: Address): string => {
  const { actor, json, key, owner, table } = after ?? before
  const whose = owner === nameOf(here) ? "" : `in ${actorInWords(actor)}, `
  if (table === states) {
    if (after === undefined) return `${whose}it is deleted`
    return whose + (before === undefined ? withValue("it is created", json) : differences(before.json, json))
  }
  if (before === undefined || after === undefined) return `${whose}${table} ${after ? "gains" : "loses"} ${short(json)}`
  return `${whose}${table}[${key.map(short).join(", ")}] ${differences(before.json, json)}`
}

/** The entries that the last step has added to an outbox. A timer that only repeats is none. */
export const addedBy = (world: Reached): ReadonlyArray<Waiting> => {
  const { before, event } = world.last
  const handled = event._tag === "Delivered" ? event.waiting : undefined
  const known = new Set(contents(before).waiting.filter((one) => one !== handled).map(placeOfWaiting))
  const isRepeat = ({ entry }: Waiting) => entry.everyMs !== undefined && entry.lane === handled?.entry.lane
  return contents(world).waiting.filter((one) => !known.has(placeOfWaiting(one)) && !isRepeat(one))
}

const additionInWords = (waiting: Waiting, nowMs: number): string => {
  const { entry: { dateMs, everyMs, fault, kind, lane }, to } = waiting
  const later = dateMs === null ? "" : ` in ${durationInWords(dateMs - nowMs)}`
  if (kind === "failed") return `fails with ${fault?.error}, and is set aside`
  if (kind === "job") return `enqueues ${waitingInWords(waiting)}`
  if (kind === "timer") return `sets the timer ${JSON.stringify(lane)} to fire${later}${everyMs ? " and repeat" : ""}`
  return `sends ${waitingInWords(waiting)} to ${actorInWords(to)}${later}`
}

/** The timers and jobs that the last step has taken out of an outbox before their turn. */
const cancelledBy = (world: Reached): ReadonlyArray<Waiting> => {
  const { before, event } = world.last
  const laneOf = ({ entry: { id, kind, lane }, from }: Waiting) => JSON.stringify([from, kind, lane, id])
  const left = new Set(contents(world).waiting.map(laneOf))
  return contents(before).waiting.filter((one) => one.entry.kind === "timer" || one.entry.kind === "job")
    .filter((one) => !left.has(laneOf(one)) && !(event._tag === "Delivered" && one === event.waiting))
}

const cancellationInWords = (waiting: Waiting): string =>
  `cancels ${
    waiting.entry.kind === "job" ? waitingInWords(waiting) : `the timer ${JSON.stringify(waiting.entry.lane)}`
  }`

/** An actor without a state begins with its first row, which says enough. */
const isTold = ([before, after]: Change): boolean =>
  before !== undefined || after === undefined || after.table !== states || !isEmpty(after.json)

const effectsOf = (world: Reached): ReadonlyArray<string> => {
  const { event } = world.last
  if (event._tag !== "Called" && event._tag !== "Delivered") return []
  if (event._tag === "Delivered" && event.waiting.entry.kind === "scheduled") return []
  if (world.problem?.kind === "defect") return ["it dies"]
  const here = event._tag === "Called" ? event.call.to : event.waiting.to
  const answer = event._tag === "Called" ? exitInWords(event.exit) : undefined
  const effects = [
    ...event._tag === "Called" && event.isRepeat ? ["its key is known"] : [],
    ...changesOf(world).filter(isTold).map((change) => changeInWords(change, here)),
    ...cancelledBy(world).map(cancellationInWords),
    ...addedBy(world).map((one) => additionInWords(one, world.nowMs)),
    ...answer === undefined ? [] : [answer],
  ]
  if (effects.length > maxEffects) return [...effects.slice(0, maxEffects), `and ${effects.length - maxEffects} more`]
  return effects.length > 0 ? effects : ["nothing changes"]
}

/** The last step to a world, and what it has changed. */
export const stepInWords = (world: Reached): string => {
  const { before, event, step } = world.last
  const passed = durationInWords(world.nowMs - before.nowMs)
  if (event._tag === "Waited") return `the clock moves on by ${passed}`
  const effects = effectsOf(world).join("; ")
  const later = world.nowMs > before.nowMs ? `${passed} later, ` : ""
  const late = "isLate" in step ? "although it is cancelled, " : ""
  const lost = "loses" in step && step.loses === "answer" ? "; its answer is lost" : ""
  return `${later}${late}${eventInWords(event)}${effects && `: ${effects}`}${lost}`
}

/** The handler that a step runs, as far as the step tells; `undefined` for a step of a job, or a wait. */
export const handlerInWords = (step: Step): string | undefined => {
  if (step._tag === "Call") return `the call ${callInWords(step)}`
  if (step._tag === "Message") return `the message ${step.procedure} to ${actorInWords(step.to)}`
  if (step._tag === "Timer") return `the timer's call ${actorInWords(step.of)}.${step.procedure}`
}

/** All steps to a world, each with its number. */
export const storyInWords = (world: World): ReadonlyArray<string> =>
  pathTo(world).map((one) => `${String(one.depth).padStart(String(world.depth).length)}. ${stepInWords(one)}`)

/** The states and rows of all actors, one per line. */
export const statesInWords = (world: World): ReadonlyArray<string> =>
  contents(world).rows.map(({ actor, json, table }) =>
    `${actorInWords(actor)}${table === states ? "" : `, in ${table}`}: ${words(json)}`
  )

/** Says which jobs' own code has run although nobody has asked for that. Nothing if none has. */
export const followedInWords = (jobs: ReadonlySet<string>): ReadonlyArray<string> =>
  jobs.size === 0 ? [] : [
    `For lack of a stand-in, the search has run the code of ${[...jobs].sort().join(", ")} up to its first promise.`,
    "That was in a sandbox, which can read files, but cannot write any, use the network or start a process.",
  ]

/** A note on each job whose result in this story was drawn. */
export const drawnInWords = (world: World): ReadonlyArray<string> => {
  const drawn = pathTo(world).flatMap(({ last: { event } }) =>
    event._tag === "Ended" && event.isDrawn ? [event.job.entry.procedure] : []
  )
  return Array.from(new Set(drawn), drawnResultInWords)
}
