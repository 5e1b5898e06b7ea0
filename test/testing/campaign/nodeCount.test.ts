import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  Finding,
  paxos,
  Plan,
  primaryBackupPaxos,
  raft,
  type Subject,
  views,
  withNodeCount,
  WorkerPool,
} from "../../../src/testing/campaign/mod.ts"

const countsOf = (subject: Subject) =>
  Effect.map(
    Effect.forEach(Array.from({ length: 60 }, (_, seed) => seed), (seed) =>
      Plan.plan(subject, seed, { durationMs: 1000 })),
    (plans) =>
      [...new Set(plans.map(({ setup }) => setup.nodes.length))].sort(),
  )

const refusal = (subject: Subject, nodes: number) =>
  Effect.map(Effect.flip(withNodeCount(subject, nodes)), ({ message }) => message)

describe("the number of nodes", () => {
  it.effect("is one to five on the days of logs and views", () =>
    Effect.gen(function* () {
      for (const subject of [raft(), views()]) assert.deepStrictEqual(yield* countsOf(subject), [1, 2, 3, 4, 5])
    }))

  it.effect("is the same on every day once it is fixed", () =>
    Effect.gen(function* () {
      for (const subject of [raft(), views(), paxos(), primaryBackupPaxos()]) {
        assert.deepStrictEqual(yield* countsOf(yield* withNodeCount(subject, 4)), [4])
      }
    }))

  it.effect("is refused by a subject that needs more, or that would ignore it", () =>
    Effect.gen(function* () {
      assert.strictEqual(
        yield* refusal(primaryBackupPaxos(), 1),
        "primary-backup-paxos cannot run with 1 node: it needs at least 2, because a primary needs a backup",
      )
      const { setup } = yield* Plan.plan(raft(), 0)
      assert.include(yield* refusal({ ...raft(), draw: Effect.succeed(setup) }, 3), "it chooses its nodes itself")
      assert.include(yield* refusal(raft(), 8), "choose 1 to 7")
    }))

  it.effect("reaches a worker, its verdict, and the command that repeats the day", () =>
    Effect.gen(function* () {
      const verdict = yield* WorkerPool.alone([raft()]).live({ subject: "raft", seed: 0, durationMs: 500, nodes: 2 })
      assert.include(verdict.mix, { nodes: 2 })
      assert.include(Finding.command(["synod"], raft(), verdict, "day.json"), "--protocol raft --nodes 2 --seed 0")
    }))
})
