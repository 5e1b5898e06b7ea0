/**
 * Named lists of values. A list shows the order of all appends to it, which makes it a sharp test of isolation.
 *
 * @module
 */
import { Schema } from "effect"
import { type Model, perName, refused } from "../Model.ts"
import { describeCall, show, Value } from "./Value.ts"

/** The operations on lists, by name. */
export type ListsInput =
  | { readonly _tag: "Read"; readonly name: string }
  | { readonly _tag: "Write"; readonly name: string; readonly value: Value }
  | { readonly _tag: "Append"; readonly name: string; readonly value: Value }

/** The output of an operation. */
export type ListsOutput = ReadonlyArray<Value> | null

const name = Schema.String

const list: Model<ReadonlyArray<Value>, ListsInput, ListsOutput> = {
  name: "lists",
  input: Schema.Union([
    Schema.TaggedStruct("Read", { name }),
    Schema.TaggedStruct("Write", { name, value: Value }),
    Schema.TaggedStruct("Append", { name, value: Value }),
  ]),
  output: Schema.NullOr(Schema.Array(Value)),
  initial: [],
  step: (values, input, output) => {
    if (input._tag === "Read") {
      const fits = output === undefined || output?.length === values.length && output.every((v, i) => v === values[i])
      return fits ? [values] : refused
    }
    if (output !== undefined && output !== null) return refused
    return [input._tag === "Write" ? [input.value] : [...values, input.value]]
  },
  key: JSON.stringify,
  describe: (input, output) =>
    input._tag === "Read"
      ? describeCall(`read ${input.name}`, output, "null")
      : describeCall(`${input._tag.toLowerCase()} ${show(input.value)} to ${input.name}`, output),
  show: (values) => JSON.stringify(values),
  isRead: ({ _tag }) => _tag === "Read",
}

/**
 * A read returns the whole list, which is empty at first. An append adds a value, and a write replaces the list with a
 * single value. Both return `null`.
 */
export const lists: Model<ReadonlyMap<string, ReadonlyArray<Value>>, ListsInput, ListsOutput> = perName(list)
