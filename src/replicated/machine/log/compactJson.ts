/**
 * A short text for JSON that repeats itself, as a write set does: a value may be in a row, a change and an answer.
 *
 * The text is a flat JSON array. Strings, booleans, null and numbers from 0 on stand for themselves, and negative numbers are
 * codes. A string of some length is written once, and so are the names and the tag of each shape of object. Binary formats do
 * the same, but a command is JSON, and base64 would cost more than they save.
 *
 * Long strings stand beside the text. So they are not escaped twice, and the log shares their memory with the rows.
 *
 * @module
 */
import { Predicate, Record, type Schema } from "effect"
import { maxHashedLength, unshared } from "../../../internal/unshared.ts"
import { isObject, type Properties } from "../../../model/storable/freeze.ts"
import { setField } from "../stored/Stored.ts"

/** A code is a kind with a number. */
const codeOf = (kind: number, number: number): number => -1 - (4 * number + kind)

/** The kinds, each with what its number says, and what follows it. */
const repeated = 0 // which of the strings so far
const array = 1 // the length; the elements
const shaped = 2 // which shape; the values
const other = 3 // one of the following

const negative = 0 // a negative number follows
const beside = 1 // the next of the long strings
const newShape = 2 // plus the number of its names; a tag or null follows, then the names, then the values

/** The text, and the long strings. */
export type Texts = readonly [text: string, ...long: ReadonlyArray<string>]

const minLongLength = 64

/** A shorter string takes no more room than a reference to it. */
const minRepeatedLength = 8

/** Records can have any number of shapes with one first name. Later ones are found by all their names. */
const maxSimilarShapes = 16

/** The shapes of earlier texts are forgotten once their names have so many units. */
const maxRememberedLength = 16_384

/** The `_tag` of an object if that comes first, and the other names. */
export type Shape = readonly [tag: string | null, names: ReadonlyArray<string>]

/** A shape that some text has had. */
interface Known {
  readonly tag: string | null
  /** With `_tag`, if it has a tag. */
  readonly keys: ReadonlyArray<string>
  /** Its code, and the number of the last text in which that holds. */
  code: number
  holdsUntil: number
  /** The one that followed it last time. The calls of a batch are much alike, and so are batches. */
  successor: Known | undefined
}

const tagOf = (firstName: string | undefined, value: unknown): string | null =>
  firstName === "_tag" && typeof value === "string" ? value : null

/** An object is given by two arrays. A `for…in` would need none, but in some processes V8 takes five times as long for it. */
const hasShape = (keys: ReadonlyArray<string>, values: ReadonlyArray<unknown>, known: Known): boolean => {
  if (keys.length !== known.keys.length || tagOf(keys[0], values[0]) !== known.tag) return false
  for (let at = 0; at < keys.length; at++) if (keys[at] !== known.keys[at]) return false
  return true
}

/** The usual shapes, and those of recent texts. What it remembers saves time, and never changes a text. */
class Shapes {
  /** How many units their names have. */
  length = 0
  /** By tag, or else by first name. */
  private readonly similar = new Map<string | undefined, Array<Known>>()
  private last: Known | undefined

  constructor(usual: ReadonlyArray<Shape>) {
    usual.forEach(([tag, names], number) => {
      const known = this.find(tag === null ? names : ["_tag", ...names], [tag])
      known.code = codeOf(shaped, number)
      known.holdsUntil = Infinity
    })
  }

  /** The shape of the next object. */
  of(keys: ReadonlyArray<string>, values: ReadonlyArray<unknown>): Known {
    const { last } = this
    const likely = last?.successor
    const known = likely !== undefined && hasShape(keys, values, likely) ? likely : this.find(keys, values)
    if (last !== undefined) last.successor = known
    return this.last = known
  }

  private find(keys: ReadonlyArray<string>, values: ReadonlyArray<unknown>): Known {
    const tag = tagOf(keys[0], values[0])
    const fits = (known: Known) => hasShape(keys, values, known)
    const similar = this.listOf(tag ?? keys[0])
    const found = similar.find(fits)
    if (found !== undefined) return found
    const list = similar.length < maxSimilarShapes ? similar : this.listOf(JSON.stringify([tag, keys]))
    return list.find(fits) ?? this.add(list, tag, keys)
  }

  private listOf(name: string | undefined): Array<Known> {
    let list = this.similar.get(name)
    if (list === undefined) this.similar.set(name && unshared(name), list = [])
    return list
  }

  private add(list: Array<Known>, tag: string | null, keys: ReadonlyArray<string>): Known {
    const known = { tag: tag && unshared(tag), keys, code: 0, holdsUntil: -1, successor: undefined }
    list.push(known)
    this.length += keys.reduce((sum, key) => sum + key.length + 1, tag?.length ?? 1)
    return known
  }
}

/** A hash of a few units from both ends of a string, and from its middle. */
const sketchOf = (text: string): number => {
  const { length } = text
  let hash = length
  for (let at = 0; at < 4; at++) {
    hash = Math.imul(hash, 0x01000193) ^ text.charCodeAt(at) ^ text.charCodeAt(length - 1 - at) << 8 ^
      text.charCodeAt((length >> 1) + at) << 16
  }
  return hash & 0x3fffffff
}

/** Numbers strings. A Map hashes every unit of each, so it gets only those long ones that their sketches do not tell apart. */
class Strings {
  private readonly all: Array<string> = []
  private readonly numbers = new Map<number | string, number>()
  private readonly maxUnsketchedLength: number

  /** A detached string has its hash already, unless it is very long. */
  constructor(areDetached: boolean) {
    this.maxUnsketchedLength = areDetached ? maxHashedLength : minLongLength
  }

  /** The number of a string, or `undefined` if it is new. Then it gets the next one. */
  note(text: string): number | undefined {
    const sketch = text.length <= this.maxUnsketchedLength ? text : sketchOf(text)
    const similar = this.numbers.get(sketch)
    if (similar !== undefined && (sketch === text || this.all[similar] === text)) return similar
    const number = similar === undefined ? undefined : this.numbers.get(text)
    if (number === undefined) this.numbers.set(similar === undefined ? sketch : text, this.all.push(text) - 1)
    return number
  }
}

/** Writes one text. */
class Writer {
  readonly tokens: Array<unknown> = []
  readonly long: Array<string> = []
  private readonly strings: Strings
  private readonly shapes: Shapes
  private readonly number: number
  private readonly detaches: boolean
  /** How many shapes have a code. */
  private count: number

  constructor(shapes: Shapes, number: number, count: number, detaches: boolean) {
    this.shapes = shapes
    this.number = number
    this.count = count
    this.detaches = detaches
    this.strings = new Strings(detaches)
  }

  write(value: unknown): void {
    const { strings, tokens } = this
    if (typeof value === "string" && value.length >= minRepeatedLength) {
      // The leader keeps the very strings that its handlers have made, and each new one passes here.
      const number = strings.note(this.detaches ? unshared(value) : value)
      if (number !== undefined) tokens.push(codeOf(repeated, number))
      else if (value.length < minLongLength) tokens.push(value)
      else {
        tokens.push(codeOf(other, beside))
        this.long.push(value)
      }
    } else if (typeof value !== "object") {
      if (typeof value === "number" && value < 0) tokens.push(codeOf(other, negative))
      tokens.push(value)
    } else if (Array.isArray(value)) {
      tokens.push(codeOf(array, value.length))
      for (let at = 0; at < value.length; at++) this.write(value[at])
    } else if (isObject(value)) this.writeObject(value)
    else tokens.push(value)
  }

  private writeObject(object: Properties): void {
    const values = Object.values(object)
    if (values.includes(undefined)) return this.writeObject(Record.filter(object, Predicate.isNotUndefined))
    const known = this.shapes.of(Object.keys(object), values)
    if (known.holdsUntil < this.number) this.introduce(known)
    else this.tokens.push(known.code)
    for (let at = known.tag === null ? 0 : 1; at < values.length; at++) this.write(values[at])
  }

  private introduce(known: Known): void {
    const { keys, tag } = known
    const first = tag === null ? 0 : 1
    known.code = codeOf(shaped, this.count++)
    known.holdsUntil = this.number
    this.tokens.push(codeOf(other, newShape + keys.length - first), tag)
    for (let at = first; at < keys.length; at++) this.tokens.push(keys[at])
  }
}

const damaged = (): SyntaxError => new SyntaxError("its text is damaged")

const present = <A>(part: A | undefined): A => {
  if (part === undefined) throw damaged()
  return part
}

class Reader {
  at = 0
  private readonly tokens: ReadonlyArray<Schema.Json>
  private readonly shapes: Array<Shape>
  private readonly strings: Array<string> = []
  private readonly texts: Texts
  private taken = 0

  constructor(tokens: ReadonlyArray<Schema.Json>, texts: Texts, usual: ReadonlyArray<Shape>) {
    this.texts = texts
    this.tokens = tokens
    this.shapes = [...usual]
  }

  read(): Schema.Json {
    const token = present(this.tokens[this.at++])
    if (typeof token === "string" && token.length >= minRepeatedLength) this.strings.push(token)
    if (typeof token !== "number" || token >= 0) return token
    const number = (-1 - token) >>> 2
    switch ((-1 - token) & 3) {
      case repeated:
        return present(this.strings[number])
      case array:
        return this.readArray(number)
      case shaped:
        return this.readObject(present(this.shapes[number]))
      default:
        if (number >= newShape) return this.readObject(this.readShape(number - newShape))
        return number === beside ? this.readLong() : present(this.tokens[this.at++])
    }
  }

  private readLong(): string {
    const text = present(this.texts[++this.taken])
    this.strings.push(text)
    return text
  }

  private readArray(length: number): Schema.Json {
    if (length > this.tokens.length) throw damaged()
    const elements = new Array<Schema.Json>(length)
    for (let at = 0; at < length; at++) elements[at] = this.read()
    return elements
  }

  private readShape(count: number): Shape {
    const tag = this.tokens[this.at++]
    const shape: Shape = [
      typeof tag === "string" ? tag : null,
      this.tokens.slice(this.at, this.at += count).map(String),
    ]
    this.shapes.push(shape)
    return shape
  }

  private readObject(shape: Shape): Schema.Json {
    const object: Record<string, Schema.Json> = {}
    if (shape[0] !== null) object._tag = shape[0]
    for (const name of shape[1]) setField(object, name, this.read())
    return object
  }
}

/** Writes and reads such texts. Both sides know the usual shapes, so that list is part of the format. */
export class Compact {
  private readonly usual: ReadonlyArray<Shape>
  private shapes: Shapes
  private written = 0

  constructor(usual: ReadonlyArray<Shape>) {
    this.usual = usual
    this.shapes = new Shapes(usual)
  }

  /** It also `detaches` each string from the one that it may have been cut from. */
  stringify(json: unknown, detaches: boolean = true): Texts {
    const writer = new Writer(this.shapes, this.written++, this.usual.length, detaches)
    writer.write(json)
    if (this.shapes.length > maxRememberedLength) this.shapes = new Shapes(this.usual)
    return [JSON.stringify(writer.tokens), ...writer.long]
  }

  /** Throws if the text is damaged. */
  parse(texts: Texts): Schema.Json {
    const tokens: unknown = JSON.parse(texts[0])
    if (!Array.isArray(tokens)) throw damaged()
    const reader = new Reader(tokens, texts, this.usual)
    const json = reader.read()
    if (reader.at !== tokens.length) throw damaged()
    return json
  }
}
