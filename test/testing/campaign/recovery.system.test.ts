/** What a day requires of a log besides agreement and progress. Each bug here leaves both intact. */
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import type { Envelope } from "../../../src/network/Network.ts"
import { raft as raftLog } from "../../../src/protocols/raft/layer.ts"
import { Day, Plan, raft, type Tampering, withNodeCount } from "../../../src/testing/campaign/mod.ts"
import type { Schedule } from "../../../src/testing/faults/mod.ts"
import { kindOf } from "../../../src/testing/simulation/TriggeredFault.ts"
import { onLog } from "../../catalogue/witnesses/logs.ts"
import { testify } from "../../catalogue/witnesses/Witness.ts"

const c = NodeId.make("c")

/** The violations of a short day of three nodes, with this in place of each send. */
const violationsOf = Effect.fnUntraced(function* (
  instead: (envelope: Envelope, send: (envelope: Envelope) => void) => void,
  strikes: ReadonlyArray<Schedule.Strike> = [],
) {
  const tampering: Tampering = { network: (own) => ({ ...own, send: (envelope) => instead(envelope, own.send) }) }
  const subject = yield* withNodeCount(raft(tampering), 3)
  const plan = yield* Plan.plan(subject, 1, { durationMs: 2000, schedule: { faulty: [c], strikes } })
  const { verdict } = yield* Day.live(plan)
  return verdict.violations.map(({ what }) => what).join("\n")
})

describe("A day reports", () => {
  it.effect("a member that does not get its vote back", () =>
    Effect.gen(function* () {
      const wipe = [{ atMs: 1500, forMs: 100, fault: { _tag: "Crash", node: c, disk: "lost" } }] as const
      const unanswered = yield* violationsOf((one, send) => kindOf(one.message) === "Rejoined" || send(one), wipe)
      expect(unanswered).toContain("c did not get its vote back")
      expect(yield* violationsOf((one, send) => send(one), wipe)).toBe("")
    }))

  it.effect("idle nodes that send too much", () =>
    Effect.gen(function* () {
      const padded = (one: Envelope) => ({ ...one, message: { ...Object(one.message), padding: " ".repeat(2000) } })
      expect(yield* violationsOf((one, send) => send(padded(one)))).toContain("without faults and without calls")
    }))

  it.effect("a role that crashes", () =>
    Effect.gen(function* () {
      let sent = 0
      const violations = yield* violationsOf((one, send) => {
        if (++sent === 20) throw new Error("a slip")
        send(one)
      })
      expect(violations).toMatch(/^\w+@. crashed: .*a slip/)
    }))
})

it.effect.each([false, true])(
  "a day leaves four of five founders for their first election (struck: %s)",
  (strikesElection) => {
    const settings = { nodes: 5, founds: true, minority: "is down", strikesElection } as const
    const day = onLog(raftLog, { settings, steps: () => Effect.void })
    return Effect.map(testify(raft(), day), ({ violations }) => expect(violations).toEqual([]))
  },
)
