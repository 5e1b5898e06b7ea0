/**
 * A service that only the operator calls, to see whether the cluster takes writes. It leaves the subject's state alone.
 *
 * @module
 */
import { Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "../../../replicated/mod.ts"

/** Counts its calls. */
export const Probe = ReplicatedService.make("OperatorProbe", {
  rpcs: RpcGroup.make(Rpc.make("Write")),
  state: Schema.Natural,
  initial: 0,
  handlers: {
    *Write(count) {
      return [count + 1, undefined]
    },
  },
})
