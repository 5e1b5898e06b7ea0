/**
 * The usual command line of a node: `serve`, and flags that each have a value. A node that starts with one keeps neither `effect/cli`
 * nor any other command in memory. All other lines, such as those with a mistake, are left to `effect/cli`.
 *
 * @module
 */
import process from "node:process"
import { Array as Arr, Effect, type LogLevel, Record, References } from "effect"
import { ReadFile } from "../../internal/files.ts"
import { checkEnvironment, flagOf, type Sources } from "../../serve/settings/load.ts"
import { settings } from "../../serve/settings/settings.ts"
import { makeReadFile } from "../pipes.ts"
import * as Modules from "./modules.ts"

export interface ServeLine extends Omit<Sources, "environment"> {
  readonly logLevel: LogLevel.LogLevel | undefined
}

const flagsOfSettings = Record.map(settings, (_, name) => `--${flagOf(name)}`)
const known = new Set([...Record.values(flagsOfSettings), "--config", "--log-level"])

const logLevels = new Map<string, LogLevel.LogLevel>([
  ["debug", "Debug"],
  ["info", "Info"],
  ["warn", "Warn"],
  ["error", "Error"],
])

/** The values by their flags, if each flag is known, has a value, and comes once. */
const valuesOf = (words: ReadonlyArray<string>): ReadonlyMap<string, string> | undefined => {
  const apart = words.flatMap((word) => /^(--[^=]+)=(.*)$/s.exec(word)?.slice(1) ?? word)
  const values = new Map<string, string>()
  for (const [flag, value] of Arr.chunksOf(apart, 2)) {
    if (!known.has(flag) || values.has(flag) || !value || value.startsWith("-")) return undefined
    values.set(flag, value)
  }
  return values
}

/** Returns `undefined` for any other line. */
export const read = ([command, ...words]: ReadonlyArray<string>): ServeLine | undefined => {
  const values = command === "serve" ? valuesOf(words) : undefined
  if (values === undefined) return undefined
  const level = values.get("--log-level")
  if (level !== undefined && !logLevels.has(level)) return undefined
  const given = Record.map(flagsOfSettings, (flag) => values.get(flag))
  return {
    flags: Record.filter(given, (value) => value !== undefined),
    file: values.get("--config"),
    logLevel: level === undefined ? undefined : logLevels.get(level),
  }
}

/** An upgrade may have removed the program's files since its start. Then the failure is logged as it is. */
const show = <E>(error: E) =>
  Effect.flatMap(Effect.catchDefect(Modules.ending, () => Effect.fail(error)), ({ showFailure }) => showFailure(error))

export const run = ({ file, flags, logLevel }: ServeLine) =>
  checkEnvironment.pipe(
    Effect.andThen(Modules.serve),
    Effect.flatMap(({ serve }) => serve({ flags, environment: process.env, file })),
    Effect.catch(show),
    Effect.updateService(References.MinimumLogLevel, (level) => logLevel ?? level),
    Effect.provideServiceEffect(ReadFile, makeReadFile),
  )
