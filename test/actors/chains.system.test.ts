/** A long chain of messages is slowed down. That must not build up a backlog, nor hit work that waits by itself. */
import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, ReadOnly } from "@synod/synod"
import { maxQuickHops, throttleMs } from "../../src/actors/limits.ts"
import { inCluster } from "./fixture.ts"

const Way = Schema.Literals(["message", "timer", "job"])
const Tally = Schema.Struct({ count: Schema.Int, lagMs: Schema.Finite })

const Game = Actor.make("Game", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Tick", { payload: { way: Way } }),
    Rpc.make("Score", { payload: { sentMs: Schema.Finite } }),
    Rpc.make("Tally", { success: Tally }).annotate(ReadOnly, true),
  ),
})

const waitMs = 2 * throttleMs
const Poll = Job.make("Poll", { payload: Schema.Null, run: () => Effect.sleep(waitMs) })

/** Each tick causes the next. From well past the limit of a quick chain on, it also sends five scores. */
const game = Actor.implement(Game, {
  state: Tally,
  initial: { count: 0, lagMs: 0 },
  uses: [Poll],
  onResult: { Poll: (_, self) => Game.send(self.key).Tick({ way: "job" }) },
  handlers: {
    *Tick({ way }, self) {
      const { count } = yield* self.update(({ count }) => ({ count: count + 1, lagMs: 0 }))
      if (count > maxQuickHops) {
        yield* Effect.replicateEffect(Game.send("board").Score({ sentMs: yield* self.date }), 5)
      }
      if (count === maxQuickHops + 20) return
      if (way === "message") yield* Game.send(self.key).Tick({ way })
      if (way === "timer") yield* self.timer("tick", { after: waitMs }).Tick({ way })
      if (way === "job") yield* Poll.enqueue(null)
    },
    *Score({ sentMs }, self) {
      const lagMs = (yield* self.date) - sentMs
      yield* self.update((tally) => ({ count: tally.count + 1, lagMs: Math.max(tally.lagMs, lagMs) }))
    },
    Tally: (_, self) => self.state,
  },
})

const worstLagMs = Effect.fnUntraced(function* (way: typeof Way.Type) {
  const at = yield* Game.client
  yield* at("game").Tick({ way })
  const tally = Effect.delay(at("board").Tally(), "2 seconds")
  const { count, lagMs } = yield* Effect.repeat(tally, { until: ({ count }) => count === 100, times: 40 })
  expect(count).toBe(100)
  return lagMs
})

inCluster("the messages of a long chain each wait from when they were sent, and not for each other", function* () {
  expect(yield* worstLagMs("message")).toBeLessThan(3 * throttleMs)
}, { services: [game] })

for (const way of ["timer", "job"] as const) {
  inCluster(`a ${way} that waits and then repeats itself does not slow down what it sends`, function* () {
    expect(yield* worstLagMs(way)).toBeLessThan(throttleMs)
  }, { services: [game] })
}
