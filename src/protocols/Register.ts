/**
 * Registers: named values that nodes read, write and swap, without a log.
 *
 * @module
 */
import { Context, type Effect, Schema } from "effect"

/** The call timed out, or another one got in its way. It may have taken effect, or may still do so. */
export class UnknownOutcome extends Schema.TaggedError<UnknownOutcome>()("UnknownOutcome", { key: Schema.String }) {
  override get message(): string {
    return `a call on "${this.key}" did not complete, but it may take effect: read the register before you repeat it`
  }
}

/** The interface of every protocol for registers. A register starts as `null`, and each one is linearizable. */
export interface RegisterService {
  readonly read: (key: string) => Effect.Effect<Schema.Json, UnknownOutcome>
  readonly write: (key: string, value: Schema.Json) => Effect.Effect<void, UnknownOutcome>
  /**
   * Writes the value only if the register holds the expected one, and returns whether it did. It is a defect to call this
   * on a protocol that claims `swaps: false`.
   */
  readonly compareAndSwap: (
    key: string,
    expected: Schema.Json,
    value: Schema.Json,
  ) => Effect.Effect<boolean, UnknownOutcome>
}

/** This node's registers, whatever the protocol. */
export class Register extends Context.Service<Register, RegisterService>()("@synod/synod/protocols/Register") {}
