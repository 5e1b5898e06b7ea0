/**
 * The state of a service where every replica runs the handlers. There it exists only as the value that they see.
 *
 * @module
 */
import { Cause, Equal, Exit, Schema } from "effect"
import * as StructuredText from "../../../internal/structuredText.ts"
import { NotStorable } from "../../../model/storable/NotStorable.ts"
import type { Compiled } from "../Procedure.ts"
import * as Rules from "../Rules.ts"
import type { Work } from "../snapshot/Work.ts"
import { type Handled, type Rest, State } from "../State.ts"
import { cureOfOldRow } from "./UniqueIndexes.ts"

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

/** It follows the rules of each batch. */
export class DecodedState extends State {
  readonly value: unknown
  readonly isKept: boolean
  private readonly rules: number | undefined

  constructor(service: Compiled, value: unknown, isKept = false, rules?: number) {
    super(service)
    this.value = value
    this.isKept = isKept
    this.rules = rules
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

  /** Reads the state of a snapshot, or takes the initial one. Throws if it does not match the service's Schema. */
  static *restoring(service: Compiled, image: StateImage | undefined): Work<DecodedState> {
    if (image === undefined) return new DecodedState(service, service.release(service.initial))
    if (image.raw !== undefined) return new DecodedState(service, StructuredText.fromText(image.raw))
    const decoded = yield* service.reader.decode(image.state)
    if (Exit.isSuccess(decoded)) return new DecodedState(service, decoded.value)
    const fault = Cause.prettyErrors(decoded.cause)[0]?.message
    if (service.unique.some(({ refusal }) => refusal !== undefined && fault?.includes(refusal.problem))) {
      throw new Error(`a unique index of service "${service.name}" refuses a row: ${fault}; ${cureOfOldRow}`)
    }
    const cure =
      "start this node with the version of the service that wrote it, or let the Schema decode the old form too (docs/byzantine.md#changing-a-service)"
    throw new Error(`the state of service "${service.name}" does not match its Schema: ${fault}; ${cure}`)
  }

  /** The same state under these rules. If it cannot be kept, `onFault` gets the reason. */
  under(rules: number, onFault: (fault: Error) => void): DecodedState {
    const { isKept, service, value } = this
    const isFirst = rules === Rules.first
    if (this.rules !== undefined && isFirst === (this.rules === Rules.first)) {
      return new DecodedState(service, value, isKept, rules)
    }
    if (isFirst) return new DecodedState(service, isKept ? service.release(value) : value, false, rules)
    try {
      return new DecodedState(service, this.keepUnder(rules)(value), true, rules)
    } catch (error) {
      if (!(error instanceof NotStorable)) throw error
      onFault(new Error(`an older version left a state that cannot be stored: ${error.message}`))
      return new DecodedState(service, value, false, rules)
    }
  }

  /** The state for a read or a digest. It is kept, unless a batch has already set the rules. */
  get settled(): DecodedState {
    return this.rules === undefined ? this.under(Rules.latest, () => {}) : this
  }

  with(kept: unknown): DecodedState {
    return kept === this.value ? this : new DecodedState(this.service, kept, this.rules !== Rules.first, this.rules)
  }

  restOf(kept: unknown): Rest {
    return { rest: this.service.layout().encodeRest(kept) }
  }

  override run<A, E>(
    last: unknown,
    handle: (state: unknown, isAgain: boolean) => Exit.Exit<A, E>,
    onCopy: (why: Error) => void,
  ): Handled<A, E> {
    return this.rules === Rules.first ? { exit: handle(last, false), given: last } : super.run(last, handle, onCopy)
  }

  override keep(returned: unknown, last: unknown): unknown {
    return this.rules === Rules.first ? returned : super.keep(returned, last, { keep: this.keepUnder(this.rules) })
  }

  private keepUnder(rules: number | undefined): Compiled["keep"] {
    return rules !== undefined && rules >= Rules.withWriteSets ? this.service.keep : this.service.keepOfCommands()
  }
}
