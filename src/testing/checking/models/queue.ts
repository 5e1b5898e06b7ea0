/**
 * A first-in, first-out queue.
 *
 * @module
 */
import { Schema } from "effect"
import { answers, type Model } from "../Model.ts"
import { describeCall, show, Value } from "./Value.ts"

/** The operations of a queue. */
export type QueueInput =
  | { readonly _tag: "Enqueue"; readonly value: string | number }
  | { readonly _tag: "Dequeue" }

/** A dequeue removes and returns the oldest value, or returns `null` if the queue is empty. */
export const queue: Model<ReadonlyArray<string | number>, QueueInput, Value> = {
  name: "queue",
  input: Schema.Union([
    Schema.TaggedStruct("Enqueue", { value: Schema.Union([Schema.String, Schema.Finite]) }),
    Schema.TaggedStruct("Dequeue", {}),
  ]),
  output: Value,
  initial: [],
  step: (state, input, output) => {
    if (input._tag === "Enqueue") return answers(output, null, [...state, input.value])
    const [first = null, ...rest] = state
    return answers(output, first, first === null ? state : rest)
  },
  key: JSON.stringify,
  describe: (input, output) =>
    input._tag === "Enqueue"
      ? describeCall(`enqueue ${show(input.value)}`, output)
      : describeCall("dequeue", output, "nothing"),
  show: (state) => state.length === 0 ? "empty" : state.map(show).join(", "),
  isRead: () => false,
}
