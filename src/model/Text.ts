/**
 * Texts that need not stay in memory. A role keeps them in a durable log. Once a long text is synced, the node lets go of
 * its string, and reads it from the disk whenever it is needed. To a role, a text is an immutable value all the same.
 *
 * @module
 */
import { Equal, Hash, Schema, SchemaTransformation } from "effect"
import { knobs } from "../internal/knobs.ts"
import { unchecked } from "./storable/Storable.ts"

/** Outside a simulation, a text that is shorter than this stays a string. */
export const longLength = 16_384

/** Reads a text from its place on a disk. Throws if the disk fails. */
export type Source = () => string

/** A long text, in memory or on a disk. */
export class LongText implements Equal.Equal {
  #content: string | Source
  #length: number | undefined

  constructor(content: string | Source) {
    this.#content = content
    this.#length = typeof content === "string" ? content.length : undefined
  }

  /** In UTF-16 units. A text that has never been in memory is read to find out. */
  get length(): number {
    return this.#length ??= this.read().length
  }

  /** Whether only a disk holds it. */
  get isOnDisk(): boolean {
    return typeof this.#content !== "string"
  }

  /** The text as a string. */
  read(): string {
    return typeof this.#content === "string" ? this.#content : this.#content()
  }

  /** For disks: the text can now be read from `source`. */
  moveTo(source: Source): void {
    this.#content = source
  }

  /** For disks: `source` is about to go. If the text depends on it, the text returns to memory. */
  leave(source: Source): void {
    if (this.#content === source) this.#content = source()
  }

  /** Whether both have the same content. */
  [Equal.symbol](that: unknown): boolean {
    return that instanceof LongText && that.read() === this.read()
  }

  /** Uses only the length. */
  [Hash.symbol](): number {
    return Hash.number(this.length)
  }
}

/** A string, or a long text that may lie on a disk. */
export type Text = string | LongText

/** The text with this content. */
export const of = (content: string): Text => content.length < knobs.longTextLength ? content : new LongText(content)

/** The content of a text. */
export const read = (text: Text): string => typeof text === "string" ? text : text.read()

/** The contents of texts, as an array that reads an element each time it is used. */
export const lazily = (texts: ReadonlyArray<Text>): ReadonlyArray<string> => {
  const contents: Array<string> = []
  for (const [index, text] of texts.entries()) {
    if (typeof text === "string") contents.push(text)
    else Object.defineProperty(contents, index, { enumerable: true, get: () => text.read() })
  }
  return Object.freeze(contents)
}

/** The Schema of a text. Its JSON is a string. */
export const schema: Schema.Codec<Text, unknown> = Schema.Union([
  Schema.String,
  Schema.instanceOf(LongText, {
    // It comes back as a string, which is the same text.
    ...unchecked,
    toCodec: () =>
      Schema.link<LongText>()(
        Schema.String,
        SchemaTransformation.transform({ decode: (content) => new LongText(content), encode: (text) => text.read() }),
      ),
  }),
])
