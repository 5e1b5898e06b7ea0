import { expect, it } from "@effect/vitest"
import { Effect, Layer, Option, Result, Schema } from "effect"
import { KeyValue, ReplicatedClient } from "@synod/synod"
import { type LogProtocol, Raft } from "@synod/synod/protocols"
import { Simulation, TestCluster, type TestClusterOptions } from "@synod/synod/testing"
import { sequencer } from "../../../examples/fixed-sequencer.ts"

const simulate = <A, E>(options: TestClusterOptions, program: Effect.Effect<A, E, ReplicatedClient | TestCluster>) =>
  Effect.map(
    Simulation.run(Effect.provide(program, TestCluster.layer(options)), { seed: 1 }),
    ({ value }) => Option.getOrThrow(value),
  )

const put = Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "colour", value: "green" }))

it.effect.each(["multi-paxos", "raft", "viewstamped", sequencer.name])(
  "the nodes run %s, and keep a write through a crash of all of them",
  (protocol) =>
    simulate(
      { protocol, protocols: [sequencer] },
      Effect.gen(function* () {
        const { crash, nodes, restart } = yield* TestCluster
        yield* put
        yield* Effect.forEach(nodes, crash)
        yield* Effect.forEach(nodes, restart)
        expect(yield* (yield* KeyValue.client).Get({ key: "colour" })).toMatchObject({ value: "green" })
        yield* Effect.sleep("5 seconds")
        const statuses = yield* (yield* ReplicatedClient).status
        expect(statuses.map(({ status }) => Result.getOrThrow(status).view?.protocol)).toEqual(
          nodes.map(() => protocol),
        )
      }),
    ),
)

it.effect("a write needs two of the three nodes", () =>
  simulate(
    {},
    Effect.gen(function* () {
      const { crash } = yield* TestCluster
      yield* crash("a")
      expect(yield* put).toMatchObject({ revision: 1 })
      yield* crash("b")
      expect(yield* Effect.isFailure(put)).toBe(true)
    }),
  ))

const withField = (field: string): LogProtocol.LogProtocol => ({
  ...Raft.raft,
  name: "mine",
  engineOf: (options) => {
    const engine = Raft.raft.engineOf(options)
    return { ...engine, role: { ...engine.role, fields: { ...engine.role.fields, [field]: Schema.BigInt } } }
  },
})

/** Raft that votes at once, whatever its disk has lost. */
const hasty: LogProtocol.LogProtocol = {
  ...Raft.raft,
  name: "hasty",
  engineOf: (options) => Raft.raft.engineOf({ ...options, founds: false, rejoin: false }),
}

it.effect.each<readonly [TestClusterOptions, string]>([
  [{ protocol: "zab" }, `there is no protocol "zab": use multi-paxos, raft, viewstamped`],
  [{ protocols: [Raft.raft] }, `two protocols are named "raft"`],
  [{ protocols: [withField("term")] }, `"mine" and "raft" both have a field "term", with different Schemas`],
  [{ protocols: [withField("current")] }, `"mine" has a field "current", which views reserve`],
  [{ protocols: [hasty], protocol: "hasty" }, `"hasty" votes at once on an empty disk`],
  [JSON.parse(`{ "service": [] }`), `there is no option "service"`],
  [{ services: [KeyValue] }, `two services are named "KeyValue"`],
])(
  "options that cannot work are refused: %#",
  ([options, words]) =>
    Effect.map(Effect.flip(Layer.build(TestCluster.layer(options))), ({ message }) => expect(message).toContain(words)),
)
