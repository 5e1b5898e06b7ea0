/** The options of the stores. */
import { expect, it } from "@effect/vitest"
import { Cause, type Duration, Effect, Layer } from "effect"
import * as Synod from "../../src/effect/mod.ts"
import type { ReplicatedClient } from "../../src/replicated/mod.ts"
import { alone } from "./alone.ts"

type WithDuration = (duration: Duration.Input) => Layer.Layer<never, never, ReplicatedClient>

const durations: ReadonlyArray<readonly [store: string, option: string, WithDuration]> = [
  ["workflows", "lease", (lease) => Synod.WorkflowEngine.layer({ lease })],
  ["workflows", "retention", (retention) => Synod.WorkflowEngine.layer({ retention })],
  ["workflows", "terminationTimeout", (terminationTimeout) => Synod.WorkflowEngine.layer({ terminationTimeout })],
  ["queues", "lease", (lease) => Synod.PersistedQueueStore.layer({ lease })],
  ["circuits", "probeLease", (probeLease) => Synod.CircuitBreakerStore.layer({ probeLease })],
  ["circuits", "idleTimeToLive", (idleTimeToLive) => Synod.CircuitBreakerStore.layer({ idleTimeToLive })],
]

it.effect.each(durations)("%s refuse a %s that is no duration", ([, option, layerWith]) =>
  alone(function* () {
    expect(() => layerWith("30d" as Duration.Input)).toThrow(`"${option}" must be a duration, such as "10 seconds"`)
    for (const [given, shown] of [[NaN, "NaN"], [-1, "-1"]] as const) {
      const cause = yield* Effect.flip(Effect.sandbox(Layer.build(layerWith(given))))
      expect(Cause.pretty(cause)).toContain(`"${option}" is ${shown}: set a duration, such as "2 minutes"`)
    }
  })())

it.effect.each(["ws://127.0.0.1:7", undefined])(
  "a client refuses %s as its list of URLs",
  (urls) =>
    Effect.gen(function* () {
      const refusal = yield* Effect.flip(Layer.build(Synod.Group.layerClient({ urls: urls as never })))
      expect(refusal).toMatchObject({ _tag: "InvalidUrls", message: expect.stringContaining('"urls" is not an array') })
    }),
)

it.effect("a client refuses a timeout that is no duration", () =>
  Effect.gen(function* () {
    const client = Synod.Group.layerClient({ urls: ["ws://127.0.0.1:7"], timeout: "5s" as never })
    expect(Cause.pretty(yield* Effect.flip(Effect.sandbox(Layer.build(client))))).toMatch(
      /"timeout" must be a duration.*"5s"/,
    )
  }))
