/**
 * The formats of log lines. Any part of an entry may quote a client, so none may control a terminal or pass for another entry.
 *
 * @module
 */
import { Array, Console, Effect, Logger, type LogLevel, Redactable, References } from "effect"
import { builtin, hasBuiltins } from "./builtin.ts"
import { escape, escapeLines } from "./escape.ts"
import { textOfCause } from "./messageOf.ts"

type Format = "text" | "json"

const colours: { readonly [Level in LogLevel.LogLevel]?: "green" | "yellow" | "red" } = {
  Info: "green",
  Warn: "yellow",
  Error: "red",
  Fatal: "red",
}

const textOf = (value: unknown): string =>
  typeof value === "string" ? value : builtin("node:util").inspect(Redactable.redact(value), { depth: 4 })

const timeOf = (date: Date): string =>
  `${date.toTimeString().slice(0, 8)}.${`${date.getMilliseconds()}`.padStart(3, "0")}`

/** Like Effect's pretty logger, which prints text as it is. A bar marks each further line of an entry. */
const text = Logger.make<unknown, void>(({ cause, date, fiber, logLevel, message }) => {
  const parts = [
    ...Array.ensure(message).map(textOf),
    ...cause.reasons.length === 0 ? [] : [textOfCause(cause)],
    ...Object.entries(fiber.getRef(References.CurrentLogAnnotations)).map(([key, value]) => `${key}: ${textOf(value)}`),
  ]
  const spans = fiber.getRef(References.CurrentLogSpans).map(([label, atMs]) => ` ${label}=${date.getTime() - atMs}ms`)
  const entry = escapeLines(`${spans.join("")}: ${parts.join("\n")}`).replaceAll("\n", "\n  | ")
  const process = builtin("node:process")
  const [method, stream] = fiber.getRef(Logger.LogToStderr)
    ? ["error", process.stderr] as const
    : ["log", process.stdout] as const
  const name = logLevel.toUpperCase()
  const level = stream.isTTY ? builtin("node:util").styleText(colours[logLevel] ?? "gray", name, { stream }) : name
  fiber.getRef(Console.Console)[method](`[${timeOf(date)}] ${level} (#${fiber.id})${entry}`)
})

/** JSON alone escapes only some control characters. */
const json = Logger.withConsoleLog(Logger.map(Logger.formatJson, escape))

export const loggers: { readonly [Name in Format]: Logger.Logger<unknown, void> } = { text, json }

/** Logs in this format in place of Effect's default one. Other loggers stay. */
export const logAs = (format: Format) => <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateService(
    effect,
    Logger.CurrentLoggers,
    (all) => new Set([...all].map((logger) => logger === Logger.defaultLogger ? loggers[format] : logger)),
  )

/** Makes a log entry that quotes others safe in a program that is no deployed node. A browser's console obeys no codes. */
export const logSafely = (entry: Effect.Effect<void>): Effect.Effect<void> => hasBuiltins ? logAs("text")(entry) : entry

/** Logs in the format of a node's settings. JSON also has the node's name. */
export const withFormat =
  ({ log, node }: { readonly log: Format; readonly node: string }) =>
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    logAs(log)(log === "json" ? Effect.annotateLogs(effect, { node }) : effect)
