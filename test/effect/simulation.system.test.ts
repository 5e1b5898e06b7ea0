import { expect, it } from "@effect/vitest"
import { Deferred, Effect, Random } from "effect"
import { subjects } from "../../src/effect/mod.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import { Shards } from "../../src/services/stores/cluster/service.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"
import { shards } from "../../src/testing/builtin/stores/shards.ts"
import { workflows } from "../../src/testing/builtin/stores/workflows.ts"
import { Day, Plan, type Subject } from "../../src/testing/campaign/mod.ts"
import { connect, quiet } from "../catalogue/witnesses/deployed.ts"
import { onService, type Script } from "../catalogue/witnesses/services.ts"
import { a, testify } from "../catalogue/witnesses/Witness.ts"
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
    const fault = { _tag: "Jump", node: a, ms: 200_000 } as const
    // The clock comes back in steps, so some of them find a timer waiting.
    const strikes = Array.from({ length: 16 }, (_, step) => ({ atMs: 0, forMs: 250 * (step + 1), fault }))
    const plan = yield* Plan.plan(workflows(), 0, { durationMs: 5000, schedule: { faulty: [], strikes } })
    expect((yield* Day.live(plan)).verdict.violations).toEqual([])
  }))

/** What the checks of a subject say about a script of its runners. */
const saidOn = Effect.fnUntraced(function* (subject: Subject, steps: Script["steps"]) {
  const { service, workload } = yield* Effect.fromNullishOr(subject.tested)
  const witness = onService(service, yield* Effect.fromNullishOr(workload), { settings: quiet(1), steps })
  return (yield* testify(subject, witness)).violations.map(({ what }) => what).join("\n")
})

/** A runner holds all shards, and has refreshed their locks. A second one starts while the first hears nothing. */
const secondRunner: Script["steps"] = Effect.fnUntraced(function* (deployment, { look }) {
  const [first, second] = [yield* connect(deployment), yield* connect(deployment)]
  yield* Effect.andThen(first.run(look("first")), Effect.sleep("3 seconds"))
  first.wire.hold("responses")
  yield* Effect.andThen(second.run(look("second")), Effect.sleep("900 millis"))
  first.wire.release()
})

/** Makes a runner live for as long as it can before its own fault. */
const longLived = Effect.provideService(Random.Random, { nextDoubleUnsafe: () => 0.999, nextIntUnsafe: () => 0 })

/**
 * The result of a runner's first activity is delayed, and the node's clock is fast, so its lease ends unknown to it. A second
 * runner saves another result. Then the first result arrives.
 */
const lateResult: Script["steps"] = Effect.fnUntraced(function* (deployment, { act, look }) {
  const [first, second] = [yield* connect(deployment), yield* connect(deployment)]
  const [delayed, saved] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
  const slow: typeof first.client.call = (call) => {
    if (call.procedure === "Save") Deferred.doneUnsafe(delayed, Effect.void)
    if (!Deferred.isDoneUnsafe(delayed)) return first.client.call(call)
    // A renewal would tell the runner what it has lost.
    return Effect.delay(
      Effect.andThen(Deferred.await(saved), first.client.call(call)),
      call.procedure === "Save" ? 0 : 1000,
    )
  }
  const watched: typeof second.client.call = (call) =>
    Effect.tap(
      second.client.call(call),
      () => call.procedure === "Save" ? Deferred.succeed(saved, undefined) : Effect.void,
    )
  yield* Effect.forkScoped(
    longLived(Effect.provideService(act("first"), ReplicatedClient, { ...first.client, call: slow })),
  )
  yield* Deferred.await(delayed)
  const mend = deployment.site.hardware(a).clock.drift(20)
  yield* Effect.andThen(Effect.sleep("100 millis"), Effect.sync(mend))
  yield* Effect.provideService(look("second"), ReplicatedClient, { ...second.client, call: watched })
})

it.effect("the days find locks that expire too early", () =>
  Effect.gen(function* () {
    const { handlers } = Shards
    const Refresh: typeof handlers.Refresh = (state, asked, call) =>
      handlers.Refresh(state, { ...asked, leaseMs: 1 }, call)
    const subject = shards({ ...Shards, handlers: { ...handlers, Refresh } })
    expect(yield* saidOn(subject, secondRunner)).toContain("both hold shard")
    expect(yield* saidOn(shards(), secondRunner)).toBe("")
  }))

it.effect("the days find a runner that goes on after it has lost its execution", () =>
  Effect.gen(function* () {
    const { handlers } = Workflows
    const Save: typeof handlers.Save = function* (state, asked, call) {
      return yield* Effect.orElseSucceed(Effect.gen(() => handlers.Save(state, asked, call)), () =>
        [state, { earlier: null, news: { interruption: "none", events: 0 } }] as const)
    }
    const subject = workflows({ ...Workflows, handlers: { ...handlers, Save } })
    expect(yield* saidOn(subject, lateResult)).toContain("the result of activity")
    expect(yield* saidOn(workflows(), lateResult)).toBe("")
  }))
