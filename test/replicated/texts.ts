/** A service whose answers and changes have as many MiB as its caller asks for. They are all one string, and so cheap. */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "../../src/replicated/mod.ts"

const text = "x".repeat(2 ** 20)
const textsOf = (count: number) => Array.from({ length: count }, () => text)

const success = Schema.Array(Schema.String)

export const Texts = ReplicatedService.make("Texts", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: { count: Schema.Int, answers: Schema.Int, publishes: Schema.Int }, success }),
    Rpc.make("Read", { payload: { count: Schema.Int }, success }).annotate(ReadOnly, true),
    Rpc.make("Current", { success }).annotate(ReadOnly, true),
    Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
  ),
  state: Schema.Int,
  initial: 0,
  changes: Schema.String,
  handlers: {
    *Set(_, { answers, count, publishes }) {
      return [count, textsOf(answers), textsOf(publishes)]
    },
    *Read(state, { count }) {
      return [state, textsOf(count)]
    },
    *Current(count) {
      return [count, textsOf(count)]
    },
    *Count(count) {
      return [count, count]
    },
  },
})
