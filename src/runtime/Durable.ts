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

// Names of roles and fields contain no "/", and names of roles no "." either (`Node.make`). So a key can be taken
// apart.
const keyOf = (role: string, field: string, instance: string) => `${role}.${field}/${instance}`

/** Splits a key into field and instance, if it belongs to the role. */
const parseKey = (role: string, key: string): { readonly field: string; readonly instance: string } | undefined => {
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
  const named = parseKey(role.name, key)
  return named !== undefined && isLogOfTexts(role, named.field)
}

const decodeStoredTexts = Schema.decodeUnknownExit(
  Schema.Struct({ firstIndex: Schema.Natural, entries: Schema.Array(Text.schema) }),
)

/** A disk may give long texts as they are, and not as JSON. */
const decodeTexts: Part["decode"] = (stored) =>
  Exit.map(decodeStoredTexts(stored), ({ entries, firstIndex }) => Log.fromIterable(entries, firstIndex))

type Encode = (value: unknown, before?: unknown) => unknown

/** A field of a role's state that is kept on disk. */
interface Part {
  readonly field: string
  /** Whether the field is written entry by entry. */
  readonly isLog: boolean
  /** Encodes a value that replaces `before`. For a log, it encodes a single entry, so the cost follows the change. */
  readonly encode: Encode
  /** Decodes the whole field, even for a log. */
  readonly decode: SchemaCodec.SchemaCodec<unknown>["decode"]
}

/** Freezes and encodes a value. Throws if the Schema would lose part of it. */
const checkedEncoder = (schema: Schema.Codec<unknown, unknown>): Encode => {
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
  const encode: Encode = isUnchecked(role) ? SchemaCodec.make(written).encode : checkedEncoder(written)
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

const loadError = (problem: string) => new StorageError({ operation: "load", problem })

const undeclared = (key: string, problem: string) =>
  loadError(
    `"${key}" is on the disk, but ${problem}. Ignoring it could break a promise that this node made. Run the program ` +
      "that stored it, or let the role store it as before",
  )

const restore = Effect.fnUntraced(function* (role: string, parts: ReadonlyArray<Part>, { cells, logs }: Contents) {
  const restored = new Map<string, Record<string, unknown>>()
  for (const [stored, how] of [[cells, "whole"], [logs, "as a log"]] as const) {
    for (const [key, value] of stored) {
      const named = parseKey(role, key)
      if (named === undefined) continue
      const { field, instance } = named
      const part = parts.find((part) => part.field === field)
      if (part === undefined) return yield* undeclared(key, `role ${role} has no durable field "${field}"`)
      if (part.isLog !== (how === "as a log")) {
        return yield* undeclared(key, `role ${role} no longer stores its "${field}" ${how}`)
      }
      const fields = restored.get(instance) ?? {}
      fields[field] = yield* Effect.mapError(
        part.decode(value),
        ({ message }) => loadError(`"${key}" does not match its Schema: ${message}`),
      )
      restored.set(instance, fields)
    }
  }
  return restored
})

/**
 * Writes and restores the durable fields of a role. A field that starts as a log is stored as one. Unless the role is
 * `unchecked`, its values are checked before they are written.
 */
export class Durable {
  private readonly role: Role
  private readonly durable: ReadonlyArray<Part>
  private readonly lazy: ReadonlyArray<Part>
  private readonly all: ReadonlyArray<Part>
  private readonly textLogs: ReadonlyArray<string>
  /** The stored JSON, by key, of values that can change without notice, such as byte arrays. */
  private readonly mutable = new Map<string, string>()

  constructor(role: Role, initial: object) {
    const makePart = (field: string) => partOf(role, field, (initial as State)[field])
    this.role = role
    this.durable = role.durable.map(makePart)
    this.lazy = role.lazy.map(makePart)
    this.all = [...this.durable, ...this.lazy]
    this.textLogs = this.all.map(({ field }) => field).filter((field) => isLogOfTexts(role, field))
  }

  /** The stored fields of each instance. Fails if the role has no such field, or a value does not match its Schema. */
  readonly restore = (contents: Contents): Effect.Effect<ReadonlyMap<string, object>, StorageError> =>
    restore(this.role.name, this.all, contents)

  /** An instance's state as the disk holds it. A log's initial entries are not on disk yet. */
  held(instance: string, initial: object, recovered: object | undefined): object {
    const held: Record<string, unknown> = { ...initial, ...recovered }
    for (const { encode, field, isLog } of this.all) {
      const part = held[field]
      if (!isLog) this.track(keyOf(this.role.name, field, instance), part, () => encode(part))
      else if (Log.isLog(part) && !Object.hasOwn(recovered ?? {}, field)) held[field] = Log.empty(part.firstIndex)
    }
    return held
  }

  /** Whether a disk that holds `before` also holds the durable fields of `after`. */
  isHeld(before: object, after: object): boolean {
    return this.role.durable.every((field) => {
      const old = (before as State)[field]
      const now = (after as State)[field]
      return old === now || (Log.isLog(old) && Log.isLog(now) && Log.diff(old, now) === undefined)
    })
  }

  /** The writes that take the disk from `before` to `after`. There are none unless a durable field has changed. */
  changes(instance: string, before: object, after: object): ReadonlyArray<Write> {
    const forced = this.diff(this.durable, instance, before, after, [])
    return forced.length === 0 ? forced : this.diff(this.lazy, instance, before, after, forced)
  }

  /** The writes that take the disk from `before` to `after`, even if only lazy fields have changed. */
  allChanges(instance: string, before: object, after: object): ReadonlyArray<Write> {
    return this.diff(this.all, instance, before, after, [])
  }

  /** The writes that delete the state of an instance. Throws if the role keeps a log. */
  erase(instance: string): ReadonlyArray<Write> {
    return this.all.map(({ field, isLog }) => {
      if (isLog) throw new Error(`${this.role.name} cannot retire an instance, because its "${field}" is a log`)
      const cell = keyOf(this.role.name, field, instance)
      this.mutable.delete(cell)
      return { _tag: "SetCell", cell, value: undefined }
    })
  }

  /** Hands the long texts of a state over to the disk, which has just synced these writes. */
  synced(state: object, writes: ReadonlyArray<Write>, texts: TextStorage): void {
    for (const write of writes) {
      if (write._tag !== "ChangeLog") continue
      const field = this.textLogs.find((field) => write.log.startsWith(keyOf(this.role.name, field, "")))
      const log = field === undefined ? undefined : (state as State)[field]
      if (!Log.isLog(log)) continue
      for (const { index } of write.writes) {
        const text = Log.get(log, index)
        if (text instanceof Text.LongText) texts.hold(write.log, index, text)
      }
    }
  }

  private diff(parts: ReadonlyArray<Part>, instance: string, before: object, after: object, writes: Array<Write>) {
    for (const part of parts) {
      const old = (before as State)[part.field]
      const now = (after as State)[part.field]
      const isSame = old === now && (this.mutable.size === 0 || !this.hasMutated(part, instance, now))
      const write = isSame ? undefined : this.writeOf(part, instance, old, now)
      if (write !== undefined) writes.push(write)
    }
    return writes
  }

  private writeOf(part: Part, instance: string, before: unknown, after: unknown): Write | undefined {
    const key = keyOf(this.role.name, part.field, instance)
    if (!part.isLog) {
      const value = part.encode(after, before)
      this.track(key, after, () => value)
      return { _tag: "SetCell", cell: key, value }
    }
    if (!Log.isLog(before) || !Log.isLog(after)) {
      throw new Error(`${this.role.name} cannot store its "${part.field}": it started as a log and must remain one`)
    }
    const change = Log.diff(before, after)
    if (change === undefined) return undefined
    const writes = change.writes.map(({ index, value }) => ({ index, value: part.encode(value) }))
    return { _tag: "ChangeLog", log: key, firstIndex: change.firstIndex, endIndex: change.endIndex, writes }
  }

  private track(key: string, value: unknown, encoded: () => unknown): void {
    if (isUnchecked(this.role) || isSolid(freeze(value))) this.mutable.delete(key)
    else this.mutable.set(key, JSON.stringify(encoded()))
  }

  private hasMutated(part: Part, instance: string, value: unknown): boolean {
    const known = this.mutable.get(keyOf(this.role.name, part.field, instance))
    return known !== undefined && known !== JSON.stringify(part.encode(value))
  }
}
