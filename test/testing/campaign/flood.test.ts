import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Recorder } from "../../../src/model/Trace.ts"
import { maxMessagesPerSecond } from "../../../src/testing/campaign/limits.ts"
import { Day, Plan } from "../../../src/testing/campaign/mod.ts"
import type { Setup } from "../../../src/testing/campaign/Subject.ts"
import { Cluster } from "../../../src/testing/simulation/mod.ts"
import { named } from "./fixture.ts"

const self = { node: NodeId.make("a"), role: "Echo", instance: "" }
const nodes = [self.node]
const limits = { canLose: 0, canLoseDisks: false, maxDown: 0, maxDrift: 0 }

it.effect.each([
  { when: "during the day", workMs: 500 },
  { when: "while the day ends", workMs: 0 },
])("clients get their time to close if a flood begins $when", ({ workMs }) =>
  Effect.gen(function* () {
    let [sent, isClosed] = [0, false]
    const flood = Effect.gen(function* () {
      const record = yield* Recorder
      // The bound lets this test fail instead of hanging.
      for (; sent < 2 * maxMessagesPerSecond; sent++) {
        record?.({ _tag: "Sent", from: self, to: self, message: null })
        yield* Effect.yieldNow
      }
    })
    const layer = () => Layer.effectDiscard(Effect.forkScoped(Effect.delay(flood, 100)))
    const start: Setup["start"] = Effect.fnUntraced(function* () {
      const cluster = yield* Cluster.make({ nodes, layer })
      yield* Effect.addFinalizer(() => Effect.map(Effect.sleep(200), () => isClosed = true))
      const insist = () => Effect.sleep(workMs)
      return { cluster, insist, rest: Effect.void, settle: Effect.void, verdict: Effect.succeed([]) }
    })
    const setup: Setup = { mix: {}, nodes, limits, minority: "recovers too", boundMs: 1000, restoreMs: 1000, start }
    const subject = { ...named("echo"), draw: Effect.succeed(setup) }
    const { verdict } = yield* Day.live(yield* Plan.plan(subject, 0, { schedule: { faulty: [], strikes: [] } }))
    expect(verdict.violations).toMatchObject([{ kind: "liveness", what: expect.stringContaining("sent themselves") }])
    expect(sent).toBeLessThan(maxMessagesPerSecond + 100)
    expect(isClosed).toBe(true)
  }))
