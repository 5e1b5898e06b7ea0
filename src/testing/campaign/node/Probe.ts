/**
 * A service that only the operator calls, to probe the cluster and to load it. It leaves the subject's state alone.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "../../../replicated/mod.ts"

/** Counts its writes, and holds one text. */
export const Probe = ReplicatedService.make("OperatorProbe", {
  rpcs: RpcGroup.make(
    Rpc.make("Write"),
    Rpc.make("Store", { payload: { text: Schema.String } }),
    Rpc.make("Read").annotate(ReplicatedService.ReadOnly, true),
  ),
  state: Schema.Struct({ writes: Schema.Natural, text: Schema.String }),
  initial: { writes: 0, text: "" },
  handlers: {
    *Write(state) {
      return [{ ...state, writes: state.writes + 1 }, undefined]
    },
    *Store(state, { text }) {
      return [{ ...state, text }, undefined]
    },
    *Read(state) {
      return [state, undefined]
    },
  },
})
