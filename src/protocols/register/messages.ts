/**
 * The messages between a client and the roles of its node, in every protocol for registers. A key is an instance.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** What a client does with a register. */
export const Operation = Schema.Union([
  Schema.TaggedStruct("Read", {}),
  Schema.TaggedStruct("Write", { value: Schema.Json }),
  Schema.TaggedStruct("CompareAndSwap", { expected: Schema.Json, value: Schema.Json }),
])
export type Operation = typeof Operation.Type

/** The value of a register after an operation. */
export const apply = (operation: Operation, before: Schema.Json): Schema.Json =>
  operation._tag === "Write" || (operation._tag === "CompareAndSwap" && Equal.equals(operation.expected, before))
    ? operation.value
    : before

/** A client asks for an operation. It asks once, and its node passes the message on once. */
export const Change = Message.make("Change", { request: Schema.Natural, operation: Operation })
export type Change = typeof Change.Type

/** The operation has taken effect, and found this value. */
export const Changed = Message.make("Changed", { request: Schema.Natural, before: Schema.Json })
export type Changed = typeof Changed.Type

/** The protocol has given the operation up. It may take effect all the same. */
export const Abandoned = Message.make("Abandoned", { request: Schema.Natural })
export type Abandoned = typeof Abandoned.Type
