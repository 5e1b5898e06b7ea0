/**
 * A workload for any services. It has no checks of its own.
 *
 * @module
 */
import { Effect } from "effect"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { providing } from "./bypass.ts"
import type { Input, RandomCaller } from "./RandomCaller.ts"
import { mayBeRefusal } from "./refusals.ts"
import type { Workload } from "./Workload.ts"

const full = () => new Unavailable({ problem: "a node is full" })

/** Clients send what the caller chooses. After the restart of all nodes, one also tries every read. */
export const randomCalls = (caller: RandomCaller): Workload => {
  const ask = Effect.fnUntraced(function* (input: Input) {
    const { procedure, provided, service } = input
    const call = providing(input.call, provided)
    const client = yield* ReplicatedClient
    const exit = procedure.isReadOnly
      ? (yield* client.query(call, "linearizable")).exit
      : yield* Effect.filterOrFail(client.call(call), (exit) => !mayBeRefusal(service, call, exit), full)
    caller.learn(input, exit)
  })
  const act = Effect.suspend(() => ask(caller.next()))
  const readAll = Effect.forEach(caller.inputs.filter(({ procedure }) => procedure.isReadOnly), ask)
  return { act: () => act, look: () => Effect.andThen(act, readAll), verdict: () => [] }
}
