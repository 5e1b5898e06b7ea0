/**
 * A short text for JSON that repeats itself, as a write set does: a value may be in a row, a change and an answer.
 *
 * The text is a flat JSON array. Strings, booleans, null and numbers from 0 on stand for themselves, and negative numbers are
 * codes. Each long string is written once, and so are the names and the tag of each shape of object. Binary formats do the
 * same, but a command is JSON, and base64 would cost more than they save.
 *
 * @module
 */
import type { Schema } from "effect"
import { isObject, type Properties } from "../../../model/storable/containers.ts"
import { setField } from "../stored/Stored.ts"

/** The codes, each with what follows it. Those from `firstShape` down name a shape, and its values follow. */
const negative = -1 // a negative number
const repeated = -2 // the position of an earlier string
const array = -3 // a length, and the elements
const newShape = -4 // a tag or null, a count, the names, and the values
const firstShape = -5

/** A shorter string takes no more room than a reference to it. */
const minRepeatedLength = 8

/** Records can have any number of shapes with one first name. Later ones are written out each time. */
const maxSimilarShapes = 16

/** The `_tag` of an object if that comes first, and the other names. */
export type Shape = readonly [tag: string | null, names: ReadonlyArray<string>]

interface Known {
  readonly code: number
  readonly tag: string | null
  readonly names: ReadonlyArray<string>
}

/** By tag, or else by first name. */
type Shapes = Map<string | undefined, Array<Known>>

const add = (shapes: Shapes, known: Known): void => {
  const similar = shapes.get(known.tag ?? known.names[0])
  if (similar === undefined) shapes.set(known.tag ?? known.names[0], [known])
  else if (similar.length < maxSimilarShapes) similar.push(known)
}

const find = (shapes: Shapes, tag: string | null, all: ReadonlyArray<string>): Known | undefined => {
  const similar = shapes.get(tag ?? all[0])
  if (similar === undefined) return undefined
  const skipped = tag === null ? 0 : 1
  for (const known of similar) {
    if (known.tag !== tag || known.names.length + skipped !== all.length) continue
    let at = skipped
    while (at < all.length && all[at] === known.names[at - skipped]) at++
    if (at === all.length) return known
  }
  return undefined
}

class Writer {
  readonly tokens: Array<unknown> = []
  private readonly strings = new Map<string, number>()
  private readonly own: Shapes = new Map()
  private readonly usual: Shapes
  private count: number

  constructor(usual: Shapes, count: number) {
    this.usual = usual
    this.count = count
  }

  write(value: unknown): void {
    const { strings, tokens } = this
    if (typeof value === "string" && value.length >= minRepeatedLength) {
      const position = strings.get(value)
      if (position === undefined) strings.set(value, tokens.push(value) - 1)
      else tokens.push(repeated, position)
    } else if (typeof value === "number" && value < 0) tokens.push(negative, value)
    else if (Array.isArray(value)) {
      tokens.push(array, value.length)
      for (let at = 0; at < value.length; at++) this.write(value[at])
    } else if (isObject(value)) this.writeObject(value)
    else tokens.push(value)
  }

  private writeObject(object: Properties): void {
    const all = Object.keys(object)
    const values = Object.values(object)
    if (values.includes(undefined)) {
      return this.writeObject(Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)))
    }
    const tag = all[0] === "_tag" && typeof values[0] === "string" ? values[0] : null
    const known = find(this.own, tag, all) ?? find(this.usual, tag, all)
    if (known !== undefined) this.tokens.push(known.code)
    else {
      const names = tag === null ? all : all.slice(1)
      add(this.own, { code: firstShape - this.count++, tag, names })
      this.tokens.push(newShape, tag, names.length)
      for (const name of names) this.tokens.push(name)
    }
    for (let at = tag === null ? 0 : 1; at < values.length; at++) this.write(values[at])
  }
}

const damaged = (): SyntaxError => new SyntaxError("its text is damaged")

class Reader {
  at = 0
  private readonly tokens: ReadonlyArray<Schema.Json>
  private readonly shapes: Array<Shape>

  constructor(tokens: ReadonlyArray<Schema.Json>, usual: ReadonlyArray<Shape>) {
    this.tokens = tokens
    this.shapes = [...usual]
  }

  read(): Schema.Json {
    const token = this.tokenAt(this.at++)
    if (typeof token !== "number" || token >= 0) return token
    if (token <= firstShape) return this.readObject(this.shapes[firstShape - token])
    const next = this.tokenAt(this.at++)
    if (token === newShape) return this.readObject(this.readShape(next))
    if (typeof next !== "number" || next > this.tokens.length) throw damaged()
    if (token !== array) return token === negative ? next : this.tokenAt(next)
    const elements = new Array<Schema.Json>(next)
    for (let at = 0; at < next; at++) elements[at] = this.read()
    return elements
  }

  private tokenAt(position: number): Schema.Json {
    const token = this.tokens[position]
    if (token === undefined) throw damaged()
    return token
  }

  private readShape(tag: Schema.Json): Shape {
    const count = Number(this.tokenAt(this.at++))
    const shape: Shape = [
      typeof tag === "string" ? tag : null,
      this.tokens.slice(this.at, this.at += count).map(String),
    ]
    this.shapes.push(shape)
    return shape
  }

  private readObject(shape: Shape | undefined): Schema.Json {
    if (shape === undefined) throw damaged()
    const object: Record<string, Schema.Json> = {}
    if (shape[0] !== null) object._tag = shape[0]
    for (const name of shape[1]) setField(object, name, this.read())
    return object
  }
}

/** Writes and reads such texts. Both sides know the usual shapes, so that list is part of the format. */
export class Compact {
  private readonly usual: ReadonlyArray<Shape>
  private readonly shapes: Shapes = new Map()

  constructor(usual: ReadonlyArray<Shape>) {
    this.usual = usual
    usual.forEach(([tag, names], at) => add(this.shapes, { code: firstShape - at, tag, names }))
  }

  stringify(json: unknown): string {
    const writer = new Writer(this.shapes, this.usual.length)
    writer.write(json)
    return JSON.stringify(writer.tokens)
  }

  /** Throws if the text is damaged. */
  parse(text: string): Schema.Json {
    const tokens: unknown = JSON.parse(text)
    if (!Array.isArray(tokens)) throw damaged()
    const reader = new Reader(tokens, this.usual)
    const json = reader.read()
    if (reader.at !== tokens.length) throw damaged()
    return json
  }
}
