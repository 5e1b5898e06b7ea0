/**
 * Describes models and their steps in a few words.
 *
 * @module
 */
import type { Schema } from "effect"
import { counted } from "../../internal/counted.ts"
import { tagOf } from "../../trace/page/picture.ts"
import { partAt } from "../../trace/page/state.ts"
import { nodeOf } from "../../trace/Trace.ts"
import { fieldsInWords, words } from "../../trace/words.ts"
import type { Happening, RoleSnapshot, Snapshot, Transition } from "../explore/Counterexample.ts"
import { type Crashes, environment, type Firings, type Network, type World } from "../explore/Model.ts"
import { receivedIn } from "../explore/Walker.ts"

/** A place as a reader knows it: a client by its name, and a role by its node, unless that has several. */
export const placeInWords = ({ roles }: Snapshot, place: string): string => {
  const node = nodeOf(place)
  const role = place.slice(0, place.lastIndexOf("@"))
  if (node === environment) return `client ${role.replace(/\/[^/]*$/, "")}`
  return roles.filter((other) => other.node === node).length > 1 ? `${node} · ${role}` : node
}

/** The fields of a message, without its tag. */
export const contentInWords = (message: Schema.Json): string =>
  fieldsInWords(message).filter(([name]) => name !== "_tag").map((field) => field.join(" ")).join(", ")

/** What causes the events of a step that has several. */
export const causesInWords = (state: Snapshot, happenings: ReadonlyArray<Happening>): string =>
  happenings.flatMap((happening) => {
    const received = receivedIn(happening)
    if (received !== undefined) return [`${words(received.message)} from ${placeInWords(state, received.from)}`]
    const name = "stimulus" in happening ? partAt(happening.stimulus, ["name"]) : undefined
    if (name !== undefined) return [String(name)]
    return happening._tag === "Torn" && tagOf(happening.stimulus) === "Start" ? ["its start"] : []
  }).join(", then ")

const modeOf = ({ state }: RoleSnapshot): Schema.Json | undefined => partAt(state, ["mode", "_tag"])

/** The roles of a state that are up, each with its earlier self. */
const pairs = (before: Snapshot, after: Snapshot) =>
  after.roles.flatMap((is, index) => {
    const was = before.roles[index]
    return was === undefined || is.down ? [] : [{ was, is }]
  })

const changesOf = (was: RoleSnapshot, is: RoleSnapshot): ReadonlyArray<string> => {
  const old = new Map(fieldsInWords(was.state))
  // A mode without fields has been named already.
  const fields = fieldsInWords(is.state).filter(([name, value]) => old.get(name) !== value && value !== modeOf(is))
  return [
    ...fields.map(([name, value]) => `${name} → ${value}`),
    ...is.timers.filter((timer) => !was.timers.includes(timer)).map((timer) => `sets ${timer}`),
    ...was.timers.filter((timer) => !is.timers.includes(timer)).map((timer) => `clears ${timer}`),
  ]
}

/** What a step does after this state, the most telling effects first. Empty if it changes no role, and is silent. */
export const effectsInWords = (before: Snapshot, { happenings, state }: Transition): string => {
  const steps = happenings.filter((happening) => "role" in happening)
  const sent = Map.groupBy(steps.flatMap(({ sent }) => sent), ({ message }) => tagOf(message))
  const roles = pairs(before, state)
  return [
    ...roles.flatMap(({ is, was }) => modeOf(is) === modeOf(was) ? [] : [`becomes ${modeOf(is)}`]),
    ...Array.from(
      sent,
      ([tag, copies]) => `sends ${tag} to ${[...new Set(copies.map(({ to }) => placeInWords(state, to)))].join(", ")}`,
    ),
    ...new Set(steps.flatMap(({ emitted }) => emitted).map((event) => `emits ${tagOf(event)}`)),
    ...roles.flatMap(({ is, was }) => changesOf(was, is)),
  ].join("; ")
}

const networks: { readonly [network in Network]: string } = {
  set: "A message may arrive in any order, any number of times, or never.",
  multiset: "Messages arrive in any order.",
  ordered: "Messages from one role to another arrive in order.",
}

const allowance = (budget: Crashes = 0, fault: string): ReadonlyArray<string> => {
  const times = typeof budget === "number" ? budget : budget.times
  if (times === 0) return []
  return [times === Infinity ? `any number of ${fault}s` : counted(times, fault)]
}

const all = new Intl.ListFormat("en-GB")
const any = new Intl.ListFormat("en-GB", { type: "disjunction" })

const timeouts = (timer: string, firings: Firings): ReadonlyArray<string> =>
  typeof firings === "number"
    ? allowance(firings, `${timer} timeout`)
    : Object.entries(firings).flatMap(([node, times]) => timeouts(timer, times).map((words) => `${words} at ${node}`))

/** What a model allows. It explains why some steps are not on offer. */
export const worldInWords = (world: World & { readonly about?: string }): string => {
  const { about, faults = {}, network, timely = false, timers = {}, urgent } = world
  const allowed = [
    ...allowance(faults.loss, "lost message"),
    ...allowance(faults.duplication, "repeated message"),
    ...allowance(faults.restarts, "restart"),
    ...allowance(faults.stops, "stop"),
    ...Object.entries(timers).flatMap(([timer, firings]) => timeouts(timer, firings)),
  ]
  const silent = Object.entries(timers).flatMap(([timer, firings]) =>
    timeouts(timer, firings).length === 0 ? [timer] : []
  )
  return [
    ...about === undefined ? [] : [about],
    networks[network],
    ...allowed.length === 0 ? [] : [`The model allows ${all.format(allowed)}.`],
    ...silent.length === 0 ? [] : [`It never fires ${any.format(silent)}.`],
    ...timely ? ["Timers wait until no message can be delivered."] : [],
    ...urgent === undefined ? [] : ["Some messages are urgent, and arrive before anything else happens."],
  ].join(" ")
}
