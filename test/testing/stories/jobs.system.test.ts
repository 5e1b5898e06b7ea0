/** What the search of actors lets a job do, and what a test keeps of that. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Invariant, Job, ReadOnly, type ReplicatedClient } from "../../../src/mod.ts"
import { findingOf } from "../../../src/testing/stories/Finding.ts"
import { differenceOnCluster } from "../../../src/testing/stories/onCluster.ts"
import { replayStory } from "../../../src/testing/stories/replayStory.ts"
import { replay } from "../../../src/testing/stories/search/rest.ts"
import { Gaps } from "../../../src/testing/stories/search/Verdict.ts"
import type { OfJob, Step } from "../../../src/testing/stories/Step.ts"
import { recordedStoryOf } from "../../../src/testing/stories/telling/test.ts"
import { Rules } from "../../../src/testing/stories/world/Rules.ts"
import { contents, pathTo, startMs, type World } from "../../../src/testing/stories/world/World.ts"

const Log = Actor.make("Log", {
  rpcs: RpcGroup.make(
    Rpc.make("Start"),
    Rpc.make("Cancel"),
    Rpc.make("Add", { payload: { mark: Schema.String } }),
    Rpc.make("Once", { payload: { id: Schema.String }, primaryKey: ({ id }) => id }),
    Rpc.make("Get", { success: Schema.String }).annotate(ReadOnly, true),
  ),
})

const add = (mark: string) => Effect.flatMap(Log.client, (log) => log().Add({ mark }))
const get = Effect.flatMap(Log.client, (log) => log().Get())

/** A program whose job runs `code`, and whose log must never be "xx". */
const programOf = (code: Effect.Effect<unknown, unknown, ReplicatedClient>, initial = "") => {
  const Task = Job.make("Task", { payload: Schema.Null, run: () => Effect.asVoid(code) })
  const Server = Actor.implement(Log, {
    state: Schema.String,
    initial,
    uses: [Task],
    handlers: {
      Start: () => Task.enqueue(null, { name: "task" }),
      Cancel: () => Task.cancel("task"),
      Add: ({ mark }, log) => Effect.asVoid(log.update((text) => text + mark)),
      Once: () => Effect.void,
      Get: (_, log) => log.state,
    },
  })
  const once = Invariant.make(
    "one x",
    [Server],
    ({ actors }) => [...actors].every(({ value }) => !value.includes("xx")),
  )
  const actors = { services: [Server], invariants: [once] }
  return { actors, Task, rules: Effect.runSync(Rules.make({ ...actors, runJobs: ["Task"] })) }
}

const call = (procedure: string): Step => ({ _tag: "Call", to: ["Log", null], procedure, payload: null })
const job = (_tag: OfJob["_tag"], more: Partial<OfJob> = {}): Step => ({
  _tag,
  of: ["Log", null],
  job: "Task",
  ...more,
})
const wait = (ms: number): Step => ({ _tag: "Wait", ms })

const after = (rules: Rules, ...steps: ReadonlyArray<Step>) =>
  [call("Start"), ...steps].reduce((world: World | undefined, step) => world && rules.take(world, step), rules.start(0))

const textIn = (world: World | undefined) => world && contents(world).rows[0]?.json.value

it("time passes while a job sleeps, counted from the answer to its last call", () => {
  const nap = Effect.sleep("10 seconds")
  const { rules } = programOf(Effect.all([nap, add("a"), add("b"), nap]))
  expect(after(rules, job("JobCall"))?.nowMs).toBe(startMs + 10_000)
  expect(after(rules, job("JobCall"), wait(5000), job("JobCall"), job("JobEnd"))?.nowMs).toBe(startMs + 25_000)
})

it("an attempt that sleeps beyond its timeout fails then, without its call", () => {
  const { rules } = programOf(Effect.andThen(Effect.sleep("2 minutes"), add("a")))
  expect(after(rules, job("JobCall"))).toBeUndefined()
  expect(after(rules, job("JobAgain"))?.nowMs).toBe(startMs + 60_000)
})

it("the concurrent calls of an attempt arrive in any order", () => {
  const { rules } = programOf(Effect.all([Effect.andThen(add("a"), add("b")), add("c")], { concurrency: 2 }))
  const textsAfter = (world: World): ReadonlyArray<unknown> => {
    const calls = rules.ofJobs(world).usual.filter(({ _tag }) => _tag === "JobCall")
    return calls.length === 0
      ? [textIn(world)]
      : calls.flatMap((step) => rules.take(world, step) ?? []).flatMap(textsAfter)
  }
  const started = after(rules)
  expect(started && textsAfter(started).toSorted()).toEqual(["abc", "acb", "cab"])
})

it("one call of a cancelled job may still arrive, if the attempt has had time to make it", () => {
  const { rules } = programOf(Effect.all([Effect.sleep("1 second"), add("a"), add("b")]))
  const late = job("JobCall", { isLate: true })
  const cancelled = after(rules, wait(1000), call("Cancel"))
  expect(cancelled && rules.ofJobs(cancelled).faults).toEqual([late])
  expect(textIn(after(rules, wait(1000), call("Cancel"), late))).toBe("a")
  expect(after(rules, wait(1000), call("Cancel"), late, late)).toBeUndefined()
  expect(after(rules, call("Cancel"), late)).toBeUndefined()
})

/** The texts of all worlds in which the job has ended or was cancelled, without any repeated attempt. */
const endsAfter = (rules: Rules, world: World | undefined): ReadonlyArray<unknown> => {
  if (world === undefined) return []
  const { faults, usual } = rules.ofJobs(world)
  const steps = [...usual, ...faults].filter((step) => step._tag !== "JobAgain" && !("result" in step))
  const later = steps.flatMap((step) => endsAfter(rules, rules.take(world, step)))
  return [...new Set([...contents(world).waiting.length === 0 ? [textIn(world) ?? ""] : [], ...later])].toSorted()
}

it("the finalizers of a cancelled job run, before or after the call that was on its way", () => {
  const { rules } = programOf(Effect.onInterrupt(Effect.andThen(add("a"), add("b")), () => Effect.ignore(add("f"))))
  expect(endsAfter(rules, after(rules, call("Cancel")))).toEqual(["", "a", "af", "f", "fa"])
  const asleep = programOf(Effect.onInterrupt(Effect.sleep("20 seconds"), () => Effect.ignore(add("f")))).rules
  expect(endsAfter(asleep, after(asleep, wait(19_000), call("Cancel")))).toEqual(["", "f"])
  expect(endsAfter(asleep, after(asleep, wait(21_000), call("Cancel")))).toEqual([""])
})

it.each([
  ["fails", add("a"), ["a"]],
  ["ignores the error", Effect.ignore(add("a")), ["", "a"]],
  ["calls again", Effect.retry(add("a"), { times: 3 }), ["a", "aa"]],
  ["has a timeout", Effect.timeoutOrElse(add("a"), { duration: 100, orElse: () => add("t") }), ["a", "at", "t"]],
])("a call or its answer may be lost, and then a job %s", (_, code, texts) => {
  const { actors, rules, Task } = programOf(code)
  expect(endsAfter(rules, after(rules))).toEqual(texts)
  const standingIn = Effect.runSync(Rules.make({ ...actors, standIns: [Job.standIn(Task, () => Effect.asVoid(code))] }))
  expect(endsAfter(standingIn, after(standingIn))).toEqual(["a"])
})

it.live.each(
  [
    [[job("JobCall", { loses: "answer" }), job("JobCall")], "its answer is lost"],
    [[job("JobCall", { loses: "call" }), job("JobCall"), job("JobAgain"), job("JobCall")], "the call is lost"],
  ] as const,
)("a cluster and a test repeat a story with a loss: %#", ([steps, words]) =>
  Effect.gen(function* () {
    const { actors, rules } = programOf(Effect.retry(add("x"), { times: 1 }))
    const world = after(rules, ...steps)
    expect.assert(world !== undefined)
    expect(yield* differenceOnCluster(rules, world)).toBeUndefined()
    const story = JSON.parse(JSON.stringify(recordedStoryOf(rules, world)))
    expect(String(yield* Effect.exit(replayStory(actors, story)))).toContain(words)
  }))

const gapsAfter = (rules: Rules, ...steps: ReadonlyArray<Step>): string => {
  const gaps = new Gaps(rules)
  for (const world of pathTo(replay(rules, { seed: 0, steps: [call("Start"), ...steps] }))) gaps.note(world)
  return gaps.lines.map(([, text]) => text).join("\n")
}

it("the verdict lists a stand-in that dies, and a job that has never succeeded", () => {
  const { actors, Task } = programOf(Effect.void)
  const gapsWith = (code: Effect.Effect<void, string>) =>
    gapsAfter(Effect.runSync(Rules.make({ ...actors, standIns: [Job.standIn(Task, () => code)] })))
  expect(gapsWith(Effect.void)).not.toContain("Task")
  expect(gapsWith(Effect.fail("no"))).toContain("what follows a success of the job Task, which has never had one")
  expect(gapsWith(Effect.sync(() => JSON.parse("")))).toMatch(/the job Task after its stand-in has died: .*JSON/)
})

it("the verdict names a job whose own code has run, and a call that was not repeated after its key had expired", () => {
  const once = Effect.flatMap(Log.client, (log) => log().Once({ id: "a" }))
  const gaps = gapsAfter(programOf(once).rules, job("JobCall"), job("JobAgain"), wait(2 * 3_600_000))
  expect(gaps).toContain("the search has run the code of Task up to its first promise")
  expect(gaps).toContain("a repeat of Log.Once after its key has expired")
})

it("a stand-in that uses a promise is listed as a gap, and gets no drawn result", () => {
  const { actors, Task } = programOf(Effect.void)
  const standIns = [Job.standIn(Task, () => Effect.promise(() => Promise.resolve()))]
  const rules = Effect.runSync(Rules.make({ ...actors, standIns }))
  expect(replay(rules, { seed: 0, steps: [call("Start")] }).depth).toBe(1)
  expect(rules.jobs.gaps.get("Task")?.why).toContain("it uses a promise in its stand-in")
})

let runs = 0
const counting = Effect.all([Effect.sync(() => runs++), Effect.sleep("1 second"), get, add("x")])
const twice = [job("JobCall"), job("JobCall"), job("JobAgain"), job("JobCall"), job("JobCall")]

it("a test repeats the calls of a job without its code, unless a stand-in asks for that", () => {
  const { actors, rules, Task } = programOf(counting)
  const world = after(rules, ...twice)
  expect.assert(world !== undefined)
  const story = JSON.parse(JSON.stringify(recordedStoryOf(rules, world)))
  runs = 0
  expect(String(Effect.runSyncExit(replayStory(actors, story)))).toMatch(/"one x" is broken.*moves on by 1s/s)
  expect(runs).toBe(0)
  // With another answer to its query, the job might have done something else.
  expect(Effect.runSyncExit(replayStory(programOf(counting, "other").actors, story))).toEqual(Exit.void)
  expect(Effect.runSyncExit(replayStory({ ...actors, standIns: [Job.standIn(Task, () => Effect.void)] }, story)))
    .toEqual(Exit.void)
  expect(runs).toBe(0)
  expect(String(Effect.runSyncExit(replayStory({ ...actors, standIns: [Job.standIn(Task)] }, story)))).toContain(
    "is broken",
  )
  expect(runs).toBeGreaterThan(0)
})

it.live("a cluster repeats a story with a job's sleep, its query, and its call after a cancellation", () =>
  Effect.gen(function* () {
    const { rules } = programOf(counting)
    const world = after(rules, ...twice.slice(0, -1), call("Cancel"), job("JobCall", { isLate: true }))
    expect.assert(world !== undefined)
    expect(yield* differenceOnCluster(rules, world)).toBeUndefined()
    const { neededStandIns, test } = yield* findingOf(rules, world, "./main.ts")
    expect(test).toContain("replayStory({ invariants, services }, {")
    expect(test).toContain('recordedJobs: ["Task"]')
    expect(neededStandIns).toEqual([])
  }))
