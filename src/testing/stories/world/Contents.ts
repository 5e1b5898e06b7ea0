/**
 * What the state of a service holds, in its author's terms: the rows of actors as JSON, and their waiting work.
 *
 * @module
 */
import { Array as Arr, Predicate, type Schema, Struct } from "effect"
import { memoize } from "effect/Function"
import * as Outbox from "../../../actors/Outbox.ts"
import type { SharedRow, SharedTable } from "../../../actors/tables.ts"
import { type State, tableIn, withTable } from "../../../actors/Type.ts"
import { violated } from "../../../internal/invariant.ts"
import type { ActorKeys } from "../../../model/ActorKey.ts"
import * as Table from "../../../model/Table.ts"
import type { Compiled } from "../../../replicated/machine/service/Procedure.ts"
import { type Address, nameOf } from "../Step.ts"
import type { Version } from "./Machine.ts"

/** The table with the states of actors. The whole state of a plain service counts as its only row. */
export const states = "actors"

/** The state of an actor, or a row in one of its tables. */
export interface Row {
  readonly actor: Address
  /** The name of that address. */
  readonly owner: string
  readonly table: string
  /** Tells it from all other rows, and stays the same when it changes. */
  readonly id: string
  /** Its key within its actor. */
  readonly key: ReadonlyArray<Table.Part>
  readonly json: Schema.JsonObject
}

/** An entry of an outbox. */
export interface Waiting {
  readonly entry: Outbox.Entry
  readonly from: Address
  /** For a job, its own actor. */
  readonly to: Address
  /** As the receiver's handler or the job gets it. */
  readonly payload: Schema.Json
}

export interface Contents {
  readonly rows: ReadonlyArray<Row>
  /** In the order of their lanes. */
  readonly waiting: ReadonlyArray<Waiting>
}

/** The keys of a service's actors; `undefined` for a plain service. */
export const keysOf: (service: Compiled) => ActorKeys | undefined = (service) =>
  service.procedures.values().find(({ actorKeys }) => actorKeys !== undefined)?.actorKeys

/** A field of JSON that is known to have it. */
export const fieldOf = (json: Schema.Json, name: string): Schema.Json => {
  const { [name]: field }: Schema.JsonObject = Object(json)
  return field === undefined ? violated(`${JSON.stringify(json)} has no field "${name}"`) : field
}

export const idOfJob = ({ entry }: Waiting): string => entry.id ?? violated("a job has no id")

const waitingOf = (type: string, entry: Outbox.Entry): Waiting => {
  const from = [type, JSON.parse(entry.actor)] as const
  const json: Schema.Json = JSON.parse(entry.payload)
  if (Outbox.isOfJob(entry)) return { entry, from, to: from, payload: json }
  const receiver = entry.kind === "message" || entry.kind === "scheduled"
  // A lane has the fields of a key in their order, whatever the sender wrote.
  const key = receiver ? JSON.parse(entry.lane.slice(entry.service.length + 1)) : fieldOf(json, "key")
  return { entry, from, to: [entry.service, key], payload: fieldOf(json, "payload") }
}

/** Reads the states of a type of actor. Most of a state is as in the one before, so each part is converted once. */
const readerOfActors = (service: Compiled, keys: ActorKeys): (state: State) => Contents => {
  // It is the service of an actor.
  const empty = service.initial as State
  const rowsIn = (table: string) => {
    const rowOf = memoize((row: SharedRow): Row => {
      const alone = Table.set(tableIn(empty, table), row)
      const json = fieldOf(fieldOf(service.state.encode(withTable(empty, table, alone)), table), "0")
      const actor = [service.name, keys.inOrder(row.actor)] as const
      const parts = Arr.ensure(Table.keyOf(alone, row))
      const id = JSON.stringify([service.name, table, parts])
      const key = parts.slice(keys.partsOf(row.actor).length)
      return { actor, owner: nameOf(actor), table, id, key, json: Struct.omit(Object(json), ["actor"]) }
    })
    const rowsOf = memoize((rows: SharedTable) => Array.from(rows, rowOf))
    return (state: State) => rowsOf(tableIn(state, table))
  }
  const tables = Object.keys(empty).filter((name) => name !== "system").map(rowsIn)
  const ofEntry = memoize((entry: Outbox.Entry) => waitingOf(service.name, entry))
  const ofOutbox = memoize((outbox: Outbox.Outbox) => Array.from(outbox, ofEntry))
  return (state) => ({ rows: tables.flatMap((rowsOf) => rowsOf(state)), waiting: ofOutbox(state.system.outbox) })
}

const readerOf = memoize((service: Compiled): (state: unknown) => Contents => {
  const keys = keysOf(service)
  if (keys !== undefined) {
    const read = readerOfActors(service, keys)
    // It is the service of an actor.
    return (state) => read(state as State)
  }
  const actor = [service.name, null] as const
  const own = { actor, owner: nameOf(actor), table: states, id: service.name, key: [] }
  const initial = JSON.stringify(service.state.encode(service.initial))
  return (state) => {
    const json = service.state.encode(state)
    const row = { ...own, json: Predicate.isObject(json) ? Object(json) : { value: json } }
    return { rows: JSON.stringify(json) === initial ? [] : [row], waiting: [] }
  }
})

/** What a state of this service holds. */
export const contentsIn = (service: Compiled, state: unknown): Contents => readerOf(service)(state)

export const contentsOf: (version: Version) => Contents = memoize(({ service, state }: Version) =>
  contentsIn(service, state.value)
)

/** Equal for rows that are equal in everything. */
export const textOfRow: (row: Row) => string = memoize(({ id, json }: Row) => id + JSON.stringify(json))

/** Equal for entries that will do the same. */
export const textOfWaiting: (waiting: Waiting) => string = memoize(({ entry, from }: Waiting) => {
  const { dateMs, everyMs, id, kind, lane, name, payload, procedure, provided } = entry
  return JSON.stringify([from, kind, lane, procedure, payload, provided, id, name, dateMs, everyMs])
})

/** Tells an entry from all others that wait at the same time. */
export const placeOfWaiting = ({ entry: { dateMs, kind, lane, number, payload }, from }: Waiting): string =>
  JSON.stringify([from, kind, lane, number, dateMs, payload])
