/**
 * Lets a command be measured once, and turned into text once, on its way from its proposer to the wire and the disk.
 *
 * Roles see only the command itself. Its text is known here for as long as the proposer waits, so no log keeps a
 * second copy of its commands.
 *
 * @module
 */
import type { Schema } from "effect"
import { InFlight } from "../internal/InFlight.ts"
import * as JsonLength from "./JsonLength.ts"

interface Known {
  readonly length: number
  text: string | undefined
}

const known = new InFlight<unknown, Known>()

/** For a shorter command, finding it in a message takes as long as writing it again. */
const minLength = 16_384

/** How deep a command may lie in a message. One that lies deeper is written again. */
const maxDepth = 6

/** Remembers a command of this `JsonLength` until `forget` is called. It must not change meanwhile. */
export const remember = (command: Schema.Json, length: number): void => {
  if (length >= minLength && typeof command === "object") known.set(command, { length, text: undefined })
}

/** Drops what is known of a command. */
export const forget = (command: Schema.Json): void => void known.delete(command)

/** The `JsonLength` of a command. */
export const lengthOf = (command: Schema.Json): number => known.get(command)?.length ?? JsonLength.of(command)

/** Unlike `join`, this copies no characters. */
const listed = (texts: ReadonlyArray<string>): string => texts.reduce((list, text) => `${list},${text}`)

/** The text of a value that holds a known command, or `undefined` if it holds none. */
const around = (value: unknown, depth: number): string | undefined => {
  if (typeof value !== "object" || value === null) return undefined
  const found = known.get(value)
  if (found !== undefined) return found.text ??= JSON.stringify(value)
  if (depth === 0 || "toJSON" in value) return undefined
  const parts = Object.values(value)
  const texts = parts.map((part) => around(part, depth - 1))
  if (texts.every((text) => text === undefined)) return undefined
  // Like an array, an object may hold values that have no JSON.
  const textAt = (at: number): string | undefined => texts[at] ?? JSON.stringify(parts[at])
  if (Array.isArray(value)) {
    return parts.length === value.length ? `[${listed(parts.map((_, at) => textAt(at) ?? "null"))}]` : undefined
  }
  const properties = Object.keys(value).flatMap((name, at) => {
    const text = textAt(at)
    return text === undefined ? [] : [`${JSON.stringify(name)}:${text}`]
  })
  return `{${listed(properties)}}`
}

/** Returns what `JSON.stringify` does, but reuses the texts of known commands. */
export const stringify = (value: unknown): string =>
  (known.size === 0 ? undefined : around(value, maxDepth)) ?? JSON.stringify(value)
