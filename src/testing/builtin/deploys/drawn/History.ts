/**
 * The history of a drawn service, as plain data. An edit or an event that does not apply does nothing, so any part can be left out.
 *
 * @module
 */
import { Record } from "effect"
import type { Field, Fields, Leaf } from "./fields.ts"

/** Where a field is: in the rows of the table, or in the state beside it. */
export type Owner = "rows" | "state"

/** The names that an index can have. The last four stand for the options of those names. */
export const indexNames = ["first", "second", "unique", "due", "dueDate", "weight"] as const
export type IndexName = typeof indexNames[number]

/** The function of an index, which reads one field. */
export interface Index {
  readonly field: string
  /** What its keys look like. `partial` throws for a few rows. */
  readonly keys: "number" | "text" | "tuple" | "partial"
  /** Whether the function passes the whole row to a helper, so that its text does not show the field. */
  readonly isOpaque: boolean
  /** The id of the one row to which its helper gives another key. That does not show in its text either. */
  readonly exception: number
}

/** A migration of one field. */
export interface Conversion {
  readonly _tag: "Conversion"
  readonly name: string
  readonly of: Owner
  readonly from: readonly [name: string, field: Field]
  readonly to: readonly [name: string, field: Field]
  readonly changes: "all" | "few" | "none"
  readonly fault: "none" | "from refuses some" | "to refuses some" | "throws for some" | "throws"
}

/** A migration, with the version that it was written for. */
export type Step =
  | Conversion & { readonly before: Version }
  | { readonly _tag: "Move" | "Rekey"; readonly name: string; readonly before: Version; readonly after: Version }

/** One version of a service with one table. */
export interface Version {
  /** The fields that lead to the table. Without any, the state is the table. */
  readonly place: ReadonlyArray<string>
  readonly key: "number" | "text" | "tuple" | "halved"
  readonly shape: "struct" | "class" | "union"
  readonly rows: Fields
  readonly state: Fields
  readonly indexes: { readonly [name: string]: Index }
  readonly steps: ReadonlyArray<Step>
  readonly forgotten: ReadonlyArray<Conversion>
}

/** What an author does between two versions. `Correct` mends all steps, and adds the forgotten ones. */
export type Edit =
  | { readonly _tag: "AddField"; readonly of: Owner; readonly name: string; readonly field: Field }
  | { readonly _tag: "RemoveField"; readonly of: Owner; readonly name: string }
  | Pick<Field, "presence"> & {
    readonly _tag: "Retype"
    readonly of: Owner
    readonly name: string
    readonly leaf: Leaf
  }
  | { readonly _tag: "SetIndex"; readonly name: IndexName; readonly index: Index }
  | { readonly _tag: "RemoveIndex"; readonly name: IndexName }
  | { readonly _tag: "Reshape"; readonly shape: Version["shape"] }
  | Conversion & Forgettable
  | Forgettable & { readonly _tag: "Move"; readonly name: string; readonly place: Version["place"] }
  | Forgettable & { readonly _tag: "Rekey"; readonly name: string; readonly key: Version["key"] }
  | { readonly _tag: "Correct" | "Reverse" }

interface Forgettable {
  /** Whether the Schema changes without the migration. */
  readonly isForgotten: boolean
}

/** Rows with these ids get the values of the numbers from `n` on. */
export interface Put {
  readonly _tag: "Put"
  readonly id: number
  readonly count: number
  readonly n: number
  readonly padding: number
}

/** What happens to a cluster of two nodes. */
export type Event =
  | Put
  | { readonly _tag: "Touch" | "Remove"; readonly id: number }
  | { readonly _tag: "SetState"; readonly n: number }
  | { readonly _tag: "Deploy"; readonly edits: ReadonlyArray<Edit> }
  | { readonly _tag: "GoBack"; readonly versions: number }
  | { readonly _tag: "Kill" | "Snapshot" | "MoveToDisk"; readonly node: "leader" | "follower" }
  | { readonly _tag: "Slice" | "Settle" | "Wait" | "FailOver" | "CatchUp" | "Backup" | "Restore" }

/** The first version of a service, and all that happens to it. */
export interface History {
  readonly place: Version["place"]
  readonly key: Version["key"]
  /** Whether the time of each slice and each sample is over after one row. Then a small table behaves as a large one does. */
  readonly isSlow: boolean
  readonly edits: ReadonlyArray<Edit>
  readonly events: ReadonlyArray<Event>
}

export const firstOf = ({ edits, key, place }: Omit<History, "events" | "isSlow">): Version =>
  edits.reduce(edited, { place, key, shape: "struct", rows: {}, state: {}, indexes: {}, steps: [], forgotten: [] })

const withField = (version: Version, of: Owner, name: string, field: Field): Version =>
  of === "state" && version.place.length === 0 ? version : { ...version, [of]: { ...version[of], [name]: field } }

const withoutField = (version: Version, of: Owner, name: string): Version => ({
  ...version,
  [of]: Record.remove(version[of], name),
  indexes: Record.filter(version.indexes, ({ field }) => field !== name),
})

const converted = (version: Version, { isForgotten, ...step }: Conversion & Forgettable): Version => {
  const { from: [from, old], of, to: [to, field] } = step
  if (String(version[of][from]?.wrappers) !== String(old.wrappers)) return version
  return {
    ...withField(withoutField(version, of, from), of, to, field),
    indexes: Record.map(version.indexes, (index) => index.field === from ? { ...index, field: to } : index),
    ...isForgotten
      ? { forgotten: [...version.forgotten, step] }
      : { steps: [...version.steps, { ...step, before: version }] },
  }
}

const corrected = (version: Version): Version => ({
  ...version,
  steps: [...version.steps, ...version.forgotten.map((step) => ({ ...step, before: version }))]
    .map((step) => step._tag === "Conversion" ? { ...step, fault: "none" } : step),
  forgotten: [],
})

const undo = "undo "

/** The name of the step that this one takes back, if any. It comes right before this one. */
export const reversedBy = ({ name }: Conversion): string | undefined =>
  name.startsWith(undo) ? name.slice(undo.length) : undefined

/** The manual's way to roll back: the old Schema, with the last migration and one that reverses it. */
const reversed = (version: Version): Version => {
  const last = version.steps.at(-1)
  if (last?._tag !== "Conversion") return version
  const { from: to, name, to: from } = last
  return converted(version, { ...last, name: undo + name, from, to, fault: "none", isForgotten: false })
}

export const edited = (version: Version, edit: Edit): Version => {
  switch (edit._tag) {
    case "AddField":
      return withField(version, edit.of, edit.name, edit.field)
    case "RemoveField":
      return withoutField(version, edit.of, edit.name)
    case "Retype": {
      const { leaf, name, of, presence } = edit
      const old = version[of][name]
      return old === undefined ? version : withField(version, of, name, { ...old, leaf, presence })
    }
    case "SetIndex":
      return edit.index.field in version.rows
        ? { ...version, indexes: { ...version.indexes, [edit.name]: edit.index } }
        : version
    case "RemoveIndex":
      return { ...version, indexes: Record.remove(version.indexes, edit.name) }
    case "Reshape":
      return { ...version, shape: edit.shape }
    case "Conversion":
      return converted(version, edit)
    case "Move":
    case "Rekey": {
      const { _tag, isForgotten, name } = edit
      const after = edit._tag === "Move" ? { ...version, place: edit.place } : { ...version, key: edit.key }
      // A program whose migrations name a table that it lacks does not even start.
      if (isForgotten) return _tag === "Move" && version.steps.length > 0 ? version : after
      return { ...after, steps: [...version.steps, { _tag, name, before: version, after }] }
    }
    case "Correct":
      return corrected(version)
    case "Reverse":
      return reversed(version)
  }
}
