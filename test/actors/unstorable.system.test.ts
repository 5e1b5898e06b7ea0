/** Work that meets a limit only when it is stored, or decoded again. */
import { expect } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, ReadOnly } from "@synod/synod"
import { contractOf } from "../../src/actors/admin.ts"
import { defectOf, inCluster } from "./fixture.ts"

const nested = (levels: number) => JSON.parse("[".repeat(levels) + "]".repeat(levels))

const payload = { levels: Schema.Int }

const Tree = Actor.make("Tree", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Grow", { payload }),
    Rpc.make("Keep", { payload: { value: Schema.Unknown } }),
    Rpc.make("Begin", { payload: { ...payload, by: Schema.String } }),
    Rpc.make("Show", { success: Schema.Unknown }).annotate(ReadOnly, true),
  ),
})

const Nest = Job.make("Nest", {
  payload: Schema.Unknown,
  success: Schema.Unknown,
  run: (levels) => Effect.succeed(nested(Number(levels))),
})

const services = [Actor.implement(Tree, {
  state: Schema.Struct({ value: Schema.Unknown }),
  initial: { value: null },
  uses: [Nest],
  handlers: {
    Grow: ({ levels }, tree) => tree.set({ value: nested(levels) }),
    Keep: (state, tree) => tree.set(state),
    *Begin({ by, levels }, tree) {
      if (by === "message") yield* Tree.send("b").Grow({ levels })
      if (by === "timer") yield* tree.timer("grow", { after: 100 }).Grow({ levels })
      if (by === "result") yield* Nest.enqueue(levels)
      if (by === "deep message") yield* Tree.send("b").Keep({ value: nested(levels) })
      if (by === "deep job") yield* Nest.enqueue(nested(levels))
    },
    Show: (_, tree) => Effect.map(tree.state, ({ value }) => value),
  },
  onResult: {
    Nest: ({ result }, tree) => tree.set({ value: Result.getOrElse(result, ({ message }) => message) }),
  },
})]

const begin = (by: string, levels: number) => Effect.flatMap(Tree.client, (at) => at("a").Begin({ by, levels }))

for (const by of ["message", "timer", "result"]) {
  inCluster(`a ${by} whose new state cannot be stored is listed with that reason`, function* () {
    yield* Effect.andThen(begin(by, 600), Effect.sleep("5 seconds"))
    const { rows } = yield* (yield* contractOf("Tree").client)._messages({ limit: 10, onlyFaulty: true })
    expect(rows).toMatchObject([{ fault: { attempts: 3, error: expect.stringContaining("deeper than 500 levels") } }])
  }, { services })
}

inCluster("a message or a job that nests too deeply is refused at once", function* () {
  expect(yield* defectOf(begin("deep message", 2001))).toContain("a message nests deeper than 2000 levels")
  expect(yield* defectOf(begin("deep job", 2001))).toContain("the payload of a job nests deeper than 2000 levels")
}, { services })

inCluster("a result that nests too deeply fails its job, and names the limit", function* () {
  yield* Effect.andThen(begin("result", 2001), Effect.sleep("1 second"))
  expect(yield* (yield* Tree.client)("a").Show()).toContain("its result nests deeper than 2000 levels")
}, { services })
