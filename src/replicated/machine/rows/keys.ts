/**
 * Keys as printable ASCII that sorts as they do. No such text is the start of another, so the entry of an index is two in a row.
 *
 *     false, true    b0␣  b1␣
 *     a number       n, its 64 bits in hexadecimal without trailing zeros, ␣. The sign is flipped, or all bits if it is negative.
 *     a string       s, its UTF-16 units, ␣. Those below # are ! and two hexadecimal digits; those above | are } and four.
 *     a tuple        t, its parts, ␣
 *
 * @module
 */
import { Array as Arr, String as Str } from "effect"
import { type Interval, under } from "../../../model/RowStore.ts"
import type { Entry } from "../../../model/table/Contents.ts"
import type { Key, Part, Span } from "../../../model/table/Key.ts"

const bits = new DataView(new ArrayBuffer(8))
const sign = 0x80000000

const hex = (number: number, digits: number): string => (number >>> 0).toString(16).padStart(digits, "0")

/** `toString(16)` is slow for numbers of 32 bits, and each key with a number needs two. */
const hexOfByte = Arr.makeBy(256, (byte) => hex(byte, 2))

const ofNumber = (number: number): string => {
  // Adding 0 turns -0 into 0.
  bits.setFloat64(0, number + 0)
  const flipped = number < 0 ? -1 : 0
  bits.setInt32(0, bits.getInt32(0) ^ (flipped | sign))
  bits.setInt32(4, bits.getInt32(4) ^ flipped)
  let last = 7
  while (last > 0 && bits.getUint8(last) === 0) last--
  let text = ""
  for (let at = 0; at <= last; at++) text += hexOfByte[bits.getUint8(at)]
  return bits.getUint8(last) % 16 === 0 ? text.slice(0, -1) : text
}

const toNumber = (text: string): number => {
  const [digits, flipped] = [text.padEnd(16, "0"), text < "8" ? -1 : 0]
  bits.setInt32(0, parseInt(digits.slice(0, 8), 16) ^ (flipped | sign))
  bits.setInt32(4, parseInt(digits.slice(8), 16) ^ flipped)
  return bits.getFloat64(0)
}

const escape = (unit: string): string =>
  unit < "#" ? `!${hex(unit.charCodeAt(0), 2)}` : `}${hex(unit.charCodeAt(0), 4)}`
const unescape = (text: string): string => String.fromCharCode(parseInt(text.slice(1), 16))

const unescaped = (text: string): string => /[!}]/.test(text) ? text.replace(/!..|}..../g, unescape) : text

/** A key without its last space. */
const startOf = (key: Key): string =>
  typeof key === "string"
    ? `s${/[^#-|]/.test(key) ? key.replace(/[^#-|]/g, escape) : key}`
    : typeof key === "number"
    ? `n${ofNumber(key)}`
    : typeof key === "boolean"
    ? `b${Number(key)}`
    : `t${key.map(encode).join("")}`

export const encode = (key: Key): string => `${startOf(key)} `

const toPart = (text: string): Part =>
  text[0] === "s" ? unescaped(text.slice(1)) : text[0] === "n" ? toNumber(text.slice(1)) : text === "b1"

/** The key with which a text begins. */
export const decode = (text: string): Key =>
  text[0] === "t"
    ? Arr.map(Str.split(text.slice(1, text.indexOf("  ")), " "), toPart)
    : toPart(text.slice(0, text.indexOf(" ")))

/** The two keys in a text. */
export const decodeEntry = (text: string): Entry => ({
  indexKey: decode(text),
  key: decode(text.slice(text[0] === "t" ? text.indexOf("  ") + 2 : text.indexOf(" ") + 1)),
})

/** A bound may have only the first parts of a tuple. */
const leading = (bound: Key): Interval => under(typeof bound === "object" ? startOf(bound) : encode(bound))

/** The keys of a span within a space. */
export const intervalOf = (
  space: string,
  { index, range: { after, equals, gt, gte, lt, lte, prefix }, reverse }: Span,
): Interval => {
  let [from, to] = ["", "~"]
  const narrow = (by: Partial<Interval>) => {
    if (by.from !== undefined && by.from > from) from = by.from
    if (by.to !== undefined && by.to < to) to = by.to
  }
  if (equals !== undefined) narrow(under(encode(equals)))
  if (prefix !== undefined) narrow(typeof prefix === "string" ? under(startOf(prefix)) : leading(prefix))
  if (gt !== undefined) narrow({ from: leading(gt).to })
  if (gte !== undefined) narrow({ from: leading(gte).from })
  if (lt !== undefined) narrow({ to: leading(lt).from })
  if (lte !== undefined) narrow({ to: leading(lte).to })
  if (after !== undefined) {
    const passed = under((index === undefined ? "" : encode(after[0])) + encode(after[1]))
    narrow(reverse ? { to: passed.from } : { from: passed.to })
  }
  return { from: space + from, to: space + to }
}

/** The space of a table's rows, or of one of its indexes. */
export const spaceOf = (table: number, index: string | undefined): string =>
  index === undefined ? `${table}:` : `${table}.${index.replace(/\W/g, escape)}:`

/** What a space is for. */
export const ownerOf = (space: string): { readonly table: number; readonly index: string | undefined } => ({
  table: parseInt(space),
  index: /\.(.*):/.exec(space)?.[1]?.replace(/!..|}..../g, unescape),
})
