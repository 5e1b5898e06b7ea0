/** Native or simulated code may turn a stop into an error. */
import { expect, it } from "@effect/vitest"
import { Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { ReplicatedService } from "@synod/synod"
import { isStopNear, underLimit } from "../../../src/internal/time/timeLimit.ts"
import { compile } from "../../../src/replicated/machine/service/Procedure.ts"
import { StoredState } from "../../../src/replicated/machine/stored/StoredState.ts"

it("a load that a stop has ended is tried again, and does not count as a fault of the data", () => {
  let isStopped = false
  const check = Schema.makeFilter(() => {
    if (isStopped) throw new Error("stopped")
    return true
  })
  const options = { rpcs: RpcGroup.make(), state: Schema.Int.check(check), initial: 0, handlers: {} }
  const service = compile(ReplicatedService.make("Count", options))
  const reader = { obstacles: {}, isStopNear } as StoredState["reader"]
  const state = new StoredState(service, { stored: 7, migrations: [] }, reader)
  isStopped = true
  const met = underLimit({ isNear: () => true, isOver: () => false }, () => Option.some(state.obstacle?.why))
  isStopped = false
  expect([Option.getOrThrow(met), state.obstacle, state.value]).toEqual([
    expect.stringContaining("cannot read its data"),
    undefined,
    7,
  ])
})
