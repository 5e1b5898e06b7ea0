/** Which payloads an idempotency key takes for the same, where nodes may lie. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedClient, ReplicatedService } from "../../../src/replicated/mod.ts"
import { ScriptedClient } from "../ScriptedClient.ts"
import { a, bundleOf, inCluster } from "./ScriptedCluster.ts"

const Shop = ReplicatedService.make("Shop", {
  rpcs: RpcGroup.make(Rpc.make("Order", { payload: Schema.Record(Schema.String, Schema.Json), success: Schema.Int })),
  state: Schema.Int,
  initial: 0,
  handlers: { Order: (count) => Effect.succeed([count + 1, count + 1] as const) },
})

const [ab, ba] = [{ a: [{ x: 1, y: 2 }], b: 2 }, { b: 2, a: [{ y: 2, x: 1 }] }]
const call = { service: "Shop", procedure: "Order", idempotencyKey: "k" }
const order = (payload: Schema.Json) => Effect.flatMap(ReplicatedClient, (client) => client.call({ ...call, payload }))
const first = { _tag: "Success", value: 1 }

it.effect("a repeat may order its keys in another way, but not change a value", () =>
  inCluster(function* () {
    expect([yield* order(ba), yield* order(ab), yield* order(ba)]).toEqual([first, first, first])
    expect(yield* Effect.flip(order({ ...ba, b: 3 }))).toMatchObject({ reason: "KeyReused" })
  }, { services: [Shop] }))

it.effect("a call that an older client has sent unsorted can be repeated", () =>
  inCluster(function* (cluster) {
    const older = new ScriptedClient(cluster.replicas.get(a)!)
    const submit = (number: number, request: object) =>
      Effect.map(
        older.ask((id) => ({ _tag: "Submit", id, bundle: bundleOf("older", number, [{ ...request, id }]) })),
        (response) => response._tag === "Attested" ? JSON.parse(response.text)[0] : response,
      )
    const { session } = yield* submit(1, { _tag: "Open" })
    const { exit } = yield* submit(2, { _tag: "Call", ...call, session, request: 0, settled: 0, payload: ba })
    expect([exit, yield* order(ba)]).toEqual([first, first])
  }, { services: [Shop] }))
