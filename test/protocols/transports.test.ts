/** Paxos on both transports. The conformance suite does the same for replicated logs. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { inMemory, overWebSockets } from "../../src/testing/conformance/mod.ts"
import { run } from "../network/websocket/nodes.ts"
import * as Paxos from "./paxos/cluster.ts"

for (const transport of [inMemory(), overWebSockets]) {
  it(`Paxos ${transport.name}: all nodes learn the same chosen value, and know it after a restart (PMS 2.1, 2.5)`, () =>
    run(transport.run(Effect.gen(function* () {
      const all = Paxos.machines(["a", "b", "c"])
      const startAll = Effect.forEach(all, ({ start }) => start)
      const nodes = yield* startAll
      const learned = yield* Effect.forEach(nodes, (node, index) => node.propose("lunch", index), {
        concurrency: "unbounded",
      })
      expect(new Set(learned).size).toBe(1)
      for (const { crash } of all) yield* crash
      const again = yield* startAll
      expect(yield* Effect.forEach(again, (node) => node.propose("lunch", "pizza"))).toEqual(learned)
    }))))
}
