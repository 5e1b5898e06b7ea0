import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Day, multiPaxos, paxos, Plan, type Subject, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import type { Fault, Schedule } from "../../../src/testing/faults/mod.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"

const durationMs = 10_000

type Lie = (node: NodeId) => Fault.Fault

const forgets: Lie = (node) => ({ _tag: "SkipWrites", node, likelihood: 0.2 })
const misreports: Lie = (node) => ({ _tag: "Misreport", node, likelihood: 0.2 })
const equivocates: Lie = (node) => ({ _tag: "Equivocate", node, likelihood: 0.2 })

/** Every node crashes from time to time, and may lie all day. */
const scheduleOf = (nodes: ReadonlyArray<NodeId>, lie?: Lie): Schedule.Schedule => ({
  faulty: nodes,
  strikes: nodes.flatMap((node, index): ReadonlyArray<Schedule.Strike> => [
    ...lie === undefined ? [] : [{ atMs: 0, forMs: durationMs, fault: lie(node) }],
    {
      atMs: 1500 + 300 * index,
      forMs: 100,
      again: { times: 3, everyMs: 2000 },
      fault: { _tag: "Crash", node, disk: "kept" },
    },
  ]),
})

/** The first seeds whose day has a safety violation. */
const accused = (subject: Subject, lie?: Lie) =>
  Effect.filter([0, 1, 2, 3, 4, 5], (seed) =>
    Effect.gen(function* () {
      const { setup } = yield* Plan.plan(subject, seed, { durationMs })
      const schedule = scheduleOf(setup.nodes, lie)
      const { verdict } = yield* Day.live(yield* Plan.plan(subject, seed, { durationMs, schedule }))
      return verdict.violations.some(({ kind }) => kind === "safety")
    }))

it.effect.each(
  [
    ["Paxos", "disks that lose writes, changed values, and equivocation", paxos(), [forgets, misreports, equivocates]],
    ["Multi-Paxos", "disks that lose writes", multiPaxos(), [forgets]],
  ] as const,
)(
  "The checks of %s detect %s, and nothing on the same days without: seeds 0 to 5",
  ([, , protocol, lies]) =>
    Effect.gen(function* () {
      const subject = yield* withNodeCount(protocol, 5)
      for (const lie of lies) expect((yield* accused(subject, lie)).length, lie.name).toBeGreaterThan(3)
      expect(yield* accused(subject)).toEqual([])
    }),
)
