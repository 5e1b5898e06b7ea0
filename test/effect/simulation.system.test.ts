import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { subjects } from "../../src/effect/mod.ts"
import { shards } from "../../src/effect/simulation/shards.ts"
import { workflows } from "../../src/effect/simulation/workflows.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { Shards } from "../../src/services/stores/cluster/service.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"
import { Day, Plan, type Subject } from "../../src/testing/campaign/mod.ts"
import { complaintsOf } from "../support/days.ts"
import { blocks, range } from "../support/seeds.ts"

for (const subject of subjects) {
  for (const seeds of blocks(1, 1)) {
    it.effect(`${subject.name} keeps its promises while runners and nodes fail: ${range(seeds)}`, () =>
      Effect.map(complaintsOf(subject, seeds), (complaints) => expect(complaints).toEqual([])))
  }
}

it.effect("a timer that was set while the clock was ahead raises no alarm", () =>
  Effect.gen(function* () {
    const fault = { _tag: "Jump", node: NodeId.make("a"), ms: 200_000 } as const
    // The clock comes back in steps, so some of them find a timer waiting.
    const strikes = Array.from({ length: 16 }, (_, step) => ({ atMs: 0, forMs: 250 * (step + 1), fault }))
    const plan = yield* Plan.plan(workflows(), 0, { durationMs: 5000, schedule: { faulty: [], strikes } })
    expect((yield* Day.live(plan)).verdict.violations).toEqual([])
  }))

/** The complaints of the first day that has any. `from` is a seed that is known to have some. */
const firstComplaints = Effect.fnUntraced(function* (subject: Subject, from = 0) {
  for (let seed = from; seed < from + 20; seed++) {
    const complaints = yield* complaintsOf(subject, [seed])
    if (complaints.length > 0) return complaints.join("\n")
  }
})

it.effect("the days find locks that expire too early", () =>
  Effect.gen(function* () {
    const { handlers } = Shards
    const Refresh: typeof handlers.Refresh = (state, asked, call) =>
      handlers.Refresh(state, { ...asked, leaseMs: 1 }, call)
    expect(yield* firstComplaints(shards({ ...Shards, handlers: { ...handlers, Refresh } }))).toContain(
      "both hold shard",
    )
  }))

it.effect("the days find a runner that goes on after it has lost its execution", () =>
  Effect.gen(function* () {
    const { handlers } = Workflows
    const Save: typeof handlers.Save = function* (state, asked, call) {
      return yield* Effect.orElseSucceed(Effect.gen(() => handlers.Save(state, asked, call)), () =>
        [state, { earlier: null, news: { interruption: "none", events: 0 } }] as const)
    }
    const subject = workflows({ ...Workflows, handlers: { ...handlers, Save } })
    expect(yield* firstComplaints(subject, 5)).toContain("the result of activity")
  }))
