/** Many reads at once that all take a while. */
import { describe, expect } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Option, Schema, Scope } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService } from "@synod/synod"
import { Timers } from "../../../src/internal/time/Timers.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { scriptedOn, world } from "../fixture.ts"
import { valueOf } from "../ScriptedClient.ts"

/** Sends 40 reads. Each moves the replica's clock by 10 ms. Returns before any timer has fired. */
const crowd = Effect.fnUntraced(function* (log: ReplicatedLogService) {
  let runs = 0
  const tasks: Array<() => void> = []
  const Slow = ReplicatedService.make("Slow", {
    rpcs: RpcGroup.make(Rpc.make("Read", { success: Schema.Int }).annotate(ReadOnly, true)),
    state: Schema.Int,
    initial: 0,
    handlers: {
      *Read(state) {
        return [state, runs++]
      },
    },
  })
  const client = yield* scriptedOn(log, { services: [Slow] }).pipe(
    Effect.updateService(Timers, (timers): Timers => ({
      ...timers,
      within: (_, run) => Option.some(run()),
      soon: (task) => void tasks.push(task),
    })),
    Effect.updateService(Clock.Clock, (clock) => ({
      ...clock,
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + BigInt(runs * 1e7),
    })),
  )
  const reads = yield* Effect.replicateEffect(
    Effect.forkChild(client.query("Slow.Read", null, "stale"), { startImmediately: true }),
    40,
  )
  for (const task of tasks) task()
  return { answers: Fiber.joinAll(reads), runs }
})

describe("A crowd of slow reads", () => {
  world("leaves the node time for other work, and is answered in order", (log) =>
    Effect.gen(function* () {
      const { answers, runs } = yield* crowd(log)
      expect(runs).toBe(1)
      expect((yield* answers).map(valueOf)).toEqual([...Array(40).keys()])
    }))

  world("is sent elsewhere when the replica stops", (log) =>
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const { answers } = yield* Scope.provide(crowd(log), scope)
      yield* Scope.close(scope, Exit.void)
      expect((yield* answers).at(-1)).toMatchObject({ _tag: "Unavailable", why: expect.stringContaining("stopped") })
    }))
})

describe("A read that is stopped", () => {
  /** Its first runs are stopped this long after their limit. */
  const readAfter = Effect.fnUntraced(function* (log: ReplicatedLogService, ...lateMs: Array<number>) {
    let [passedMs, isReading] = [0, false]
    const Quick = ReplicatedService.make("Quick", {
      rpcs: RpcGroup.make(Rpc.make("Read", { success: Schema.Int }).annotate(ReadOnly, true)),
      state: Schema.Int,
      initial: 7,
      handlers: { Read: (state) => Effect.succeed([state, state] as const) },
    })
    const within: Timers["within"] = (limitMs, run) => {
      if (!isReading || lateMs.length === 0) return Option.some(run())
      passedMs += limitMs + lateMs.shift()!
      return Option.none()
    }
    const client = yield* scriptedOn(log, { services: [Quick] }).pipe(
      Effect.updateService(Timers, (timers): Timers => ({ ...timers, within, processorMs: () => 0 })),
      Effect.updateService(Clock.Clock, (clock) => ({
        ...clock,
        monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + BigInt(passedMs * 1e6),
      })),
    )
    isReading = true
    return yield* client.query("Quick.Read", null, "stale")
  })

  world(
    "by a pause of its process runs again",
    (log) => Effect.map(readAfter(log, 900), (answer) => expect(valueOf(answer)).toBe(7)),
  )

  for (const [when, ...lateMs] of [["on time", 10], ["late twice", 900, 900]] as const) {
    world(
      `${when} dies`,
      (log) =>
        Effect.map(
          readAfter(log, ...lateMs),
          (answer) => expect(JSON.stringify(answer)).toContain("was stopped after"),
        ),
    )
  }
})
