/**
 * The state of a service.
 *
 * A kept state is complete, so a snapshot loses nothing. It is frozen. Its records have no prototype, so
 * `seats["constructor"]` is `undefined` until that seat is sold.
 *
 * @module
 */
import { Cause, Equal, Exit, Schema } from "effect"
import { isChangeInPlace } from "../../model/storable/inPlace.ts"
import { NotStorable } from "../../model/storable/NotStorable.ts"
import * as StructuredText from "../../internal/structuredText.ts"
import type { Compiled } from "./Procedure.ts"
import * as Rules from "./Rules.ts"
import type { Work } from "./snapshot/Work.ts"
import { cureOfOldRow } from "./UniqueIndexes.ts"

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
export const keep = (service: Compiled, returned: unknown, last: unknown): unknown => {
  try {
    return service.keep(returned, last)
  } catch (error) {
    if (!(error instanceof NotStorable)) throw error
    throw new Error(`it returned a state that cannot be stored, and nothing has changed: ${error.message}`)
  }
}

/** A state within a snapshot. */
export interface StateImage {
  /** JSON, or a `LazyJson`. */
  readonly state: unknown
  /**
   * Replaces `state` if the Schema refuses the state, which can only come from an older version. It is V8's
   * serialization in base64.
   */
  readonly raw?: string
}
/** The fields of `StateImage`. */
export const imageFields: {
  readonly state: typeof Schema.Any
  readonly raw: Schema.optionalKey<typeof Schema.String>
} = { state: Schema.Any, raw: Schema.optionalKey(Schema.String) }

/** The state of a running service. It follows the rules of each batch. */
export class State {
  /** In the form that handlers receive. */
  value: unknown
  /**
   * Whether the value has passed the check that its Schema stores all of it. Rules 0 have no such check, and a value
   * that they left behind may fail it.
   */
  private isKept = false
  private rules: number | undefined
  private readonly service: Compiled

  constructor(service: Compiled) {
    this.service = service
    this.value = service.release(service.initial)
  }

  /** Throws if the state cannot be stored in any form. Only a bug in its Schema can cause that. */
  get image(): StateImage {
    const { name, state: { admits, encode }, writer } = this.service
    if (this.isKept) return { state: writer.encode(this.value) }
    if (admits(this.value)) return { state: encode(this.value) }
    const raw = StructuredText.toText(this.value)
    if (Equal.equals(StructuredText.fromText(raw), this.value)) return { state: null, raw }
    throw new Error(`the state of service "${name}" neither matches its Schema nor is plain data`)
  }

  /** The value, if it is frozen and its Schema stores all of it. */
  get kept(): { readonly frozen: unknown } | undefined {
    return this.isKept ? { frozen: this.value } : undefined
  }

  /** Takes the state of a snapshot. Throws if it does not match the service's Schema. */
  *restore({ raw, state }: StateImage): Work<void> {
    if (raw !== undefined) {
      this.value = StructuredText.fromText(raw)
      return
    }
    const decoded = yield* this.service.reader.decode(state)
    if (Exit.isFailure(decoded)) {
      const fault = Cause.prettyErrors(decoded.cause)[0]?.message
      if (this.service.unique.some(({ refusal }) => refusal !== undefined && fault?.includes(refusal.problem))) {
        throw new Error(`a unique index of service "${this.service.name}" refuses a row: ${fault}; ${cureOfOldRow}`)
      }
      const cure =
        "start this node with the version of the service that wrote it, or let the Schema decode the old form too (docs/changing-a-service.md)"
      throw new Error(`the state of service "${this.service.name}" does not match its Schema: ${fault}; ${cure}`)
    }
    this.value = decoded.value
  }

  /** Follows these rules from now on. If the state cannot be kept, returns the reason. */
  follow(rules: number): Error | undefined {
    const isFirst = rules === Rules.first
    const isSame = this.rules !== undefined && isFirst === (this.rules === Rules.first)
    this.rules = rules
    if (isSame) return
    if (isFirst) {
      if (this.isKept) this.value = this.service.release(this.value)
      this.isKept = false
      return
    }
    try {
      this.value = this.service.keep(this.value)
      this.isKept = true
    } catch (error) {
      if (!(error instanceof NotStorable)) throw error
      return new Error(`an older version left a state that cannot be stored: ${error.message}`)
    }
  }

  /** Keeps the state for a read-only handler, unless a batch has already set the rules. */
  settle(): void {
    if (this.rules === undefined) this.follow(Rules.latest)
  }

  /** Runs a handler on the present value, or on a pending result of `keep`; see the function `run`. */
  run<A, E>(
    last: unknown,
    handle: (state: unknown, isAgain: boolean) => Exit.Exit<A, E>,
    onCopy: (why: Error) => void,
  ): Handled<A, E> {
    if (this.rules === Rules.first) return { exit: handle(last, false), given: last }
    return run(this.service, last, handle, onCopy)
  }

  /** Prepares the state that a handler returned in place of `last`; see the function `keep`. */
  keep(returned: unknown, last: unknown): unknown {
    if (returned === last || this.rules === Rules.first) return returned
    return keep(this.service, returned, this.isKept || last !== this.value ? last : undefined)
  }

  /** Replaces the state with a result of `keep`. */
  become(next: unknown): void {
    this.value = next
    this.isKept = this.rules !== Rules.first
  }
}
