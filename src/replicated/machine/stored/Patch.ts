/**
 * The difference between two stored values, as JSON. Finding one skips the parts that both share, and applying one needs no
 * Schema.
 *
 * @module
 */
import { Schema } from "effect"
import { invariant, violated } from "../../../internal/invariant.ts"
import { knobs } from "../../../internal/knobs.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { InHeap } from "../../../model/table/Contents.ts"
import { isSame, type Key } from "../../../model/table/Key.ts"
import {
  type Header,
  type IndexKeys,
  noKeys,
  Row,
  Rows,
  type Stored,
  type StoredFields,
} from "../../../model/table/Rows.ts"
import { align, fieldOf, isFields, isFlat, isList, setField } from "./Stored.ts"

/** A primitive, or JSON in brackets, replaces the value. All other patches change it. */
export type Patch = null | boolean | number | string | Fields | Bracketed

type Bracketed =
  | readonly [json: Schema.Json]
  | readonly [tag: "list", runs: ReadonlyArray<Run>]
  | readonly [tag: "reorder", names: ReadonlyArray<string>, fields: Fields]
  | readonly [tag: "rows" | "new rows", header: Header | null, rows: ReadonlyArray<RowPatch>]

/** The fields that have changed. Empty brackets remove one. */
export type Fields = { readonly [name: string]: Field }
type Field = Patch | readonly [] | readonly [tag: "renamed", from: string, patch: Patch]

/** Elements that stay as they were; or a single one that has changed, or is new if it comes from -1. */
type Run = readonly [from: number, count: number, patch?: Patch]

/** A key alone removes its row. Data that is empty brackets stays, and so do index keys that are left out. */
export type RowPatch =
  | readonly [key: Key]
  | readonly [key: Key, data: Patch | readonly [], weight: number, version: number, keys?: IndexKeys]
  | readonly [key: Key, data: Patch, weight: number, version: number, keys: IndexKeys, replaced: Replaced | null]

/**
 * Lets a follower replace a row in its store without reading it, which saves a third of its time. The patch must then hold the whole
 * new row, so only short rows are sent this way.
 */
type Replaced = readonly [length: number, digest: number, weight: number, version: number, keys: IndexKeys]

/** Patches come only from `diff`, and logs and snapshots have checksums. `apply` asserts that one fits its value. */
export const Patch: Schema.Codec<Patch> = Schema.Any

export const isBracketed = (patch: Field): patch is Extract<Field, ReadonlyArray<unknown>> => Array.isArray(patch)

const isEmpty = (patch: Field): patch is readonly [] => isBracketed(patch) && patch.length === 0

/** Whether it may change or move a table. One that only sets plain fields does not. */
export const changesTables = (patch: Field): boolean => {
  if (typeof patch !== "object" || patch === null) return false
  if (!isBracketed(patch)) return Object.values(patch).some(changesTables)
  return patch[0] === "reorder" && patch.length === 3 ? changesTables(patch[2]) : patch.length !== 1
}

/** About the length of its JSON. */
export const lengthOf = (patch: Patch | undefined): number =>
  patch === undefined ? 0 : JsonLength.of(patch as Schema.Json)

const noFields: StoredFields = {}

/** The patch that makes a value from nothing. */
export const whole = (stored: Stored): Patch => {
  if (typeof stored !== "object" || stored === null) return stored
  if (stored instanceof Rows) return ["new rows", stored.header, diffOfRows(stored, undefined)]
  if (isList(stored)) return stored.every(isFlat) ? [stored] : ["list", stored.map((part): Run => [-1, 1, whole(part)])]
  const fields: StoredFields = stored
  return isFlat(stored)
    ? [stored]
    : Object.fromEntries(Object.entries(fields).map(([name, part]) => [name, whole(part)]))
}

/** The patch that turns `before` into `now`; `undefined` if they are equal. */
export const diff = (now: Stored, before: Stored | undefined): Patch | undefined => {
  if (now === before) return undefined
  if (now instanceof Rows && before instanceof Rows && continues(now.header, before.header)) {
    // Emptying a large table must not read it.
    if (now.ifNear(before) === undefined && 2 * now.size < before.size) return whole(now)
    const rows = diffOfRows(now, before)
    const hasSameHeader = now.header === before.header || JSON.stringify(now.header) === JSON.stringify(before.header)
    return hasSameHeader && rows.length === 0 ? undefined : ["rows", hasSameHeader ? null : now.header, rows]
  }
  if (isFields(now) && isFields(before)) return diffOfFields(now, before)
  return isList(now) && isList(before) ? diffOfLists(now, before) : whole(now)
}

const continues = (now: Header, before: Header): boolean =>
  now === before || (now.kind === before.kind && before.migrations.every((name, at) => name === now.migrations[at]))

const haveSameKeys = ({ keys }: Row, before: Row | undefined): boolean => {
  if (before === undefined || keys === before.keys) return before !== undefined || keys === noKeys
  const names = Object.keys(keys)
  return areSame(names, Object.keys(before.keys)) && names.every((name) => isSame(keys[name], before.keys[name]))
}

const replacedOf = (old: Row | undefined, row: Row): Replaced | null | undefined => {
  if (old === undefined) return null
  const { digest, keys, length, version, weight } = old
  const isShort = length > 0 && length <= knobs.maxReplacedLength && isFlat(old.data) && isFlat(row.data)
  return isShort && digest !== undefined ? [length, digest, weight, version, keys] : undefined
}

const unread = (replaced: Replaced): Row => {
  const row = new Row(undefined, keysOf(replaced[4]), replaced[2], replaced[3])
  row.length = replaced[0]
  row.digest = replaced[1]
  return row
}

const keysOf = (keys: IndexKeys): IndexKeys => Object.keys(keys).length === 0 ? noKeys : keys

const diffOfRows = (now: Rows, before: Rows | undefined): ReadonlyArray<RowPatch> => {
  const patches: Array<RowPatch> = []
  // A table has come to a new place. Followers build it in their heap, and its base could not follow both places.
  if (now.ifNear(before) === undefined) now.load()
  now.visitDifferences(before, (key, row, old) => {
    if (row === undefined) return void patches.push([key])
    const { keys, version, weight } = row
    const changed = diff(row.stored, old?.stored)
    const replaced = changed === undefined || now.contents instanceof InHeap ? undefined : replacedOf(old, row)
    if (replaced !== undefined) return void patches.push([key, whole(row.stored), weight, version, keys, replaced])
    const data = changed === undefined ? [] as const : changed
    if (!haveSameKeys(row, old)) patches.push([key, data, weight, version, keys])
    else if (changed !== undefined || weight !== old?.weight || version !== old.version) {
      patches.push([key, data, weight, version])
    }
  })
  return patches
}

const areSame = (names: ReadonlyArray<string>, others: ReadonlyArray<string>): boolean =>
  names.length === others.length && names.every((name, at) => name === others[at])

/** A table that a migration has renamed need not travel again. */
const ofNewField = (part: Stored, before: StoredFields, gone: ReadonlyArray<string>): Field => {
  for (const name of gone) {
    const old = before[name]
    if (!(part instanceof Rows)) break
    if (old instanceof Rows && old.size === part.size) return ["renamed", name, diff(part, old) ?? ["rows", null, []]]
  }
  return whole(part)
}

/** Handlers can see the order of a record's keys, so a patch keeps it. */
const diffOfFields = (now: StoredFields, before: StoredFields): Patch | undefined => {
  const names = Object.keys(now)
  const oldNames = Object.keys(before)
  const hasSameNames = areSame(names, oldNames)
  const gone = hasSameNames ? [] : oldNames.filter((name) => !Object.hasOwn(now, name))
  let fields: Record<string, Field> | undefined
  for (const name of names) {
    const part = now[name]
    const old = hasSameNames ? before[name] : fieldOf(before, name)
    if (part === old || part === undefined) continue
    const patch = old === undefined ? ofNewField(part, before, gone) : diff(part, old)
    if (patch !== undefined) setField(fields ??= {}, name, patch)
  }
  if (hasSameNames) return fields
  fields ??= {}
  for (const name of gone) setField(fields, name, [])
  return isAppended(names, oldNames, now, before) ? fields : ["reorder", names, fields]
}

const isArrayIndex = (name: string): boolean => String(Number(name) >>> 0) === name && name !== "4294967295"

/** Whether the names that stay are in their old order, and new ones are where JavaScript would put them. */
const isAppended = (
  names: Array<string>,
  oldNames: Array<string>,
  now: StoredFields,
  before: StoredFields,
): boolean => {
  let at = 0
  for (const old of oldNames) {
    if (names[at] !== old && !Object.hasOwn(now, old)) continue
    for (let name = names[at++]; name !== old; name = names[at++]) {
      if (name === undefined || Object.hasOwn(before, name) || !isArrayIndex(name)) return false
    }
  }
  return true
}

const diffOfLists = (now: ReadonlyArray<Stored>, before: ReadonlyArray<Stored>): Patch | undefined => {
  const runs: Array<[from: number, count: number, patch?: Patch]> = []
  const origins = align(now, before)
  now.forEach((element, at) => {
    const origin = origins[at]
    const from = origin !== undefined && origin >= 0 ? origin : at < before.length ? at : -1
    const patch = diff(element, before[from])
    const last = runs.at(-1)
    if (patch !== undefined) runs.push([from, 1, patch])
    else if (last?.length === 2 && last[0] + last[1] === from) last[1]++
    else runs.push([from, 1])
  })
  const isUnchanged = now.length === before.length && runs.every((run) => run.length === 2 && run[1] === now.length)
  return isUnchanged ? undefined : ["list", runs]
}

const misfit = (what: string): never => violated(`a write set changes ${what} that this replica does not have`)

/** Applies a patch to the value that it was made for. */
export const apply = (patch: Patch, before: Stored | undefined): Stored => {
  if (typeof patch !== "object" || patch === null) return patch
  if (!isBracketed(patch)) return withFields(patch, isFields(before) ? before : noFields)
  if (patch.length === 1) return patch[0]
  switch (patch[0]) {
    case "list":
      return withRuns(patch[1], before)
    case "reorder":
      if (!isFields(before)) return misfit("an object")
      return { ...Object.fromEntries(patch[1].map((name) => [name, null])), ...withFields(patch[2], before) }
    case "new rows":
      invariant(patch[1] !== null, "a write set has new rows without a header")
      return withRows(patch[2], Rows.of(patch[1]))
    case "rows":
      if (!(before instanceof Rows)) return misfit("a table")
      return withRows(patch[2], before.draft(patch[1] ?? before.header))
  }
}

const withFields = (patches: Fields, before: StoredFields): StoredFields => {
  const fields = { ...before }
  for (const name in patches) {
    const patch = patches[name]
    if (patch === undefined || isEmpty(patch)) delete fields[name]
    else if (typeof patch !== "object") setField(fields, name, patch)
    else if (isBracketed(patch) && patch.length === 3 && patch[0] === "renamed") {
      setField(fields, name, apply(patch[2], before[patch[1]]))
    } else setField(fields, name, apply(patch, fieldOf(before, name)))
  }
  return fields
}

const withRuns = (runs: ReadonlyArray<Run>, before: Stored | undefined): ReadonlyArray<Stored> => {
  const list: Array<Stored> = []
  for (const [from, count, patch] of runs) {
    for (let at = from; at < from + count; at++) {
      const old = isList(before) ? before[at] : undefined
      const element = patch === undefined ? old : apply(patch, old)
      if (element === undefined) return misfit("an element")
      list.push(element)
    }
  }
  return list
}

const withRows = (patches: ReadonlyArray<RowPatch>, draft: Rows): Rows => {
  for (const patch of patches) {
    const old = patch.length !== 6
      ? draft.get(patch[0])
      : draft.contents.peek(patch[0]) ?? (patch[5] === null ? undefined : unread(patch[5]))
    draft.put(patch[0], patch.length === 1 ? undefined : rowOf(patch, old), old)
  }
  return draft
}

const rowOf = (patch: Exclude<RowPatch, readonly [Key]>, old: Row | undefined): Row => {
  const data = isEmpty(patch[1]) ? old?.data : apply(patch[1], old?.data)
  if (data === undefined) return misfit("a row")
  const keys = patch[4] === undefined ? old?.keys ?? noKeys : keysOf(patch[4])
  return new Row(data, keys, patch[2], patch[3])
}
