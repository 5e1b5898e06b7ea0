/**
 * Lets a command carry its JSON, so that it is turned into text once. The wire and the journals splice that text in.
 *
 * On the wire, a tab stands on each side of such a command. `JSON.stringify` never writes a tab, so a receiver can cut the
 * command's text out of the frame and keep it for its own journal. To any other JSON parser, tabs are white space.
 *
 * A command gives its JSON up when it is decided, so a log holds no second copy of it, and no frame. Roles see a plain list.
 *
 * @module
 */
import { Predicate } from "effect"
import * as JsonLength from "./JsonLength.ts"

/** A shorter command carries nothing: writing it again takes less time than splicing it in. */
export const minLength = 12_288

/** How deep a command may lie in a message. One that lies deeper is written again. */
const maxDepth = 6

/** Makes its argument the instance, so that a subclass adds its private fields to that object. */
class Adopter {
  constructor(target: object) {
    return target
  }
}

/** A command with its JSON. The field is private, so no Schema, comparison or copy sees it, and freezing does not affect it. */
class Carrier extends Adopter {
  #json: (() => string) | undefined

  static attach(command: object, json: () => string): void {
    new Carrier(command).#json = json
  }

  static jsonOf(value: object): (() => string) | undefined {
    return #json in value ? value.#json : undefined
  }

  static release(value: object): void {
    if (#json in value) value.#json = undefined
  }
}

/** Lets a new command, if it is long, keep its JSON from the first time that it is written. It must never change. */
export const carrying = (command: ReadonlyArray<string>): ReadonlyArray<string> => {
  let json: string | undefined
  if (JsonLength.of(command) >= minLength) Carrier.attach(command, () => json ??= JSON.stringify(command))
  return command
}

/** Frees the JSON of a command, if it carries any. */
export const release = (command: unknown): void => {
  if (Array.isArray(command)) Carrier.release(command)
}

// ---------------------------------------------------------------------------------------------------------------------
// Writing.

const holdsCarrier = (value: unknown, depth: number): boolean => {
  if (depth < 0 || !Predicate.isObjectOrArray(value)) return false
  if (Array.isArray(value)) {
    return Carrier.jsonOf(value) !== undefined || value.some((item) => holdsCarrier(item, depth - 1))
  }
  for (const name in value) if (holdsCarrier(value[name], depth - 1)) return true
  return false
}

/** Like `JSON.stringify`, it returns `undefined` for a value that has no JSON. Unlike `join`, `+=` copies no characters. */
const write = (value: unknown, edge: string): string | undefined => {
  if (!Predicate.isObjectOrArray(value) || !holdsCarrier(value, maxDepth) || "toJSON" in value) {
    return JSON.stringify(value)
  }
  const json = Carrier.jsonOf(value)
  if (json !== undefined) return `${edge}${json()}${edge}`
  let list = ""
  if (Array.isArray(value)) {
    for (const item of value) list += `${list && ","}${write(item, edge) ?? "null"}`
    return `[${list}]`
  }
  for (const name of Object.keys(value)) {
    const text = write(value[name], edge)
    if (text !== undefined) list += `${list && ","}${JSON.stringify(name)}:${text}`
  }
  return `{${list}}`
}

/** Returns what `JSON.stringify` does, but copies the JSON that commands carry. */
export const stringify = (value: unknown): string | undefined => write(value, "")

/** Like `stringify`, with tabs around the JSON that commands carry, by which `parse` finds it. */
export const stringifyMarked = (value: unknown): string | undefined => write(value, "\t")

// ---------------------------------------------------------------------------------------------------------------------
// Reading.

/** Another node wrote this text, and a journal will copy it. So it is kept only if it is one line of strings, without padding. */
const parseCommand = (text: string, frameLength: number): unknown => {
  const value: unknown = JSON.parse(text)
  if (!Array.isArray(value) || !value.every(Predicate.isString)) return value
  if (text.includes("\n") || text.length > 6 * JsonLength.of(value)) return value
  // The text is a slice, which keeps its whole frame alive. If it is less than half of that, `join` makes a copy.
  const json = 2 * text.length > frameLength ? text : [text.slice(0, 1), text.slice(1)].join("")
  Carrier.attach(value, () => json)
  return value
}

/** Placeholders are strings that begin with NUL, which JSON can spell in only this way. */
const placeholderStart = '"\\u0000'

/** Parses each command, and the rest with placeholders for them. Throws if the tabs do not enclose values of the whole. */
const parseMarked = (text: string): unknown => {
  const commands = new Map<string, unknown>()
  const pieces = text.split("\t").map((piece, at) => {
    if (at % 2 === 1) commands.set(`\0${at}`, parseCommand(piece, text.length))
    else if (piece.includes(placeholderStart)) throw new SyntaxError("a string looks like a placeholder")
    return at % 2 === 1 ? `${placeholderStart}${at}"` : piece
  })
  let filled = 0
  const fill = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(fill)
    if (Predicate.isObject(value)) { for (const name in value) value[name] = fill(value[name]) }
    if (!Predicate.isString(value) || !value.startsWith("\0")) return value
    filled++
    return commands.get(value)
  }
  const whole = fill(JSON.parse(pieces.join("")))
  if (filled < commands.size) throw new SyntaxError("a placeholder is not a value")
  return whole
}

/** Returns and throws what `JSON.parse` does. The commands between tabs carry their JSON. */
export const parse = (text: string): unknown => {
  if (!text.includes("\t")) return JSON.parse(text)
  try {
    return parseMarked(text)
  } catch {
    // It may still be JSON, for example with tabs as plain white space.
    return JSON.parse(text)
  }
}
