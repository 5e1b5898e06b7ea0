/**
 * The menu of next steps, and the words for a model and its steps.
 *
 * @module
 */
import type { Schema } from "effect"
import { changesIn, fieldsIn } from "../../trace/page/fields.ts"
import { partAt, tagOf } from "../../trace/page/picture.ts"
import { nodeOf } from "../../trace/Trace.ts"
import { fieldsInWords, words } from "../../trace/words.ts"
import type { Happening, MessageSnapshot, RoleSnapshot, Snapshot, Transition } from "../explore/Counterexample.ts"
import { type Crashes, environment, type Firings, type Network, type World } from "../explore/Model.ts"
import { snapshotOf } from "../explore/Tracer.ts"
import { readingsIn, receivedIn } from "../explore/Walker.ts"
import type { Offer, Row, RowGroup, Section } from "./api.ts"
import { type Keyed, nameOf, type Taken, type Walk } from "./Walk.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Describes models and their steps in a few words.

/** A place as a reader knows it: a client by its name, and a role by its node, unless that has several. */
const placeInWords = ({ roles }: Snapshot, place: string): string => {
  const node = nodeOf(place)
  const role = place.slice(0, place.lastIndexOf("@"))
  if (node === environment) return `client ${role.replace(/\/[^/]*$/, "")}`
  return roles.filter((other) => other.node === node).length > 1 ? `${node} · ${role}` : node
}

/** The fields of a message, without its tag. */
const contentInWords = (message: Schema.Json): string =>
  fieldsInWords(message).filter(([name]) => name !== "_tag").map((field) => field.join(" ")).join(", ")

/** What causes the events of a step that has several. */
const causesInWords = (state: Snapshot, happenings: ReadonlyArray<Happening>): string =>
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
  const changes = fieldsIn({ name: "", is: is.state, was: was.state }).flatMap(changesIn)
    .map((field) => [field.name, field.is === undefined ? "gone" : words(field.is)])
  // A mode without fields has been named already.
  const fields = changes.filter(([, value]) => value !== modeOf(is))
  return [
    ...fields.map(([name, value]) => `${name} → ${value}`),
    ...is.timers.filter((timer) => !was.timers.includes(timer)).map((timer) => `sets ${timer}`),
    ...was.timers.filter((timer) => !is.timers.includes(timer)).map((timer) => `clears ${timer}`),
  ]
}

/** What a step does after this state, the most telling effects first. Empty if it changes no role, and is silent. */
const effectsInWords = (before: Snapshot, { happenings, state }: Transition): string => {
  const steps = happenings.filter((happening) => "role" in happening)
  const sent = Map.groupBy(steps.flatMap(({ sent }) => sent), ({ message }) => tagOf(message))
  const roles = pairs(before, state)
  return [
    ...readingsIn(happenings).map((nowMs) => `reads the time ${nowMs}`),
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

// ---------------------------------------------------------------------------------------------------------------------
// Sorts the steps: by kind, then by message, timer or action, then by node.

/** The sections in their order. The last ones are rarely wanted, and may be long. */
const sections = {
  messages: { title: "Messages in flight", isFolded: false },
  requests: { title: "Clients", isFolded: false },
  timers: { title: "Timers", isFolded: false },
  actions: { title: "Actions", isFolded: false },
  crashes: { title: "Crashes", isFolded: false },
  earlier: { title: "Delivered or lost messages", isFolded: true },
  batches: { title: "Several messages at once", isFolded: true },
  torn: { title: "Crashes in the middle of a step", isFolded: true },
  starts: { title: "Other starts", isFolded: true },
}

/** The verbs of a row in their order. */
const verbs = [
  "Send",
  "Deliver",
  "Repeat",
  "Lose",
  "Fire",
  "Do",
  "Crash and restart",
  "Crash for good",
  "Start",
] as const

/** A row's place in the menu. */
interface Place extends Omit<RowGroup, "rows"> {
  readonly section: keyof typeof sections
  readonly label: string
}

/** A step in its place, or a message that has no step, with the reason. */
type Entry = Place & ({ readonly offer: Offer } | { readonly why: string })

const placeOf = ({ fates, happenings, state }: Taken, envelope: MessageSnapshot): Place => {
  const { from, message, to } = envelope
  const section = nodeOf(from) === environment ? "requests" : fates.has(nameOf(envelope)) ? "earlier" : "messages"
  const copies = state.messages.filter((other) => nameOf(other) === nameOf(envelope)).length
  const isNew = happenings.some((one) => "sent" in one && one.sent.some((sent) => nameOf(sent) === nameOf(envelope)))
  return {
    section,
    sent: { from: placeInWords(state, from), message, isNew },
    title: tagOf(message),
    detail: [`from ${placeInWords(state, from)}`, contentInWords(message)].filter((part) => part !== "").join(": "),
    label: `to ${placeInWords(state, to)}${copies > 1 ? ` (${copies} copies)` : ""}`,
  }
}

/** Where a step belongs, and what its button says. */
const sort = (here: Taken, { happenings, keepsCopy }: Keyed): readonly [Place, typeof verbs[number]] => {
  const [first] = happenings
  if (first === undefined) throw new Error("a step has no event")
  if (first._tag === "Lost") return [placeOf(here, first), "Lose"]
  const crash = happenings.some(({ _tag }) => _tag === "Stopped") ? "Crash for good" : "Crash and restart"
  if (!("role" in first) && !happenings.some(({ _tag }) => _tag === "Torn")) {
    return [{ section: "crashes", title: "", detail: "", label: first.node }, crash]
  }
  if (!("role" in first) || happenings.length > 1) {
    const title = causesInWords(here.state, happenings)
    const contents = happenings.flatMap((one) => receivedIn(one) ?? []).map(({ message }) => words(message))
    const place = { title, detail: [...contents, ...keepsCopy ? ["a copy stays in flight"] : []].join("; ") }
    return first._tag === "Handled"
      ? [{ ...place, section: "batches", label: `to ${first.node}` }, "Deliver"]
      : [{ ...place, section: "torn", label: first.node }, crash]
  }
  const received = receivedIn(first)
  if (received !== undefined) {
    const place = placeOf(here, received)
    return [
      place,
      place.section === "requests" ? "Send" : keepsCopy || place.section === "earlier" ? "Repeat" : "Deliver",
    ]
  }
  const label = `at ${placeInWords(here.state, `${first.role}@${first.node}`)}`
  const named = { title: String(partAt(first.stimulus, ["name"])), detail: "", label }
  return tagOf(first.stimulus) === "Timer"
    ? [{ ...named, section: "timers" }, "Fire"]
    : [{ ...named, section: "actions" }, "Do"]
}

/** What a fault does, besides its effects on the roles. */
const faultInWords = (happening: Happening): ReadonlyArray<string> => {
  if (happening._tag !== "Lost") return happening._tag === "Stopped" ? ["stays down"] : []
  return [happening.ahead === undefined ? "never arrives" : `number ${happening.ahead + 1} in its queue never arrives`]
}

const entryOf = <H>(
  { walker }: Walk<H>,
  here: Taken,
  step: Keyed,
  at: number,
  [place, verb]: ReturnType<typeof sort>,
): Entry => {
  const isAllowed = walker.isWithin(step.row)
  const effects = [
    isAllowed ? "" : "leads beyond the model's constraint",
    ...step.happenings.flatMap(faultInWords),
    effectsInWords(here.state, { happenings: step.happenings, state: snapshotOf(walker.tables, step.row) }),
    step.keepsCopy ? "a copy stays in flight" : "",
  ].filter((part) => part !== "").join("; ")
  return {
    ...place,
    offer: {
      verb,
      key: step.key,
      at,
      effects: effects || (verb === "Crash and restart" ? "forgets nothing" : "changes nothing"),
      isAllowed,
    },
  }
}

/** Why a message in the network might not be delivered now. */
const obstacleTo = ({ state }: Taken, envelope: MessageSnapshot, { network, urgent }: World): string => {
  if (state.roles.some(({ down, node }) => down && node === nodeOf(envelope.to))) return "the node is down"
  const first = state.messages.find(({ from, to }) => from === envelope.from && to === envelope.to)
  const waits = network === "ordered" && first !== undefined && nameOf(first) !== nameOf(envelope)
  if (waits) return `waits behind ${tagOf(first.message)}`
  return urgent === undefined ? "cannot be handled now" : "waits its turn"
}

const rankOf = ({ verb }: Offer): number => verbs.findIndex((one) => one === verb)

/** The rows of one place. If a choice has several outcomes, as with random draws, each has a row. */
const rowsOf = (label: string, entries: ReadonlyArray<Entry>): ReadonlyArray<Row> => {
  const offers = entries.flatMap((entry) => "offer" in entry ? [entry.offer] : []).sort((a, b) => rankOf(a) - rankOf(b))
  const [why] = entries.flatMap((entry) => "why" in entry ? [entry.why] : [])
  const outcomes = [...Map.groupBy(offers, ({ verb }) => verb).values()]
  const length = Math.max(1, ...outcomes.map(({ length }) => length))
  return Array.from({ length }, (_, index) => {
    const own = outcomes.flatMap((all) => all.slice(index, index + 1))
    const [first] = own
    const note = first === undefined || (first.verb === "Lose" && index === 0) ? why : first.effects
    return { label: index === 0 ? label : `or ${label}`, note: note ?? "", offers: own }
  })
}

const grouped = <A>(
  entries: ReadonlyArray<Entry>,
  keyOf: (entry: Entry) => string,
  make: (first: Entry, all: ReadonlyArray<Entry>) => A,
): ReadonlyArray<A> =>
  [...Map.groupBy(entries, keyOf).values()].flatMap((all) => all.slice(0, 1).map((first) => make(first, all)))

/** The menu after the step `at`. It shows every message in the network, also if it cannot be delivered now. */
export const menuOf = <H>(walk: Walk<H>, at: number): ReadonlyArray<Section> => {
  const here = walk.at(at)
  const start = { section: "starts", title: "", detail: "", label: "all nodes" } as const
  const nodes = walk.walker.tables.layout.nodes
  const crashRank = ({ label, section }: Place) =>
    section === "crashes" ? nodes.findIndex((node) => node === label) : -1
  const entries: ReadonlyArray<Entry> = [
    ...here.state.messages.map((envelope) => ({
      ...placeOf(here, envelope),
      why: obstacleTo(here, envelope, walk.walker.model),
    })),
    ...here.next.map((step) => entryOf(walk, here, step, at + 1, sort(here, step))).sort((a, b) =>
      crashRank(a) - crashRank(b)
    ),
    ...walk.starts.filter(({ key }) => at === 0 && key !== here.key).map((step) =>
      entryOf(walk, here, step, 0, [start, "Start"])
    ),
  ]
  return Object.entries(sections).map(([name, section]) => ({
    ...section,
    groups: grouped(
      entries.filter(({ section }) => section === name),
      ({ detail, title }) => `${title} ${detail}`,
      ({ detail, sent, title }, all) => ({
        title,
        detail,
        ...sent && { sent: { ...sent, isNew: all.some((one) => one.sent?.isNew) } },
        rows: grouped(all, ({ label }) => label, ({ label }, own) => rowsOf(label, own)).flat(),
      }),
    ),
  })).filter(({ groups }) => groups.length > 0)
}
