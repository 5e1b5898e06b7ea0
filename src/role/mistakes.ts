/**
 * Finds the mistakes in a definition that a type check would find. Deno and Node run a program without one.
 *
 * Each mistake is a sentence that names the fault and the cure. `subject` is the name of the role or the protocol.
 *
 * @module
 */
import { Predicate, type Schema, SchemaAST } from "effect"
import { noOption } from "../internal/options.ts"

type Names = ReadonlyArray<string>

/** Throws the first of these mistakes, if there is one. */
export const throwFirst = (mistakes: Iterable<string>): void => {
  for (const mistake of mistakes) throw new TypeError(mistake)
}

const oneOf = (known: Names): string =>
  known.length === 0 ? "declare it, or remove it" : `use one of ${known.toSorted().join(", ")}`

/** The names that are not among the known ones. `what` is their kind, such as "timer". */
export const unknownNames = (subject: string, what: string, names: Names, known: Names): Names =>
  names.filter((name) => !known.includes(name)).map((name) => `${subject} has no ${what} "${name}": ${oneOf(known)}`)

/** The unknown keys of an object of options. `path` leads to it, as in "modes.Leader.". */
export const unknownOptions = (subject: string, options: object, known: Names, path = ""): Names =>
  Object.keys(options).filter((key) => !known.includes(key))
    .map((key) => `${subject} has ${noOption(key, known, path)}`)

/** Leaves out what `unknownOptions` will refuse, so that no other function warns of it first. */
export const knownOptions = <O extends object>(options: O, known: Names): O =>
  Object.fromEntries(Object.entries(options).filter(([key]) => known.includes(key))) as O

/** The names in `durable` or `lazy` that are no fields of the state. */
export const unknownFields = (subject: string, names: Names, fields: object): Names =>
  names.filter((name) => !Object.hasOwn(fields, name))
    .map((name) => `${subject} has no field "${name}" to keep on disk: ${oneOf(Object.keys(fields))}`)

/** The options that are given, but not as lists. */
export const notLists = (subject: string, options: object): Names =>
  Object.entries(options).filter(([, value]) => value !== undefined && !Array.isArray(value))
    .map(([option]) => `${subject}: ${option} must be a list`)

/** The mistakes in a table of handlers at `path`, whose keys are names of the kind `what`. */
export function* inTable(subject: string, path: string, table: unknown, what: string, known: Names): Generator<string> {
  if (table === undefined) return
  if (!Predicate.isObject(table)) return yield `${subject}: ${path} must be an object with a handler for each ${what}`
  yield* unknownNames(subject, what, Object.keys(table), known)
  for (const [name, handler] of Object.entries(table)) {
    if (!Predicate.isFunction(handler)) yield `${subject}: ${path}.${name} must be a function`
  }
}

/** The handlers of a role or of one of its modes, before they are checked. */
export interface Handlers {
  readonly on?: object | undefined
  readonly onTimer?: object | undefined
  readonly onStart?: unknown
  readonly onDrained?: unknown
  readonly modes?: { readonly [mode: string]: Handlers } | undefined
}

export interface Declared {
  readonly messages: Names
  readonly timers: Names
}

function* inMode(subject: string, path: string, handlers: Handlers, declared: Declared): Generator<string> {
  yield* inTable(subject, `${path}on`, handlers.on, "message", declared.messages)
  yield* inTable(subject, `${path}onTimer`, handlers.onTimer, "timer", declared.timers)
  for (const hook of ["onStart", "onDrained"] as const) {
    const handler = handlers[hook]
    if (handler !== undefined && !Predicate.isFunction(handler)) yield `${subject}: ${path}${hook} must be a function`
  }
}

/** The handlers that could never run. `modes` is `undefined` if the names of the modes are not known. */
export function* inHandlers(
  subject: string,
  handlers: Handlers,
  declared: Declared,
  modes: Names | undefined,
): Generator<string> {
  yield* inMode(subject, "", handlers, declared)
  for (const [mode, own] of Object.entries(handlers.modes ?? {})) {
    if (modes !== undefined) yield* unknownNames(subject, "mode", [mode], modes)
    if (!Predicate.isObject(own)) return yield `${subject}: modes.${mode} must be an object such as { on, onTimer }`
    yield* unknownOptions(subject, own, ["on", "onTimer", "onDrained"], `modes.${mode}.`)
    yield* inMode(subject, `modes.${mode}.`, own, declared)
  }
}

/** The messages and timers that have no handler in any mode. */
export function* unhandled(subject: string, handlers: Handlers, { messages, timers }: Declared): Generator<string> {
  const tables = [handlers, ...Object.values(handlers.modes ?? {})]
  for (const [option, what, names] of [["on", "message", messages], ["onTimer", "timer", timers]] as const) {
    for (const name of names.filter((name) => tables.every((table) => !Predicate.hasProperty(table[option], name)))) {
      yield `${subject} never handles its ${what} "${name}": add a handler to "${option}", in some mode or in all`
    }
  }
}

const tagsIn = (ast: SchemaAST.AST): ReadonlyArray<unknown> => {
  if (SchemaAST.isUnion(ast)) return ast.types.flatMap(tagsIn)
  const tag = SchemaAST.isObjects(ast) ? ast.propertySignatures.find(({ name }) => name === "_tag")?.type : undefined
  return [tag !== undefined && SchemaAST.isLiteral(tag) ? tag.literal : undefined]
}

/** The tags of a union of tagged structs; `undefined` for any other Schema. */
export const tagsOf = ({ ast }: Schema.Top): Names | undefined => {
  const tags = tagsIn(ast)
  return tags.every(Predicate.isString) ? tags : undefined
}

/** Whether a handler has returned a program. */
export const isProgram = (value: unknown): boolean => Predicate.hasProperty(value, "next")

/** The mistake of a handler that has returned something else. */
export const noProgram = (handler = "the handler"): string =>
  `${handler} returned no program: write it as a generator (function*), or return Role.ignore(state)`

/** Fails the step of a handler that has returned no program. */
export const failWithoutProgram = (handler?: string): never => {
  throw new TypeError(noProgram(handler))
}

/** Whether a node may skip its checks of a role. If the two names disagree, as in a changed copy of a role, it checks. */
export const isUnchecked = (
  { unchecked, vouched }: { readonly unchecked?: boolean; readonly vouched?: boolean },
): boolean => (unchecked ?? vouched) === true && vouched !== false
