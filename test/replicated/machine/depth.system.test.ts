/** A value that nests too deeply costs its own call, and no node. */
import { expect, it } from "@effect/vitest"
import { Effect, HashMap, Logger, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService, Table } from "@synod/synod"
import { Pbft } from "@synod/synod/protocols"
import { TestCluster } from "@synod/synod/testing"
import { mencius } from "@synod/synod/variants"
import { nestsAtMost } from "../../../src/model/Json.ts"
import { newPartsNestAtMost, withDepthLimit } from "../../../src/replicated/machine/commands/depth.ts"
import { changesNestAtMost } from "../../../src/replicated/machine/run/depth.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { Bench, exitOf } from "../Bench.ts"

const wrap = (levels: number, inner: Schema.Json = 0): Schema.Json => levels === 0 ? inner : wrap(levels - 1, [inner])

const places = ["field", "row", "map", "result", "error", "change"] as const
const Rows = Table.schema(Schema.Struct({ json: Schema.Json }), { key: () => 1 })

const Nest = ReplicatedService.make("Nest", {
  rpcs: RpcGroup.make(
    Rpc.make("Put", {
      payload: { place: Schema.Literals(places), levels: Schema.Int },
      success: Schema.Json,
      error: Schema.Struct({ json: Schema.Json }),
    }),
    Rpc.make("Grow"),
  ),
  state: Schema.Struct({ field: Schema.Json, rows: Rows, map: Schema.HashMap(Schema.Int, Schema.Json) }),
  initial: { field: 0, rows: Table.empty(Rows), map: HashMap.empty() },
  changes: Schema.Json,
  handlers: {
    *Put(state, { levels, place }) {
      const at = (wanted: typeof place) => place === wanted ? wrap(levels) : 0
      if (place === "error") return yield* Effect.fail({ json: at("error") })
      const rows = Table.set(state.rows, { json: at("row") })
      return [{ field: at("field"), rows, map: HashMap.set(state.map, 1, at("map")) }, at("result"), [at("change")]]
    },
    Grow: (state) => Effect.succeed([{ ...state, field: wrap(200, state.field) }, undefined]),
  },
})

const onCluster = Effect.provide([TestCluster.layer({ services: [Nest] }), Logger.layer([])])
const fateOf = <A, E>(call: Effect.Effect<A, E>) =>
  Effect.catchDefect(Effect.as(Effect.result(call), "ended"), (defect) => Effect.succeed(String(defect)))
const refused = expect.stringContaining("nests deeper than 500 levels")

it.effect.each(places)("a %s may have nearly 500 levels, and no more", (place) =>
  onCluster(Effect.gen(function* () {
    const { Put } = yield* Nest.client
    const fates = yield* Effect.forEach([495, 496, 501, 1], (levels) => fateOf(Put({ place, levels })))
    expect(fates).toEqual(["ended", "ended", refused, "ended"])
  })))

it.effect("a state cannot pass the limit in small steps", () =>
  onCluster(Effect.gen(function* () {
    expect(yield* Effect.replicateEffect(fateOf((yield* Nest.client).Grow()), 3)).toEqual(["ended", "ended", refused])
  })))

it.effect.each(["mencius", "pbft"])("%s has the same limit", (protocol) =>
  Effect.gen(function* () {
    const { Put } = yield* Nest.client
    for (const place of places) {
      const fates = yield* Effect.forEach([495, 501, 2500, 1], (levels) => fateOf(Put({ place, levels })))
      expect(fates.map((fate) => fate === "ended"), place).toEqual([true, false, false, true])
    }
  }).pipe(
    Effect.provide(TestCluster.layer({ services: [Nest], protocol, protocols: [mencius, Pbft.pbft] })),
    Effect.provide(Logger.layer([])),
  ))

it("the command of an older proposer keeps its outcome", () => {
  const put = (bench: Bench) => exitOf(bench.call(bench.open(), "Nest.Put", { place: "field", levels: 600 }))
  expect(put(Bench.ofCommands(Nest))).toMatchObject({ _tag: "Success" })
  const newer = Object.assign(Bench.ofCommands(Nest), { origin: withDepthLimit("newer") })
  expect(put(newer)).toMatchObject({ _tag: "Died", defect: refused })
})

it.effect("checking only the changes gives the same answer as checking all", () =>
  Effect.gen(function* () {
    const dice = new Dice(yield* Random.Random)
    const edit = (json: Schema.Json): Schema.Json => {
      const parts = Object.values(json ?? {}).map((part) => dice.isDrawn(0.3) ? edit(part) : part)
      const next = dice.oneOf(parts, parts.toReversed(), parts.slice(1), [json, ...parts.slice(0, 2)])
      return dice.oneOf<Schema.Json>(next, Object.fromEntries(next.entries()))
    }
    const answers = new Set<boolean>()
    for (let step = 0, before: Schema.Json = 0; step < 2000; step++) {
      const now = edit(before)
      const fits = nestsAtMost(now, 4)
      expect(changesNestAtMost(now, before, 4, "row")).toBe(fits)
      expect(newPartsNestAtMost(now, before, 4)).toBe(fits)
      answers.add(fits)
      if (fits) before = now
    }
    expect(answers.size).toBe(2)
  }).pipe(Random.withSeed(1)))
