/**
 * Describes models and their steps in a few words.
 *
 * @module
 */
import type { Schema } from "effect"
import { tagOf } from "../../trace/page/picture.ts"
import { partAt } from "../../trace/page/state.ts"
import { nodeOf } from "../../trace/Trace.ts"
import { fieldsInWords } from "../../trace/words.ts"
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
    if (received !== undefined) return [`${tagOf(received.message)} from ${placeInWords(state, received.from)}`]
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

const allowance = (budget: Crashes = 0, one: string, many = `${one}s`): ReadonlyArray<string> => {
  const times = typeof budget === "number" ? budget : budget.times
  if (times === 0) return []
  const where = typeof budget === "number" ? "" : ` (${budget.nodes.join(", ")})`
  return [`${times === Infinity ? `any number of ${many}` : `${times} ${times === 1 ? one : many}`}${where}`]
}

const all = new Intl.ListFormat("en-GB")

/** How often and where a timer fires. Empty if it never does. */
const firingsInWords = (firings: Firings): string => {
  const often = (times: number) => times === Infinity ? "without limit" : times === 1 ? "once" : `${times} times`
  if (typeof firings === "number") return firings === 0 ? "" : often(firings)
  const nodes = Map.groupBy(Object.entries(firings).filter(([, times]) => times > 0), ([, times]) => times)
  return Array.from(
    nodes,
    ([times, own]) => `${often(times)} at ${own.length > 1 ? "each of " : ""}${all.format(own.map(([node]) => node))}`,
  ).join("; ")
}

/** One sentence for all timers with the same budget. */
const timersInWords = (timers: NonNullable<World["timers"]>): ReadonlyArray<string> =>
  Array.from(Map.groupBy(Object.entries(timers), ([, firings]) => firingsInWords(firings)), ([often, own]) => {
    const names = all.format(own.map(([timer]) => timer))
    return often === "" ? `${names} may not fire.` : `${names} may fire ${often}.`
  })

/** What a model allows. It explains why some steps are not on offer. */
export const worldInWords = (world: World & { readonly about?: string }): string => {
  const { about, faults = {}, network, timely = false, timers = {}, urgent } = world
  const allowed = [
    ...allowance(faults.loss, "lost message"),
    ...allowance(faults.duplication, "repeated message"),
    ...allowance(faults.restarts, "crash with a restart", "crashes with a restart"),
    ...allowance(faults.stops, "crash for good", "crashes for good"),
  ]
  return [
    ...about === undefined ? [] : [about],
    networks[network],
    ...allowed.length === 0 ? [] : [`The model allows ${all.format(allowed)}.`],
    ...timersInWords(timers),
    ...timely ? ["Timers wait until no message can be delivered."] : [],
    ...urgent === undefined ? [] : ["Some messages are urgent, and arrive before anything else happens."],
  ].join(" ")
}
