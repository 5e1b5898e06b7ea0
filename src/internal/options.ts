/**
 * Checks the options of public functions. Node and Deno run TypeScript without a type check, so types alone do not catch
 * a misspelled name or a value of the wrong form.
 *
 * @module
 */
import { Duration, Option, Predicate } from "effect"

const units = ["weeks", "days", "hours", "minutes", "seconds", "milliseconds", "microseconds", "nanoseconds"]

/** Effect takes any object for a duration, and ignores the fields that it does not know. */
const isDuration = (value: unknown): boolean =>
  Predicate.isObject(value) && !Duration.isDuration(value)
    ? Object.keys(value).some((unit) => units.includes(unit))
    : Option.isSome(Duration.fromInput(value as Duration.Input))

const kinds = {
  any: { is: () => true, words: "anything" },
  array: { is: Array.isArray, words: "an array" },
  boolean: { is: Predicate.isBoolean, words: "true or false" },
  duration: { is: isDuration, words: `a duration, such as "10 seconds" or "500 millis"` },
  function: { is: Predicate.isFunction, words: "a function" },
  number: { is: Predicate.isNumber, words: "a number" },
  object: { is: (value: unknown) => Predicate.isObject(value) || Predicate.isFunction(value), words: "an object" },
  string: { is: Predicate.isString, words: "a string" },
  unlisted: { is: () => true, words: "anything" },
}

/** The form of an option that has nested options if it is an object, and may also be something else. */
export class IfObject {
  readonly table: Table

  constructor(table: Table) {
    this.table = table
  }
}

type Form = keyof typeof kinds | ReadonlyArray<string> | Table
type Table = { readonly [name: string]: Form | IfObject }

type FormOf<A> = [A] extends [boolean] ? "boolean"
  : [A] extends [number] ? "number"
  : [A] extends [string] ? "string" | ReadonlyArray<A>
  : [A] extends [ReadonlyArray<unknown>] ? "array"
  : [A] extends [(...args: never) => unknown] ? "function"
  : [A] extends [object] ? "object" | Forms<A>
  : [A] extends [Duration.Input] ? "duration"
  : never

/**
 * The form of each option of `O`: a kind of value, the strings to choose from, or the forms of nested options.
 *
 * - `"any"`: the option has several forms, or its function checks it.
 * - `"unlisted"`: a spread may bring this field along, but no message suggests it.
 */
export type Forms<O> = {
  readonly [Name in keyof O & string]: FormOf<Exclude<O[Name], undefined>> | "any" | "unlisted" | IfObject
}

/**
 * Which faults a function refuses. It warns of the others. The types rule out a wrong form. But they allow a larger
 * object, so an unknown name may be harmless, however much it looks like a misspelling.
 *
 * - `"misspellings"`: wrong forms, and a name that seems to stand for an option that is not given. For a check, which would
 *   otherwise pass without judging what it was asked to.
 * - A list: the same, but only for these options and those within them. For options that keep callers out.
 */
export type Refuses = "all" | "misspellings" | ReadonlyArray<string> | "wrong forms" | "none"

interface Fault {
  readonly isWrongForm: boolean
  /** The path of what an unknown name seems to ask for, unless that is given too. */
  readonly meant?: string | undefined
}

type Report = (problem: string, fault: Fault) => void

/** Whether one character is added, lost or changed, or two neighbours are swapped. */
export const isOneTypoApart = (one: string, other: string): boolean => {
  let same = 0
  while (same < one.length && one[same] === other[same]) same++
  const a = one.slice(same)
  const b = other.slice(same)
  return a.slice(1) === b || a === b.slice(1) || a.slice(1) === b.slice(1) || a === `${b[1]}${b[0]}${b.slice(2)}`
}

const plain = (name: string): string => name.toLowerCase().replace(/[-_]/g, "")

/** Short names such as `id` and `ip` are one typo apart by chance. */
export const misspells = (name: string, known: string): boolean =>
  plain(name) === plain(known) || (Math.max(name.length, known.length) > 3 && isOneTypoApart(plain(name), plain(known)))

/** As `timeoutMs` resembles `timeout`, and `ttl` resembles `timeToLive`. */
const resembles = (name: string, known: string): boolean =>
  Math.min(name.length, known.length) > 2 &&
  (name.startsWith(known) || plain(known).includes(plain(name)) || plain(known.replace(/\B[a-z]/g, "")) === name)

/** Other names that people try for some of our options. */
const synonyms = new Map(Object.entries({
  tls: /^(ssl|https|tsl$)/,
  authority: /^(ca|cacert|clientca)$/,
  token: /^(auth|authorization|bearer|password|apikey)$/,
  operatortoken: /^(admin|op)(token|key|secret|password)$/,
  clientcertificate: /^(tls|ssl|https)?cert(ificate)?(file|path)?$/,
  clientkey: /^(tls|ssl|https)key(file|path)?$/,
  restarts: /^crash/,
}))

/** Whether a name is a close relative of a known one: misspelled, cut short, with a word added, or a synonym. */
const standsFor = (name: string, known: string): boolean => {
  const one = plain(name)
  const other = plain(known)
  const isCutShort = other.startsWith(one) && one.length > 2 && 2 * one.length >= other.length
  const isExtended = other.length > 2 && (one.startsWith(other) || one.endsWith(other))
  const isTwoTyposApart = other.length > 6 && one.length < 2 * other.length &&
    Array.from(one).some((_, at) =>
      isOneTypoApart(one.slice(0, at) + one.slice(at + 1), other) ||
      isOneTypoApart(one.slice(0, at) + other.charAt(at) + one.slice(at), other)
    )
  return misspells(name, known) || isCutShort || isExtended || isTwoTyposApart ||
    synonyms.get(other)?.test(one) === true
}

/** The known name that an unknown one seems to stand for. */
export const meantBy = (name: string, known: ReadonlyArray<string>): string | undefined =>
  known.find((one) => misspells(name, one)) ??
    known.toSorted((a, b) => b.length - a.length).find((one) => standsFor(name, one))

/** A sentence to append, which suggests the known name that is like this one. Empty if there is none. */
export const didYouMean = (name: string, known: ReadonlyArray<string>, path = ""): string => {
  const meant = meantBy(name, known) ?? known.find((one) => resembles(name, one))
  return meant === undefined ? "" : `. Did you mean "${path}${meant}"?`
}

/** The problem with a name that is not among the known ones, and its cure. `path` leads to it, as in "tls.". */
export const noOption = (name: string, known: ReadonlyArray<string>, path = ""): string =>
  `no option ${JSON.stringify(path + name)}: use ${known.join(", ")}${didYouMean(name, known, path)}`

/** Shows a value only where it cannot be a secret. */
const describe = (value: unknown, form: Form): string => {
  if (value === null) return "null"
  if (Predicate.isString(value) && (form === "duration" || isChoice(form))) return JSON.stringify(value)
  return Array.isArray(value) ? "an array" : Predicate.isObject(value) ? "an object" : `a ${typeof value}`
}

const isChoice = (form: Form): form is ReadonlyArray<string> => Array.isArray(form)

const fits = (value: unknown, form: Form): boolean => {
  if (Predicate.isString(form)) return kinds[form].is(value)
  return isChoice(form) ? form.some((one) => one === value) : Predicate.isObject(value) && !Duration.isDuration(value)
}

const namesIn = (table: Table): ReadonlyArray<string> => Object.keys(table).filter((name) => table[name] !== "unlisted")

const mustBe = (form: Form, value: unknown): string => {
  const words = Predicate.isString(form)
    ? kinds[form].words
    : isChoice(form)
    ? form.map((one) => `"${one}"`).join(" or ")
    : `an object such as { ${namesIn(form).join(", ")} }`
  return `must be ${words}, but got ${Duration.isDuration(value) ? "a duration" : describe(value, form)}`
}

/** What an unknown option seems to ask for in vain: a known one that is not given, or an invariant of its own. */
const meantIn = (options: { readonly [name: string]: unknown }, name: string, table: Table): string | undefined => {
  const value = options[name]
  const like = meantBy(name, namesIn(table))
  if (like === undefined || options[like] !== undefined) {
    return [value].flat().some(Predicate.hasProperty("holds")) ? name : undefined
  }
  return table[like] !== "function" || Predicate.isFunction(value) ? like : undefined
}

const visit = (options: unknown, table: Table, path: string, report: Report): void => {
  if (!Predicate.isObject(options)) return
  for (const name of Object.keys(options)) {
    const value = options[name]
    if (value === undefined) continue
    const form = Object.hasOwn(table, name) ? table[name] : undefined
    if (form === undefined) {
      const meant = meantIn(options, name, table)
      report(`there is ${noOption(name, namesIn(table), path)}`, { isWrongForm: false, meant: meant && path + meant })
    } else if (form instanceof IfObject) visit(value, form.table, `${path}${name}.`, report)
    else if (!fits(value, form)) report(`the option "${path}${name}" ${mustBe(form, value)}`, { isWrongForm: true })
    else if (!Predicate.isString(form) && !isChoice(form)) visit(value, form, `${path}${name}.`, report)
  }
}

const warned = new Set<string>()

/** Names may come from a program's data, so there may be no end to them. */
const maxWarnings = 1000

/** Prints a warning, unless it has been printed before. */
export const warnOnce = (warning: string): void => {
  if (warned.has(warning) || warned.size === maxWarnings) return
  warned.add(warning)
  console.warn(warning)
}

const isRefused = ({ isWrongForm, meant }: Fault, refuses: Refuses): boolean => {
  if (refuses === "all" || refuses === "none") return refuses === "all"
  if (isWrongForm || meant === undefined || refuses === "wrong forms") return isWrongForm
  return refuses === "misspellings" || refuses.some((name) => `${meant}.`.startsWith(`${name}.`))
}

/** The first fault that the function named `subject` refuses in its options. It warns once of each that it tolerates. */
export const problemWithOptions = <O extends object>(
  subject: string,
  options: O | undefined,
  forms: NoInfer<Forms<O>>,
  refuses: Refuses = "wrong forms",
): string | undefined => {
  if (options === undefined) return undefined
  // The compiler cannot reduce `Forms` while `O` is unknown.
  const table = forms as Table
  let refusal: string | undefined
  const report: Report = (problem, fault) => {
    if (isRefused(fault, refuses)) refusal ??= `${subject}: ${problem}`
    else warnOnce(`${subject}: ${problem}`)
  }
  if (fits(options, table)) visit(options, table, "", report)
  else report(`the options ${mustBe(table, options)}`, { isWrongForm: true })
  return refusal
}

/** Throws what `problemWithOptions` finds. */
export const checkOptions = <O extends object>(
  subject: string,
  options: O | undefined,
  forms: NoInfer<Forms<O>>,
  refuses?: Refuses,
): void => {
  const problem = problemWithOptions(subject, options, forms, refuses)
  if (problem !== undefined) throw new TypeError(problem)
}

/** The part of its options that one public function passes on to another, which would warn of the rest. */
export const only = <O extends object, F extends object>(forms: F, options: O): Pick<O, keyof F & keyof O> =>
  Object.fromEntries(Object.entries(options).filter(([name]) => name in forms)) as Pick<O, keyof F & keyof O>
