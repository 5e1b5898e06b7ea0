/**
 * The mistakes in the definition of an ordered log, each with its cure.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Fields } from "../../../role/Role.ts"
import * as Mistakes from "../../../role/mistakes.ts"
import { namesOfLog } from "../../Claims.ts"
import type { Declarations, Kinds } from "./Definition.ts"

/** What every ordered log has. */
export interface Common {
  readonly fields: ReadonlyArray<string>
  readonly messages: Kinds
  readonly answers: Kinds
  readonly timers: ReadonlyArray<string>
  readonly modes: Kinds
}

interface Definition extends Declarations<string, Fields, Kinds, Kinds, string, unknown>, Mistakes.Handlers {
  readonly stand: unknown
}

const declarations = [
  "name",
  "leastToElect",
  "round",
  "state",
  "messages",
  "ownModes",
  "ownRules",
  "timers",
  "unchecked",
]
const options = [...declarations, "rules", "stand", "on", "onTimer", "onStart", "onDrained", "modes", ...namesOfLog]

const tagsOf = (...lists: ReadonlyArray<Kinds>): ReadonlyArray<string> => lists.flat().map(({ tag }) => tag)

/** The mistakes of a definition. Only the first one is reliable. */
export function* mistakesIn(definition: Definition, common: Common): Generator<string> {
  const { messages = [], name, ownModes = [], stand, state = { fields: {}, initial: {} }, timers = [] } = definition
  const { durable = [], fields = {} } = state
  yield* Mistakes.unknownOptions(name, definition, options)
  yield* Mistakes.unknownOptions(name, state, ["fields", "initial", "durable"], "state.")
  yield* Mistakes.notLists(name, { messages, ownModes, timers, "state.durable": durable })
  if (!Predicate.isFunction(stand)) yield `${name}: stand must be a function. It says how a replica stands for election`
  const clashes = [
    ["field", Object.keys(fields), common.fields],
    ["message", tagsOf(messages), tagsOf(common.messages, common.answers)],
    ["mode", tagsOf(ownModes), tagsOf(common.modes)],
  ] as const
  for (const [what, own, taken] of clashes) {
    const clash = own.find((one) => taken.includes(one))
    if (clash !== undefined) yield `${name} has a ${what} "${clash}", which every ordered log has: rename it`
  }
  yield* Mistakes.unknownFields(name, durable, fields)
  const declared = { messages: tagsOf(common.messages, messages), timers: [...common.timers, ...timers] }
  yield* Mistakes.inHandlers(name, definition, declared, tagsOf(common.modes, ownModes))
  yield* Mistakes.unhandled(name, definition, { messages: tagsOf(messages), timers })
}
