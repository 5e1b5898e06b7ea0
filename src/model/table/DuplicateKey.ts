/**
 * The error for two rows with one key.
 *
 * @module
 */
import { Schema } from "effect"
import { Key } from "./Key.ts"

/** Describes rows that have one key in a unique index, because they were stored before it. */
export const collision = (index: string, indexKey: Key, keys: ReadonlyArray<Key | undefined>): string =>
  `the rows ${keys.map((key) => JSON.stringify(key)).join(" and ")} both have the key ${JSON.stringify(indexKey)} ` +
  `in the unique index "${index}"`

/** Another row has the same key in a unique index, or in the table itself if `index` is `null`. */
export class DuplicateKey extends Schema.TaggedError<DuplicateKey>()("DuplicateKey", {
  index: Schema.NullOr(Schema.String),
  key: Key,
}) {
  /** The fault, without a cure. */
  get problem(): string {
    const where = this.index === null ? "" : ` in the unique index "${this.index}"`
    return `another row has the key ${JSON.stringify(this.key)}${where}`
  }

  override get message(): string {
    return `${this.problem}: use another key, or remove that row first`
  }
}
