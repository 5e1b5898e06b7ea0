/**
 * The flags of commands, and how to tell them from texts that begin with a hyphen.
 *
 * @module
 */
import { Config, Duration, Effect, Option, Schema } from "effect"
import { Argument, Command, Flag, GlobalFlag } from "effect/cli"
import { variableOf } from "../../serve/settings/load.ts"
import { defaultProtocol } from "../../serve/settings/settings.ts"
import { DurationInWords, durations } from "../../serve/settings/units.ts"
import { Json } from "../output.ts"

/** A flag with a text. `metavar` stands for the text in the help. */
export const text = (name: string, metavar: string, what: string): Flag.Flag<string> =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(what))

/** An argument with a text. */
export const argument = (name: string, what: string): Argument.Argument<string> =>
  Argument.withDescription(Argument.String(name), what)

/** Lets a flag be left out. */
export const orUndefined = <A>(flag: Flag.Flag<A>): Flag.Flag<A | undefined> =>
  Flag.map(Flag.optional(flag), Option.getOrUndefined)

/** The names of the flags that take no value: those of `effect/cli`, and those made here. */
export const switches: Set<string> = new Set(["help", "version", "wizard"])

/** A flag without a value. */
export const boolean = (name: string, what: string): Flag.Flag<boolean> => {
  switches.add(name)
  return Flag.Boolean(name).pipe(
    // Otherwise a following "y", "n", "on", "1" or the like would become its value, even if it names a key, lock or
    // file.
    Flag.withOptionalValue("true"),
    Flag.withDescription(what),
    // It may be given twice, for example by a shell alias and by hand.
    Flag.atLeast(0),
    Flag.map((given) => given.at(-1) ?? false),
  )
}

export const withDefaultText = (what: string, otherwise: string | number): string => `${what} (default: ${otherwise})`

export const textOr = (otherwise: string, name: string, metavar: string, what: string): Flag.Flag<string> =>
  Flag.withDefault(text(name, metavar, withDefaultText(what, otherwise)), otherwise)

const inWords = Schema.decodeOption(DurationInWords)

/** A flag with a duration, in words. */
export const anyDuration = (name: string, what: string): Flag.Flag<Duration.Duration> =>
  Flag.filterMap(text(name, "DURATION", what), inWords, () => durations)

export const duration = (
  name: string,
  what: string,
  otherwise: `${number} seconds`,
): Flag.Flag<Duration.Duration> =>
  anyDuration(name, withDefaultText(what, otherwise)).pipe(Flag.withDefault(Duration.fromInputUnsafe(otherwise)))

/** A duration in whole seconds, whose unit may be left out. */
export const wholeSeconds = (name: string, what: string): Flag.Flag<number> =>
  Flag.filterMap(
    text(name, "DURATION", what),
    (given) =>
      inWords(given.replace(/\d$/, "$&s")).pipe(Option.map(Duration.toSeconds), Option.filter(Number.isSafeInteger)),
    () => "a whole number of seconds above 0, such as 30, 30s or 2m",
  )

/** A flag with any whole number. */
export const integer = (name: string, metavar: string, what: string): Flag.Flag<number> =>
  Flag.Int(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(what))

/** A flag with a whole number from 1 to `max`. */
export const count = (
  name: string,
  metavar: string,
  what: string,
  max: number = Number.MAX_SAFE_INTEGER,
): Flag.Flag<number> =>
  integer(name, metavar, what).pipe(
    Flag.filter((value) => value > 0 && value <= max, () => `a whole number from 1 to ${max}`),
  )

export const countOr = (
  otherwise: number,
  ...[name, metavar, what, max]: Parameters<typeof count>
): Flag.Flag<number> => count(name, metavar, withDefaultText(what, otherwise), max).pipe(Flag.withDefault(otherwise))

/** The protocol of the nodes that a command starts. */
export const protocol: Flag.Flag<string> = text(
  "protocol",
  "NAME",
  withDefaultText(
    "The protocol by which the nodes agree, such as raft or one of your own [env: SYNOD_PROTOCOL]",
    defaultProtocol,
  ),
).pipe(Flag.withFallbackConfig(Config.String(variableOf("protocol"))), Flag.withDefault(defaultProtocol))

/** The flag after the command's name. */
export const json: Flag.Flag<boolean> = boolean("json", "Print JSON, one value per line")

/**
 * The flag before the command's name, where only global flags are allowed. It is hidden, because shells do not complete
 * those.
 */
const before = GlobalFlag.Setting("json")({ flag: Flag.withHidden(json) })

/** Makes a command print JSON if the flag is given, before its name or after it. */
export const withJson = <Name extends string, Input extends { readonly json: boolean }, Context, E, R>(
  command: Command.Command<Name, Input, Context, E, R>,
) =>
  command.pipe(
    Command.provideEffect(Json, ({ json }: Input) => Effect.map(before, (before) => before || json)),
    Command.withGlobalFlags([before]),
  )

// ---------------------------------------------------------------------------------------------------------------------
// Words of a command line that begin with "-". Each is a flag, the value of one, or a text such as a key.

const takesValue = (word: string): boolean => /^--[^=]+$/.test(word) && !switches.has(word.replace(/^--(no-)?/, ""))

/**
 * Joins each flag to its value with "=", because `effect/cli` does not accept a value that begins with "-" as a word of
 * its own.
 */
export const joinValues = (words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const all: Array<string> = []
  for (let at = 0; at < words.length; at++) {
    const [word = "", next] = words.slice(at, at + 2)
    if (word === "--") return [...all, ...words.slice(at)]
    const isJoined = takesValue(word) && next !== undefined && next !== "--"
    all.push(isJoined ? `${word}=${next}` : word)
    if (isJoined) at++
  }
  return all
}

/** The words before `--`, which may be flags. */
const flagged = (words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const end = words.indexOf("--")
  return end === -1 ? words : words.slice(0, end)
}

const textsOf = (words: ReadonlyArray<string>): ReadonlyArray<string> =>
  flagged(words).filter((word) => !word.startsWith("-"))

/** The names of the commands at the start of a line, from the outermost to the innermost. */
export const pathOf = ({ subcommands }: Command.Command.Any, words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const [name, ...rest] = textsOf(words)
  const next = subcommands.flatMap(({ commands }) => commands).find((command) => command.name === name)
  return next === undefined ? [] : [next.name, ...pathOf(next, rest)]
}

const isHelp = (word: string): boolean => word === "--help" || word === "-h"

/**
 * Moves a word such as `-v` behind `--` if it follows the key of `kv put` or `kv cas`, and there is no other value.
 * `-h` stays a flag, so that asking for help never overwrites a value.
 */
export const markValue = (words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const [group, command, key, ...others] = textsOf(words)
  const lacksValue = group === "kv" && (command === "put" || command === "cas") && others.length === 0
  if (!lacksValue || key === undefined || words.includes("--")) return words
  const at = words.lastIndexOf(key)
  const value = words[at + 1] ?? ""
  return /^-[^-]/.test(value) && !isHelp(value) ? [...words.toSpliced(at, 2), "--", key, value] : words
}

/** Flags such as `--help`, `-v` and `-xvf`: the program describes itself instead of running a command. */
const isQuestion = (word: string): boolean => /^(--(no-)?(help|version|wizard|completions)(=|$)|-[^-=]*[hv])/.test(word)

/**
 * Whether it is unclear if a line asks for help or the like, because the flag may be meant as a text such as a key. If
 * a command has no texts, only a question for its help is clear, since commands have no version.
 */
export const isUnclear = (path: ReadonlyArray<string>, words: ReadonlyArray<string>): boolean => {
  const questions = flagged(words).filter(isQuestion)
  const hasTexts = words.includes("--") || textsOf(words).length > path.length
  return questions.length > 0 && (hasTexts || !questions.every(isHelp))
}

export const hasSameHandlers: Flag.Flag<boolean> = boolean(
  "same-handlers",
  "For a backup of Mencius that holds calls: confirm that your handlers are unchanged",
)
