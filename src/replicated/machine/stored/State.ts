/**
 * The state of a service.
 *
 * Each state that a handler returns is validated, so a snapshot loses nothing, and frozen. Its records have no
 * prototype, so `seats["constructor"]` is `undefined` until that seat is sold.
 *
 * @module
 */
import { Cause, Exit, type Schema } from "effect"
import { isChangeInPlace, NotStorable } from "../../../model/storable/freeze.ts"
import type { Key } from "../../../model/table/Key.ts"
import type { Row, Stored } from "../../../model/table/Rows.ts"
import type { TableValue } from "../../../model/table/value.ts"
import type { Obstacle } from "../Obstacle.ts"
import type { Compiled } from "../service/Procedure.ts"
import type { Patch } from "./Patch.ts"
import { type Place, tableAt } from "../transactions/Layout.ts"

const ofPrototype =
  /\b(hasOwnProperty|isPrototypeOf|propertyIsEnumerable|toString|toLocaleString|valueOf) is not a function$|^Cannot convert object to primitive value$/

/** Why a handler failed on a frozen state, if the state's form was the reason. */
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

/** The defect of a handler whose new state has met this error. */
export const toDefect = (error: unknown): unknown =>
  error instanceof NotStorable
    ? new Error(`it returned a state that cannot be stored, and nothing has changed: ${error.message}`)
    : error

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
   * Whether the value has passed `validateAndFreeze`. Rules 0 have no such check, and a value that they left behind may
   * fail it.
   */
  abstract get isFrozen(): boolean

  /** The next version, for a result of `validateAndFreeze`. Throws if that cannot be stored. */
  abstract with(frozen: unknown): State

  /** Describes a frozen value apart from its tables. It was made from this state with an `earlier` rest, if there is one. */
  abstract restOf(frozen: unknown, earlier: Rest | undefined): Rest

  /** Why this program cannot work with the state, if so. Then `value` throws. */
  get obstacle(): Obstacle | undefined {
    return undefined
  }

  /** The stored tables with rows that the Schema does not name. */
  get hiddenTables(): ReadonlyArray<{ readonly name: string; readonly size: number }> {
    return []
  }

  /** The state for a handler that may change it. */
  get inUse(): State {
    return this
  }

  /** Replaces the state outside the tables. Throws if the new one does not match the Schema. */
  withRest({ rest }: Rest): State {
    if (rest === undefined) return this
    const { service: { layout }, value } = this
    const decoded = layout().codec.decode(rest)
    if (Exit.isFailure(decoded)) throw Cause.squash(decoded.cause)
    const whole = layout().withTables(decoded.value, (place) => tableAt(value, place))
    return this.with(this.validateAndFreeze(whole, value))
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

  /**
   * Passes the value, or a pending successor of it, to a handler. One that cannot work with a frozen value runs again
   * on a thawed copy, so programs that change their state in place still work. `onCopy` receives the reason, and may
   * prevent the second run by throwing.
   */
  passTo<A, E>(
    last: unknown,
    handle: (state: unknown, isAgain: boolean) => Exit.Exit<A, E>,
    onCopy: (why: Error) => void,
    thaw: Compiled["thaw"] = this.service.thaw,
  ): Handled<A, E> {
    const exit = handle(last, false)
    const why = Exit.isFailure(exit) && Cause.hasDies(exit.cause) ? troubleWith(Cause.squash(exit.cause)) : undefined
    if (why === undefined) return { exit, given: last }
    onCopy(why)
    const given = thaw(last)
    return { exit: handle(given, true), given }
  }

  /** Accepts the state that a handler returned in place of `last`. Throws if it would not be stored completely. */
  validateAndFreeze(
    returned: unknown,
    last: unknown,
    validate: Compiled["validateAndFreeze"] = this.service.validateAndFreeze,
  ): unknown {
    if (returned === last) return returned
    try {
      return validate(returned, this.isFrozen || last !== this.value ? last : undefined)
    } catch (error) {
      throw toDefect(error)
    }
  }
}
