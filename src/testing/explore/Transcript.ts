/**
 * Formats counterexamples as readable transcripts.
 *
 * @module
 */
import type { Schema } from "effect"
import type {
  Counterexample,
  Happening,
  MessageSnapshot,
  RoleSnapshot,
  Snapshot,
  Transition,
} from "./Counterexample.ts"
import { environment } from "./Model.ts"
import { counted } from "../../internal/counted.ts"
import { changesIn, type Field } from "../../trace/page/fields.ts"
import { fieldsInWords, words } from "../../trace/words.ts"

const detail = "       "

/** A change or a state that is longer than this is taken apart. */
const maxWidth = 120

/** Writes `Role@node` as `node · Role`, and a client as its name. */
const place = (address: string): string => {
  const separator = address.lastIndexOf("@")
  const [role, node] = [address.slice(0, separator), address.slice(separator + 1)]
  return node === environment ? `client ${role.replace(/\/[^/]*$/, "")}` : `${node} · ${role}`
}

const isObject = (json: Schema.Json): json is Schema.JsonObject =>
  typeof json === "object" && json !== null && !Array.isArray(json)

/** Describes who does what. */
const doing = (happening: Extract<Happening, { readonly role: string }>): string => {
  const clock = happening.nowMs === undefined ? "" : ` (its clock shows ${happening.nowMs})`
  const actor = `${happening.node} · ${happening.role}${clock}`
  const stimulus = isObject(happening.stimulus) ? happening.stimulus : {}
  switch (stimulus._tag) {
    case "Message":
      return `${actor} receives ${words(stimulus.message ?? null)} from ${place(happening.from)}`
    case "Timer":
      return `${actor}: its timer ${String(stimulus.name)} fires`
    case "Action":
      return `${actor} does ${String(stimulus.name)}`
    case "Drained":
      return `${actor} has drained its mailbox`
    default:
      return `${actor} starts`
  }
}

const isStart = (happening: Happening): happening is Extract<Happening, { readonly _tag: "Handled" | "Torn" }> =>
  happening._tag === "Handled" && isObject(happening.stimulus) && happening.stimulus._tag === "Start"

/** The transcript mentions a start only if it sends something, or reads the clock. */
const isTelling = ({ nowMs, sent }: Extract<Happening, { readonly role: string }>): boolean =>
  sent.length > 0 || nowMs !== undefined

const title = (happening: Happening): string => {
  switch (happening._tag) {
    case "Handled":
      return doing(happening)
    case "Torn":
      return `${doing(happening)}, but crashes before its state is synced`
    case "Restarted":
      return `${happening.node} crashes and restarts`
    case "Stopped":
      return `${happening.node} crashes and stays down`
    case "Lost": {
      const { ahead, from, message, to } = happening
      const where = ahead === undefined ? "" : `, with ${counted(ahead, "message")} ahead of it`
      return `the network loses ${words(message)} from ${place(from)} to ${place(to)}${where}`
    }
  }
}

/** One line per message, with all its receivers: `a1, a2 · Acceptor`. */
const sends = (sent: ReadonlyArray<MessageSnapshot>): ReadonlyArray<string> =>
  Array.from(Map.groupBy(sent, ({ message }) => words(message)), ([message, copies]) => {
    const places = Map.groupBy(copies.map(({ to }) => place(to).split(" · ")), ([, role = ""]) => role)
    const groups = Array.from(places, ([role, ends]) => {
      const nodes = ends.map(([node]) => node).join(", ")
      return role === "" ? nodes : `${nodes} · ${role}`
    })
    return `sends ${message} to ${groups.join("; ")}`
  })

const list = (names: ReadonlyArray<string>): string => names.length === 0 ? "none" : names.join(", ")

const arrow = ({ is = null, name, was = null }: Field): string => `${name}: ${words(was)} → ${words(is)}`

/** A short value before and after, or the paths that have changed in a long one. */
const changeOf = (field: Field): ReadonlyArray<string> => {
  if (words(field.was ?? null) === words(field.is ?? null)) return []
  return arrow(field).length <= maxWidth ? [arrow(field)] : changesIn(field).map(arrow)
}

const changes = (before: RoleSnapshot, after: RoleSnapshot): ReadonlyArray<string> => {
  const old: Schema.JsonObject = Object(before.state)
  const fields = Object.entries<Schema.Json>(Object(after.state))
    .flatMap(([name, is]) => changeOf({ name, is, was: old[name] }))
  const [timers, timersAfter] = [list(before.timers), list(after.timers)]
  return timers === timersAfter ? fields : [...fields, `timers: ${timers} → ${timersAfter}`]
}

/** The changes of every role. Those of roles that did not act themselves follow the role's name. */
const allChanges = (before: Snapshot, after: Snapshot, actors: ReadonlySet<string>): ReadonlyArray<string> =>
  after.roles.flatMap((role, i) => {
    const earlier = before.roles[i]
    const changed = earlier === undefined ? [] : changes(earlier, role)
    const name = `${role.node} · ${role.role}`
    return actors.size === 1 && actors.has(name) ? changed : changed.map((change) => `${name}  ${change}`)
  })

const actorsOf = ({ happenings }: Transition): ReadonlySet<string> =>
  new Set(happenings.flatMap((happening) => "role" in happening ? [`${happening.node} · ${happening.role}`] : []))

const heading = (number: number, { happenings }: Transition): string => {
  // After a crash every role starts.
  const told = happenings.filter((happening, i) => i === 0 || !isStart(happening) || isTelling(happening))
  return `${String(number).padStart(4)}  ${told.map(title).join("\n      ") || "nothing"}`
}

const transition = (number: number, it: Transition, before: Snapshot): string => {
  const outputs = it.happenings.flatMap((happening) =>
    "role" in happening ? [...sends(happening.sent), ...happening.emitted.map((event) => `emits ${words(event)}`)] : []
  )
  const history = changeOf({ name: "history", is: it.state.history, was: before.history })
  const details = [...allChanges(before, it.state, actorsOf(it)), ...outputs, ...history]
  return [heading(number, it), ...details.map((line) => `${detail}${line}`)].join("\n")
}

const start = ({ happenings }: Transition): ReadonlyArray<string> => {
  const lines = happenings.flatMap((happening) =>
    "role" in happening && isTelling(happening)
      ? [`${String(0).padStart(4)}  ${title(happening)}`, ...sends(happening.sent).map((line) => `${detail}${line}`)]
      : []
  )
  return lines.length === 0 ? [] : [lines.join("\n")]
}

/** Parts after a label: on one line if they fit, and otherwise one below the other. */
const labelled = (label: string, parts: ReadonlyArray<string>): string =>
  label + parts.join(parts.join(", ").length <= maxWidth ? ", " : `\n${" ".repeat(label.length)}`)

const namedFields = (json: Schema.Json): ReadonlyArray<string> =>
  fieldsInWords(json).map(([name, value]) => name === "" ? value : `${name} ${value}`)

const snapshot = ({ history, messages, roles }: Snapshot): string => {
  const names = roles.map(({ node, role }) => `${node} · ${role}`)
  const width = Math.max(...names.map((name) => name.length))
  const lines = roles.map((role, i) => {
    const timers = role.timers.length === 0 ? [] : [`timers ${list(role.timers)}`]
    const [label, state] = [`${detail}${(names[i] ?? "").padEnd(width)}  `, [...namedFields(role.state), ...timers]]
    return role.down ? `${labelled(`${label}down (`, state)})` : labelled(label, state)
  })
  const network = `${detail}${counted(messages.length, "message")} in the network`
  const recorded = words(history).length <= maxWidth ? [words(history)] : namedFields(history)
  return [...lines, ...(history === null ? [] : [labelled(`${detail}history `, recorded)]), network].join("\n")
}

const overdue = (property: string, since: number): string =>
  `"${property}" has been due since ${since === 0 ? "the start" : `step ${since}`}`

/** Describes how the property is broken. */
export const ending = ({ ending, property }: Counterexample): string => {
  switch (ending._tag) {
    case "False":
      return `Now "${property}" does not hold:`
    case "Ends": {
      const broken = ending.since === undefined ? `"${property}" has never held` : overdue(property, ending.since)
      return `${broken}, and only faults${ending.optional ? " or optional steps" : ""} could happen now:`
    }
    case "Loops": {
      const state = ending.from < 0 ? "the first state" : `the state after step ${ending.from + 1}`
      const broken = ending.since === undefined ? `"${property}" never holds` : overdue(property, ending.since)
      return `This is ${state} again, and so on for ever. ${broken}:`
    }
    case "Defect":
      return `In this state ${ending.message}`
  }
}

const headline = ({ model, property, transitions }: Counterexample): string =>
  `${model}: "${property}" is violated after ${counted(transitions.length, "step")}`

/** Formats only who does what in each step, without any state. */
export const outline = (counterexample: Counterexample): string =>
  [
    headline(counterexample),
    ...counterexample.transitions.map((it, i) => heading(i + 1, it)),
    `  ✗   ${ending(counterexample).replace(/:$/, ".")}`,
  ].join("\n")

/**
 * Formats the counterexample step by step: who does what, what changes and is sent, and the state that breaks the
 * property.
 */
export const format = (counterexample: Counterexample): string => {
  const { transitions } = counterexample
  const states = [counterexample.start.state, ...transitions.map(({ state }) => state)]
  const [last = counterexample.start.state] = states.slice(-1)
  const loopBegins = counterexample.ending._tag === "Loops" ? counterexample.ending.from + 1 : undefined
  return [
    headline(counterexample),
    ...start(counterexample.start),
    ...transitions.flatMap((it, i) => [
      ...(i === loopBegins ? ["  ↻   The loop begins here."] : []),
      transition(i + 1, it, states[i] ?? it.state),
    ]),
    `  ✗   ${ending(counterexample)}\n${snapshot(last)}`,
  ].join("\n\n")
}
