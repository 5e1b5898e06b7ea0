/** Which payloads an idempotency key takes for the same. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { describe, expect, it } from "vitest"
import * as ClusterVersion from "../../../src/replicated/machine/log/ClusterVersion.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { ReplicatedService } from "../../../src/replicated/mod.ts"
import { keysOf } from "../../../src/replicated/replica/admission/keys.ts"
import { checkPayload } from "../../../src/replicated/replica/admission/payloads.ts"
import { Bench, success } from "../Bench.ts"

let ids = 0
const payload = {
  items: Schema.Record(Schema.String, Schema.Json),
  id: Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => ids++))),
  gift: Schema.Boolean.pipe(Schema.withDecodingDefaultKey(Effect.succeed(false))),
}
const Shop = ReplicatedService.make("Shop", {
  rpcs: RpcGroup.make(Rpc.make("Order", { payload, success: Schema.Int })),
  state: Schema.Int,
  initial: 0,
  handlers: { Order: (count) => Effect.succeed([count + 1, count + 1] as const) },
})

const order = (bench: Bench, payload: Schema.Json) => {
  const session = bench.open()
  const numbers = { id: 0, session, request: 0, settled: 0 }
  const call = { _tag: "Call", ...numbers, service: "Shop", procedure: "Order", payload, idempotencyKey: "k" } as const
  const checked = checkPayload(bench.machine, call)
  if (checked.problem !== undefined) throw new Error(checked.problem)
  const keys = keysOf(call, checked)
  if (typeof keys === "string") throw new Error(keys)
  return bench.call(session, "Shop.Order", checked.json, { keys })
}

const [ab, ba] = [{ a: [{ x: 1, y: 2 }], b: 2 }, { b: 2, a: [{ y: 2, x: 1 }] }]
const reused = { reason: "KeyReused" }

describe("a repeated call", () => {
  it.each<readonly [string, Schema.Json, Schema.Json, object]>([
    ["may get another filled-in value", { items: ab }, { items: ab }, success(1)],
    ["may order its keys in another way", { items: ab, gift: true }, { gift: true, items: ba }, success(1)],
    ["may spell out a default", { items: ab, id: 1 }, { items: ba, id: 1, gift: false }, success(1)],
    ["may not replace a default", { items: ab }, { items: ab, gift: true }, reused],
    ["may not reorder an array", { items: { a: [1, 2] } }, { items: { a: [2, 1] } }, reused],
  ])("%s, also after a snapshot", (_, first, second, answer) => {
    const [before, after] = [new Bench(Shop), new Bench(Shop)]
    order(before, first)
    after.restore(Image.decode(before.image))
    expect([order(before, second), order(after, second)]).toMatchObject([answer, answer])
  })

  it("matches a key from a log of commands, which holds only one form", () => {
    const bench = Bench.ofCommands(Shop)
    order(bench, { items: ba, id: 1 })
    expect(bench.image.join()).not.toContain("forms")
    bench.rules = ClusterVersion.latest
    expect([order(bench, { items: ba, id: 1 }), order(bench, { items: ba, id: 2 })]).toMatchObject([success(1), reused])
  })
})
