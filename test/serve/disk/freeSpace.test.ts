import { expect, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Replica } from "../../../src/replicated/mod.ts"
import { maxDiskBytes } from "../../../src/serve/limits.ts"
import { ServeParts } from "../../../src/serve/node.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { founder, machines, simulate } from "../simulated.ts"

const GiB = 2 ** 30

it("a node leaves a GiB and a tenth of its space free, but uses a third of a small disk", () => {
  expect([maxDiskBytes(4 * GiB, 6 * GiB), maxDiskBytes(100, 200), maxDiskBytes(0, Infinity)]).toEqual([
    8 * GiB,
    100,
    Infinity,
  ])
})

it.effect.each(["a", "b"])(
  "while the disk of node %s is full, writes fail and name it, and reads and deletes go on",
  (node) =>
    simulate(Effect.gen(function* () {
      let used = 0
      const replica: ServeParts["replica"] = (options) =>
        Replica.layer({ ...options, diskBytes: Effect.sync(() => used), mostDiskBytes: Effect.succeed(100) })
      const small = founder(node, "abc", {
        references: Context.make(ServeParts, { ...ServeParts.defaultValue(), replica }),
      })
      const { has, on, put } = yield* machines({ a: founder("a"), b: founder("b"), c: founder("c"), [node]: small })
      yield* put("c", "old")
      used = 100
      yield* Effect.sleep("3 seconds")
      expect((yield* Effect.flip(put("c", "new"))).message).toMatch(
        new RegExp(`disk space for data on node "${node}".*larger disk`),
      )
      expect(yield* has("c", "old")).toBe(true)
      yield* on("c")(Effect.flatMap(KeyValue.client, ({ Delete }) => Delete({ key: "old" })))
      used = 99
      yield* Effect.sleep("3 seconds")
      yield* put("c", "new")
      expect([yield* has("c", "old"), yield* has("c", "new")]).toEqual([false, true])
    })),
)
