/**
 * Turns values into text that hides nothing, and reads the JSON that people type.
 *
 * @module
 */
import type { Schema } from "effect"
import { type Element, make } from "./dom.ts"

/** Splits a text. Each second part is a character that is invisible, or that moves the text around it. */
export const splitAtHidden = (text: string): ReadonlyArray<string> =>
  // A joiner after an emoji is part of the picture.
  text.split(/((?!(?<=[\p{Extended_Pictographic}\p{EMod}]\uFE0F?)\u200D)[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/u)

/** A character as JSON escapes it. */
export const escaped = (character: string): string =>
  character < " "
    ? JSON.stringify(character).slice(1, -1)
    : character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)

/** Somebody else's text, cut to a length. Its direction does not affect its neighbours. */
export const plain = (text: string, maxLength = 2000): Element => {
  const start = text.length > maxLength ? `${text.slice(0, maxLength).replace(/\p{Cs}$/u, "")}…` : text
  return make("bdi", {}, ...splitAtHidden(start).map((part, at) => at % 2 ? make("mark", {}, escaped(part)) : part))
}

/** Indented JSON without hidden characters. It parses to the same value. */
export const jsonOf = (value: Schema.Json): string =>
  splitAtHidden(JSON.stringify(value, null, 2)).map((part, at) => at % 2 && part !== "\n" ? escaped(part) : part).join(
    "",
  )

/** Parses JSON. Throws if a number is too large to keep its digits. */
export const parseExactly = (text: string): Schema.Json =>
  JSON.parse(text, (_, value: unknown, { source = "" }: { readonly source?: string } = {}) => {
    if (typeof value !== "number" || source === `${value}`) return value
    if (Number.isFinite(value) && (!/^-?\d+$/.test(source) || BigInt(source) === BigInt(value))) return value
    throw new Error(`the number ${source} would become ${value}. If the field is a bigint, put it in quotes`)
  })

export const isRecord = (value: Schema.Json | undefined): value is Schema.JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value)

export const whole = (count: number): string => count.toLocaleString("en", { maximumFractionDigits: 0 })

export const amount = (count: number, noun: string): string => `${whole(count)} ${noun}${count === 1 ? "" : "s"}`

export const rounded = (value: number): string =>
  value < 10 ? value.toLocaleString("en", { maximumSignificantDigits: 2 }) : whole(value)

export const sizeInWords = (bytes: number): string => {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 4)
  return `${rounded(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`
}

export const timeOfDay = (): string => new Date().toLocaleTimeString("en-GB")
