/** Gauges and `whenFull` run outside any turn, and must not stop their node either. */
import { assert, expect, it } from "@effect/vitest"
import { Duration, Effect, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedClient, ReplicatedService } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { Replica } from "../../../src/replicated/mod.ts"
import { scrape } from "../../../src/serve/observability/gauges.ts"
import { founder, machines, simulate } from "../../serve/simulated.ts"
import { replicaOn, world } from "../fixture.ts"

const Note = ReplicatedService.make("Note", {
  rpcs: RpcGroup.make(Rpc.make("Set", { payload: { text: Schema.String } })),
  state: Schema.String,
  initial: "",
  handlers: { Set: (_, { text }) => Effect.succeed([text, undefined]) },
  gauges: {
    note_endless: { description: "never ends", read: () => (busyFor(Infinity), 1) },
    note_length: { description: "letters", read: (text) => text.length },
  },
  whenFull: { Set: ({ text }) => text === "bad" ? assert.fail("a bug") : undefined },
})

it.effect("an endless gauge is left out, and costs its time limit only once", () =>
  simulate(Effect.gen(function* () {
    const { on, put } = yield* machines({ a: founder("a", "a", { services: [Note], timeLimits: true }) })
    const read = Effect.timed(Effect.tap(on("a")(Effect.flatMap(Replica, scrape)), () => put("a", "key")))
    const [first, text] = yield* read
    expect(text.match(/^note_.*/gm)).toEqual(["note_length 0"])
    expect(Duration.toMillis(first)).toBeCloseTo(5000, -3)
    const [second, later] = yield* read
    expect(later).toContain("the gauge note_endless")
    expect(Duration.toMillis(second)).toBeLessThan(100)
  })))

world("a whenFull that throws refuses only its own call", (log) =>
  Effect.gen(function* () {
    const a = yield* replicaOn(log, { services: [Note], mostBytes: 10_000 })
    const note = yield* Effect.provide(Note.client, yield* Layer.build(ReplicatedClient.layerMemory({ a })))
    yield* Effect.andThen(note.Set({ text: "x".repeat(20_000) }), Effect.sleep("2 seconds"))
    expect((yield* Effect.flip(note.Set({ text: "bad" }))).message).toContain("its whenFull has failed")
    yield* note.Set({ text: "" })
  }).pipe(Effect.provide(Logger.layer([]))))
