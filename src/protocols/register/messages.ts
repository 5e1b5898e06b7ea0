/**
 * The messages between a client and the roles of its node, in every protocol for registers. A key is an instance.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import * as Message from "../../role/Message.ts"

/** What a client does with a register. */
export type Operation =
  | { readonly _tag: "Read" }
  | { readonly _tag: "Write"; readonly value: Schema.Json }
  | { readonly _tag: "CompareAndSwap"; readonly expected: Schema.Json; readonly value: Schema.Json }
export const Operation: Schema.Codec<Operation, unknown> = Schema.Union([
  Schema.TaggedStruct("Read", {}),
  Schema.TaggedStruct("Write", { value: Schema.Json }),
  Schema.TaggedStruct("CompareAndSwap", { expected: Schema.Json, value: Schema.Json }),
])

/** The value of a register after an operation. */
export const apply = (operation: Operation, before: Schema.Json): Schema.Json =>
  operation._tag === "Write" || (operation._tag === "CompareAndSwap" && Equal.equals(operation.expected, before))
    ? operation.value
    : before

/** A client asks for an operation. It asks once, and its node passes the message on once. */
export interface Change {
  readonly _tag: "Change"
  readonly request: number
  readonly operation: Operation
}
export const Change: Message.Message<Change> = Message.make("Change", { request: Schema.Natural, operation: Operation })

/** The operation has taken effect, and found this value. */
export interface Changed {
  readonly _tag: "Changed"
  readonly request: number
  readonly before: Schema.Json
}
export const Changed: Message.Message<Changed> = Message.make("Changed", {
  request: Schema.Natural,
  before: Schema.Json,
})

/** The protocol has given the operation up. It may take effect all the same. */
export interface Abandoned {
  readonly _tag: "Abandoned"
  readonly request: number
}
export const Abandoned: Message.Message<Abandoned> = Message.make("Abandoned", { request: Schema.Natural })
