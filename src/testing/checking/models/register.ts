/**
 * A register that holds one value.
 *
 * @module
 */
import { Schema } from "effect"
import { answers, type Model } from "../Model.ts"
import { describeCall, show, Value } from "./Value.ts"

/** The operations of a register. */
export type RegisterInput =
  | { readonly _tag: "Read" }
  | { readonly _tag: "Write"; readonly value: Value }

/** The Schemas of these operations. */
export const registerInputs = [
  Schema.TaggedStruct("Read", {}),
  Schema.TaggedStruct("Write", { value: Value }),
] as const

/** A read returns the last value written, or `null` at first. A write returns `null`. */
export const register: Model<Value, RegisterInput, Value> = {
  name: "register",
  input: Schema.Union(registerInputs),
  output: Value,
  initial: null,
  step: (state, input, output) =>
    input._tag === "Read" ? answers(output, state, state) : answers(output, null, input.value),
  key: JSON.stringify,
  describe: (input, output) =>
    input._tag === "Read"
      ? describeCall("read", output, "nothing")
      : describeCall(`write ${show(input.value)}`, output),
  show,
  isRead: ({ _tag }) => _tag === "Read",
}
