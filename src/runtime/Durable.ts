/**
 * Decides which parts of a role's state to write to disk, and restores them.
 *
 * @module
 */
import { Effect, Exit, Schema } from "effect"
import * as Log from "../model/Log.ts"
import { freeze, isSolid, NotStorable } from "../model/storable/freeze.ts"
import * as Storable from "../model/storable/Storable.ts"
import * as Text from "../model/Text.ts"
import { isUnchecked } from "../role/mistakes.ts"
import type { Role } from "../role/Role.ts"
import { type Contents, StorageError, type TextStorage, type Write } from "../storage/Storage.ts"
import * as SchemaCodec from "./SchemaCodec.ts"

type State = { readonly [field: string]: unknown }

/** Writes and restores the durable fields of a role. */
export interface Durable {
  /** An instance's state as the disk holds it. A log's initial entries are not on disk yet. */
  readonly held: (instance: string, initial: object, recovered: object | undefined) => object
  /** Whether a disk that holds `before` also holds the durable fields of `after`. */
  readonly isHeld: (before: object, after: object) => boolean
  /** The writes that take the disk from `before` to `after`. There are none unless a durable field has changed. */
  readonly changes: (instance: string, before: object, after: object) => ReadonlyArray<Write>
  /** The writes that take the disk from `before` to `after`, even if only lazy fields have changed. */
  readonly allChanges: (instance: string, before: object, after: object) => ReadonlyArray<Write>
  /** The writes that delete the state of an instance. Throws if the role keeps a log. */
  readonly erase: (instance: string) => ReadonlyArray<Write>
  /** Hands the long texts of a state over to the disk, which has just synced these writes. */
  readonly synced: (state: object, writes: ReadonlyArray<Write>, texts: TextStorage) => void
  /**
   * The stored fields of each instance. Fails if the role has no such field, or if a value does not match its Schema.
   */
  readonly restore: (contents: Contents) => Effect.Effect<ReadonlyMap<string, object>, StorageError>
}

// Names of roles and fields contain no "/", and names of roles no "." either (`Node.make`). So a key can be taken
// apart.
const keyOf = (role: string, field: string, instance: string) => `${role}.${field}/${instance}`

/** Splits a key into field and instance, if it belongs to the role. */
const partsOf = (role: string, key: string): { readonly field: string; readonly instance: string } | undefined => {
  if (!key.startsWith(`${role}.`)) return undefined
  const end = key.indexOf("/")
  return { field: key.slice(role.length + 1, end), instance: key.slice(end + 1) }
}

const isLogOfTexts = ({ fields }: Role, field: string): boolean => {
  const schema = fields[field]
  return schema !== undefined && Log.entrySchema(schema)?.ast === Text.schema.ast
}

/** Whether the log with this key is one of the role's, and holds texts. */
export const holdsTexts = (role: Role, key: string): boolean => {
  const named = partsOf(role.name, key)
  return named !== undefined && isLogOfTexts(role, named.field)
}

const decodeStoredTexts = Schema.decodeUnknownExit(
  Schema.Struct({ firstIndex: Schema.Natural, entries: Schema.Array(Text.schema) }),
)

/** A disk may give long texts as they are, and not as JSON. */
const decodeTexts: Part["decode"] = (stored) =>
  Exit.map(decodeStoredTexts(stored), ({ entries, firstIndex }) => Log.fromIterable(entries, firstIndex))

/** A field of a role's state that is kept on disk. */
interface Part {
  readonly field: string
  /** Whether it is written entry by entry. */
  readonly isLog: boolean
  /** Encodes a value that replaces `before`. For a log, it encodes a single entry, so the cost follows the change. */
  readonly encode: (value: unknown, before?: unknown) => unknown
  /** Decodes the whole field, even for a log. */
  readonly decode: SchemaCodec.SchemaCodec<unknown>["decode"]
}

type Encode = (value: unknown, before?: unknown) => unknown

/** Freezes and encodes a value. Throws if the Schema would lose part of it. */
const keeping = (schema: Schema.Codec<unknown, unknown>): Encode => {
  const keep = Storable.make(schema)
  const { encode } = SchemaCodec.make(schema, { disableChecks: true })
  return (value, before) => encode(keep(value, before))
}

const partOf = (role: Role, field: string, initial: unknown): Part => {
  const schema = role.fields[field]
  if (schema === undefined) throw new Error(`${role.name} has no field "${field}" to make durable`)
  const isLog = Log.isLog(initial)
  const written = isLog ? Log.entrySchema(schema) : schema
  if (written === undefined) {
    throw new Error(`${role.name} cannot store its "${field}" entry by entry: define the field with \`Log.schema\``)
  }
  const { decode } = SchemaCodec.make(schema, { disableChecks: !isUnchecked(role) })
  const encode: Encode = isUnchecked(role) ? SchemaCodec.make(written).encode : keeping(written)
  return {
    field,
    isLog,
    decode: isLogOfTexts(role, field) ? decodeTexts : decode,
    encode: (value, before) => {
      try {
        return encode(value, before)
      } catch (cause) {
        const problem = cause instanceof NotStorable
          ? cause.within(field).message
          : `"${field}" does not match its Schema: ${cause}`
        throw new Error(`${role.name} cannot store its state: ${problem}`, { cause })
      }
    },
  }
}

/**
 * Reads the durable fields from a role's definition. A field that starts as a log is stored as one. Unless the role is
 * `unchecked`, its values are checked before they are written.
 */
export const make = (role: Role, initial: object): Durable => {
  const makePart = (field: string) => partOf(role, field, (initial as State)[field])
  const durable = role.durable.map(makePart)
  const lazy = role.lazy.map(makePart)
  const all = [...durable, ...lazy]
  const textLogs = all.map(({ field }) => field).filter((field) => isLogOfTexts(role, field))
  const parts = new Map(all.map((part) => [part.field, part]))
  /** The stored JSON, by key, of values that can change without notice, such as byte arrays. */
  const unseen = new Map<string, string>()
  const watch = (key: string, part: unknown, encoded: () => unknown) => {
    if (isUnchecked(role) || isSolid(freeze(part))) unseen.delete(key)
    else unseen.set(key, JSON.stringify(encoded()))
  }
  const hasChanged = (part: Part, instance: string, value: unknown): boolean => {
    const known = unseen.get(keyOf(role.name, part.field, instance))
    return known !== undefined && known !== JSON.stringify(part.encode(value))
  }
  const writeOf = (part: Part, instance: string, before: unknown, after: unknown): Write | undefined => {
    const key = keyOf(role.name, part.field, instance)
    if (!part.isLog) {
      const value = part.encode(after, before)
      watch(key, after, () => value)
      return { _tag: "SetCell", cell: key, value }
    }
    if (!Log.isLog(before) || !Log.isLog(after)) {
      throw new Error(`${role.name} cannot store its "${part.field}": it started as a log and must remain one`)
    }
    const change = Log.diff(before, after)
    if (change === undefined) return undefined
    const writes = change.writes.map(({ index, value }) => ({ index, value: part.encode(value) }))
    return { _tag: "ChangeLog", log: key, firstIndex: change.firstIndex, endIndex: change.endIndex, writes }
  }
  const collect = (
    parts: ReadonlyArray<Part>,
    instance: string,
    before: State,
    after: State,
    writes: Array<Write> = [],
  ): Array<Write> => {
    for (const part of parts) {
      const old = before[part.field]
      const now = after[part.field]
      const isSame = old === now && (unseen.size === 0 || !hasChanged(part, instance, now))
      const write = isSame ? undefined : writeOf(part, instance, old, now)
      if (write !== undefined) writes.push(write)
    }
    return writes
  }
  const decode = (part: Part, key: string, stored: unknown): Effect.Effect<unknown, StorageError> =>
    Effect.mapError(
      part.decode(stored),
      ({ message }) =>
        new StorageError({ operation: "load", problem: `"${key}" does not match its Schema: ${message}` }),
    )
  const misfit = (key: string, problem: string) =>
    new StorageError({
      operation: "load",
      problem:
        `"${key}" is on the disk, but ${problem}. Ignoring it could break a promise that this node made. Run the program ` +
        "that stored it, or let the role store it as before",
    })
  return {
    held: (instance, initial, recovered) => {
      const held: Record<string, unknown> = { ...initial, ...recovered }
      for (const { encode, field, isLog } of all) {
        const part = held[field]
        if (!isLog) watch(keyOf(role.name, field, instance), part, () => encode(part))
        else if (Log.isLog(part) && !Object.hasOwn(recovered ?? {}, field)) held[field] = Log.empty(part.firstIndex)
      }
      return held
    },
    isHeld: (before, after) =>
      role.durable.every((field) => {
        const [old, now] = [(before as State)[field], (after as State)[field]]
        return old === now || (Log.isLog(old) && Log.isLog(now) && Log.diff(old, now) === undefined)
      }),
    changes: (instance, before, after) => {
      const forced = collect(durable, instance, before as State, after as State)
      return forced.length === 0 ? forced : collect(lazy, instance, before as State, after as State, forced)
    },
    allChanges: (instance, before, after) => collect(all, instance, before as State, after as State),
    erase: (instance) =>
      all.map(({ field, isLog }) => {
        if (isLog) throw new Error(`${role.name} cannot retire an instance, because its "${field}" is a log`)
        const cell = keyOf(role.name, field, instance)
        unseen.delete(cell)
        return { _tag: "SetCell", cell, value: undefined }
      }),
    synced: (state, writes, texts) => {
      for (const write of writes) {
        if (write._tag !== "ChangeLog") continue
        const field = textLogs.find((field) => write.log.startsWith(keyOf(role.name, field, "")))
        const log = field === undefined ? undefined : (state as State)[field]
        if (!Log.isLog(log)) continue
        for (const { index } of write.writes) {
          const text = Log.get(log, index)
          if (text instanceof Text.LongText) texts.hold(write.log, index, text)
        }
      }
    },
    restore: Effect.fnUntraced(function* (contents) {
      const restored = new Map<string, Record<string, unknown>>()
      const kinds = [[contents.cells, "whole"], [contents.logs, "as a log"]] as const
      for (const [stored, how] of kinds) {
        for (const [key, value] of stored) {
          const named = partsOf(role.name, key)
          if (named === undefined) continue
          const { field, instance } = named
          const part = parts.get(field)
          if (part === undefined) return yield* misfit(key, `role ${role.name} has no durable field "${field}"`)
          if (part.isLog !== (how === "as a log")) {
            return yield* misfit(key, `role ${role.name} no longer stores its "${field}" ${how}`)
          }
          const fields = restored.get(instance) ?? {}
          fields[field] = yield* decode(part, key, value)
          restored.set(instance, fields)
        }
      }
      return restored
    }),
  }
}
