/**
 * The state of a service.
 *
 * A kept state is complete, so a snapshot loses nothing. It is frozen. Its records have no prototype, so
 * `seats["constructor"]` is `undefined` until that seat is sold.
 *
 * @module
 */
import { Cause, Exit, type Schema } from "effect"
import { isChangeInPlace, NotStorable } from "../../model/storable/freeze.ts"
import type { Key } from "../../model/table/Key.ts"
import type { Row, Stored } from "../../model/table/Rows.ts"
import type { TableValue } from "../../model/table/value.ts"
import type { Obstacle } from "./Obstacle.ts"
import type { Compiled } from "./Procedure.ts"
import type { Patch } from "./stored/Patch.ts"
import { type Place, tableAt } from "./transactions/Layout.ts"

const ofPrototype =
  /\b(hasOwnProperty|isPrototypeOf|propertyIsEnumerable|toString|toLocaleString|valueOf) is not a function$|^Cannot convert object to primitive value$/

/** Why a handler failed on a kept state, if the state's form was the reason. */
const troubleWith = (defect: unknown): Error | undefined => {
  if (isChangeInPlace(defect)) return new Error("it changed its state in place; return a new state", { cause: defect })
  if (!(defect instanceof TypeError) || !ofPrototype.test(defect.message)) return
  return new Error("a record of a state has no methods; use Object.hasOwn or JSON.stringify", { cause: defect })
}

/** Reports a handler that cannot work with a frozen state. It runs again on a copy, unless this function throws. */
export type OnCopy = (where: string, why: Error) => void

/** The exit of a handler, and the state that it received. */
export interface Handled<A, E> {
  readonly exit: Exit.Exit<A, E>
  readonly given: unknown
}

/**
 * Runs a handler on a kept state. If it cannot work with that, it runs again on an ordinary copy, so programs that
 * change their state in place still work. `onCopy` receives the reason, and may prevent the second run by throwing.
 */
export const run = <A, E>(
  { release }: Compiled,
  state: unknown,
  handle: (state: unknown, isAgain: boolean) => Exit.Exit<A, E>,
  onCopy: (why: Error) => void,
): Handled<A, E> => {
  const exit = handle(state, false)
  const why = Exit.isFailure(exit) && Cause.hasDies(exit.cause) ? troubleWith(Cause.squash(exit.cause)) : undefined
  if (why === undefined) return { exit, given: state }
  onCopy(why)
  const given = release(state)
  return { exit: handle(given, true), given }
}

/** Accepts the state that a handler returned in place of the last one. Throws if it would not be stored completely. */
export const keep = (service: Pick<Compiled, "keep">, returned: unknown, last: unknown): unknown => {
  try {
    return service.keep(returned, last)
  } catch (error) {
    if (!(error instanceof NotStorable)) throw error
    throw new Error(`it returned a state that cannot be stored, and nothing has changed: ${error.message}`)
  }
}

/** What a transaction has made of the part of a state outside its tables: all of that as JSON, or a patch for it. */
export interface Rest {
  readonly rest?: Schema.Json
  readonly patch?: Patch
}

/** A row that a transaction has set, with its JSON, or removed: then both are `undefined`. */
export interface Written {
  readonly key: Key
  row: unknown
  readonly json: Schema.Json | undefined
  /** Its stored form, if that is not its JSON. It may have fields that the writer did not know. */
  readonly stored: Stored | undefined
}

/** One version of the state of a service. It never changes, so a leader can hold several. */
export abstract class State {
  protected readonly service: Compiled

  constructor(service: Compiled) {
    this.service = service
  }

  /** In the form that handlers receive. */
  abstract get value(): unknown

  /**
   * Whether the value has passed the check that its Schema stores all of it. Rules 0 have no such check, and a value
   * that they left behind may fail it.
   */
  abstract get isKept(): boolean

  /** The next version, for a result of `keep`. Throws if that cannot be stored. */
  abstract with(kept: unknown): State

  /** Describes a kept value apart from its tables. */
  abstract restOf(kept: unknown): Rest

  /** Why this program cannot work with the state, if so. Then `value` throws. */
  get obstacle(): Obstacle | undefined {
    return undefined
  }

  /** The state for a handler that may change it. */
  get inUse(): State {
    return this
  }

  /** The same tables with another rest. Throws if that does not match the Schema. */
  withRest({ rest }: Rest): State {
    if (rest === undefined) return this
    const { service: { keep, layout, state }, value } = this
    const decoded = state.decode(rest)
    if (Exit.isFailure(decoded)) throw Cause.squash(decoded.cause)
    return this.with(keep(layout().withTables(decoded.value, (place) => tableAt(value, place)), value))
  }

  /** The stored form of a row that replaces another, if states have such a form. Throws if it cannot be stored. */
  storedRow(_place: Place, _key: Key, _row: Row, _old: Row | undefined): Stored | undefined {
    return undefined
  }

  /** A table with the rows of a transaction. */
  withWritten(place: Place, written: ReadonlyArray<Written>, restamp: (row: unknown) => unknown): TableValue {
    return tableAt(this.value, place).withAll(
      written.map(({ key, row }) => [key, row === undefined ? row : restamp(row)]),
    )
  }

  /** Runs a handler on the value, or on a pending result of `keep`; see the function `run`. */
  run<A, E>(
    last: unknown,
    handle: (state: unknown, isAgain: boolean) => Exit.Exit<A, E>,
    onCopy: (why: Error) => void,
  ): Handled<A, E> {
    return run(this.service, last, handle, onCopy)
  }

  /** Prepares the state that a handler returned in place of `last`; see the function `keep`. */
  keep(returned: unknown, last: unknown, check: Pick<Compiled, "keep"> = this.service): unknown {
    if (returned === last) return returned
    return keep(check, returned, this.isKept || last !== this.value ? last : undefined)
  }
}
