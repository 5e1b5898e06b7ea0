/**
 * Named steps that bring the stored data of a service into a new form. A service lists them in `migrations`, the oldest first.
 *
 * @module
 */
import type { Schema } from "effect"
import { checkOptions } from "../../../internal/options.ts"

/** What all steps have. Never rename one, and keep it in its list. */
export interface Step {
  readonly name: string
  readonly from: Schema.Codec<unknown, unknown>
  readonly to: Schema.Codec<unknown, unknown>
  readonly convert: (old: unknown) => unknown
  /** See `Reversal`. */
  readonly reverses?: string | undefined
}

/** A step for the data of a service. Each runs once in the life of a cluster. */
export interface Migration extends Step {
  /** The place of the table whose rows it converts, as in "state.users"; `undefined` if it converts the state. */
  readonly table: string | undefined
}

/** A step for the payloads of waiting messages, timers or jobs. */
export interface OfPayload extends Step {
  readonly _tag: "OfPayload"
}

/** The option of a step that takes back an earlier one. A value for which that one has failed skips both. */
export interface Reversal {
  /** The name of the earlier step. Default: one whose `from` and `to` differ, and are this step's `to` and `from`. */
  readonly reverses?: string
}

/**
 * How a value changes. If `from` is a struct, it need only name the fields that the step uses. The result takes the place of
 * those, and all other fields stay as they are.
 */
export interface Conversion<From extends Any, To extends Any, New = To["Type"]> {
  readonly from: From
  readonly to: To
  /** It must depend only on its argument: until a row has had its turn, each node converts it when it is read. */
  readonly convert: (old: From["Type"]) => New
}

type Any = Schema.Codec<unknown, unknown>

/** The service that lists a step checks their values. */
const forms = { from: "any", to: "any", convert: "any" } as const

const checkNames = (name: string, options: object, more: { readonly [name: string]: "any" }): void =>
  checkOptions<object>(`the migration "${name}"`, options, { ...forms, ...more }, ["reverses"])

/**
 * Converts each row of a table, in slices, while the cluster serves. A row must keep its key. `table` is "state" if the state
 * is the table, or a place such as "state.users". Calls wait for the indexes whose functions may read a field of `from` or `to`.
 *
 * @example
 * ```ts
 * import { Migration } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const toCents = Migration.rows("prices in cents", {
 *   table: "state.orders",
 *   from: Schema.Struct({ euros: Schema.Finite }),
 *   to: Schema.Struct({ cents: Schema.Int }),
 *   convert: ({ euros }) => ({ cents: Math.round(100 * euros) }),
 * })
 * ```
 */
export const rows = <From extends Any, To extends Any, const New extends To["Type"]>(
  name: string,
  options: Conversion<From, To, New> & Reversal & {
    readonly table: "state" | `state.${string}`
  },
): Migration => {
  checkNames(name, options, { table: "any", reverses: "any" })
  const { convert, from, reverses, table, to } = options
  return { name, table: String(table), from, to, convert, ...reverses !== undefined && { reverses } }
}

/**
 * Converts the state in one step. It can rename or drop a table without reading its rows.
 *
 * @example
 * ```ts
 * import { Migration, Table } from "@synod/synod"
 * import { Schema } from "effect"
 *
 * const Users = Table.schema(Schema.Struct({ id: Schema.Int }), { key: "id" })
 * const [from, to] = [Schema.Struct({ users: Users }), Schema.Struct({ people: Users })]
 * const rename = Migration.state("people", { from, to, convert: ({ users }) => ({ people: users }) })
 * ```
 */
export const state = <From extends Any, To extends Any, const New extends To["Type"]>(
  name: string,
  options: Conversion<From, To, New>,
): Migration => {
  checkNames(name, options, {})
  const { convert, from, to } = options
  return { name, table: undefined, from, to, convert }
}

/**
 * Converts the payload of each message, timer or job that an earlier version has made, when its turn comes. List such steps in
 * the annotation `Actor.Migrations` of a procedure, or in the option `migrations` of a job.
 *
 * @example
 * ```ts
 * import { Actor, Migration } from "@synod/synod"
 * import { Schema } from "effect"
 * import { Rpc } from "effect/rpc"
 *
 * const toCents = Migration.payload("cents", {
 *   from: Schema.Struct({ euros: Schema.Finite }),
 *   to: Schema.Struct({ cents: Schema.Int }),
 *   convert: ({ euros }) => ({ cents: Math.round(100 * euros) }),
 * })
 *
 * const Charge = Rpc.make("Charge", { payload: { cents: Schema.Int } }).annotate(Actor.Migrations, [toCents])
 * ```
 */
export const payload = <From extends Any, To extends Any, const New extends To["Type"]>(
  name: string,
  options: Conversion<From, To, New> & Reversal,
): OfPayload => {
  checkNames(name, options, { reverses: "any" })
  const { convert, from, reverses, to } = options
  return { _tag: "OfPayload", name, from, to, convert, reverses }
}
