/**
 * Builds the flags of commands.
 *
 * @module
 */
import { Config, Duration, Schema } from "effect"
import { Flag } from "effect/cli"
import { DurationInWords, durations } from "../../serve/settings/duration.ts"
import { variableOf } from "../../serve/settings/load.ts"
import { defaultProtocol } from "../../serve/settings/settings.ts"

/** A flag with a text. `metavar` stands for the text in the help. */
export const text = (name: string, metavar: string, what: string): Flag.Flag<string> =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(what))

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

/** A description with the default. */
export const withOtherwise = (what: string, otherwise: string | number): string => `${what} (default: ${otherwise})`

const inWords = Schema.decodeOption(DurationInWords)

/** A flag with a duration, in words. */
export const anyDuration = (name: string, what: string): Flag.Flag<Duration.Duration> =>
  Flag.filterMap(text(name, "DURATION", what), inWords, () => durations)

/** A duration with a default. */
export const duration = (
  name: string,
  what: string,
  otherwise: `${number} seconds`,
): Flag.Flag<Duration.Duration> =>
  anyDuration(name, withOtherwise(what, otherwise)).pipe(Flag.withDefault(Duration.fromInputUnsafe(otherwise)))

/** A flag with a whole number from 1 to `most`. */
export const count = (
  name: string,
  metavar: string,
  what: string,
  most: number = Number.MAX_SAFE_INTEGER,
): Flag.Flag<number> =>
  Flag.Int(name).pipe(
    Flag.withMetavar(metavar),
    Flag.withDescription(what),
    Flag.filter((value) => value > 0 && value <= most, () => `a whole number from 1 to ${most}`),
  )

/** A count with a default. */
export const countOr = (
  otherwise: number,
  ...[name, metavar, what, most]: Parameters<typeof count>
): Flag.Flag<number> => count(name, metavar, withOtherwise(what, otherwise), most).pipe(Flag.withDefault(otherwise))

/** The protocol of the nodes that a command starts. */
export const protocol: Flag.Flag<string> = text(
  "protocol",
  "NAME",
  withOtherwise(
    "The protocol by which the nodes agree, such as raft or one of your own [env: SYNOD_PROTOCOL]",
    defaultProtocol,
  ),
).pipe(Flag.withFallbackConfig(Config.String(variableOf("protocol"))), Flag.withDefault(defaultProtocol))
