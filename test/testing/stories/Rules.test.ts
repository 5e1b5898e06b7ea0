/** Which steps the search of actors allows, and how it tells them. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Invariant, Job } from "../../../src/mod.ts"
import type { Program } from "../../../src/testing/stories/Program.ts"
import { replayStory } from "../../../src/testing/stories/replayStory.ts"
import { Exhaustive, fingerprintOf } from "../../../src/testing/stories/search/Exhaustive.ts"
import { replay } from "../../../src/testing/stories/search/rest.ts"
import type { Call, Step } from "../../../src/testing/stories/Step.ts"
import { traceOf } from "../../../src/testing/stories/telling/trace.ts"
import { storyInWords } from "../../../src/testing/stories/telling/words.ts"
import { Rules } from "../../../src/testing/stories/world/Rules.ts"
import type { World } from "../../../src/testing/stories/world/World.ts"
import { Trace } from "../../../src/trace/mod.ts"

const Box = Actor.make("Box", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Send"),
    Rpc.make("Set"),
    Rpc.make("Work"),
    Rpc.make("Tick"),
    Rpc.make("Repeat"),
    Rpc.make("First"),
    Rpc.make("Second"),
  ),
})

let runs = 0
const Task = Job.make("Task", {
  payload: Schema.Int,
  run: () => Effect.flatMap(Box.client, (box) => Effect.andThen(Effect.sync(() => runs++), box("b").First())),
})

const note = (box: Actor.Self<typeof Box, string>, mark: string) => Effect.asVoid(box.update((text) => text + mark))

const BoxServer = Actor.implement(Box, {
  state: Schema.String,
  initial: "",
  uses: [Task],
  handlers: {
    Send: () => Effect.andThen(Box.send("b").First(), Box.send("b").Second()),
    Set: (_, box) =>
      Effect.andThen(box.timer("2", { after: "2 hours" }).Second(), box.timer("1", { after: "1 hour" }).First()),
    Work: () => Effect.forEach([1, 2], (task) => Task.enqueue(task, { orderBy: "all" }), { discard: true }),
    Repeat: (_, box) => box.timer("tick", { every: "1 second" }).Tick(),
    Tick: (_, box) => note(box, "."),
    First: (_, box) => note(box, "1"),
    Second: (_, box) => note(box, "2"),
  },
})

const services = [BoxServer]
const rulesOf = (more: Partial<Program> = {}) => Effect.runSync(Rules.make({ services, ...more }))
const rules = rulesOf({ runJobs: ["Task"] })

const call = (procedure: string, key = "a"): Call => ({ _tag: "Call", to: ["Box", key], procedure, payload: null })
const message = (procedure: string, from = "a"): Step => ({
  _tag: "Message",
  from: ["Box", from],
  to: ["Box", "b"],
  procedure,
})
const timer = (procedure: string, key = "a"): Step => ({ _tag: "Timer", of: ["Box", key], procedure })
const job = (_tag: "JobCall" | "JobAgain" | "JobEnd", index = 0): Step => ({
  _tag,
  of: ["Box", "a"],
  job: "Task",
  index,
})

const after = (steps: ReadonlyArray<Step>, by = rules) =>
  steps.reduce((world: World | undefined, step) => world && by.take(world, step), by.start(0))

it.each<[string, boolean, ReadonlyArray<Step>]>([
  ["a message passes one of its own sender", false, [call("Send"), message("Second")]],
  ["a message passes one of another sender", true, [call("Send"), call("Send", "c"), message("First", "c")]],
  ["a message arrives twice", false, [call("Send"), message("First"), message("First")]],
  ["a timer passes an earlier one of its actor", false, [call("Set"), timer("Second")]],
  ["a timer passes a late one of another actor", true, [
    call("Set"),
    call("Set", "c"),
    timer("First"),
    timer("Second"),
  ]],
  ["a job passes an earlier one of its order", false, [call("Work"), job("JobCall", 1)]],
  ["a job succeeds before its call", false, [call("Work"), job("JobEnd")]],
  ["an attempt repeats its call", false, [call("Work"), job("JobCall"), job("JobCall")]],
  ["another attempt repeats that call", true, [call("Work"), job("JobCall"), job("JobAgain"), job("JobCall")]],
])("%s: %s", (_, isPossible, steps) => {
  expect(after(steps.slice(0, -1))).toBeDefined()
  expect(after(steps) !== undefined).toBe(isPossible)
})

it("runs no code of a job unless it is asked to", () => {
  runs = 0
  expect(replay(rulesOf(), { seed: 0, steps: [call("Work")] }).depth).toBe(3)
  expect(runs).toBe(0)
})

it("tells each step in the author's words, and gives each actor and job a lane", () => {
  const world = after([call("Set"), call("Send"), timer("First"), message("First"), call("Work"), job("JobCall")])
  expect.assert(world !== undefined)
  expect(storyInWords(world)).toEqual([
    '1. a client calls Box("a").Set: it is created {value ""}; sets the timer "1" to fire in 1h; sets the timer "2" to fire in 2h',
    '2. a client calls Box("a").Send: sends First to Box("b"); sends Second to Box("b")',
    '3. 1h later, the timer "1" of Box("a") fires First: value "" → "1"',
    '4. Box("b") gets First from Box("a"): it is created {value "1"}',
    '5. a client calls Box("a").Work: enqueues Task 1; enqueues Task 2',
    '6. the job Task 1 of Box("a") calls Box("b").First: value "1" → "11"',
  ])
  const trace = Trace.encode(traceOf(world, { kind: "invariant", name: "", what: "" }))
  expect(Effect.runSync(Trace.decode(trace)).nodes).toEqual(["client", "Box.a", "Box.b", "Task"])
})

it("a line lists only the first effects of its step", () => {
  const Crowd = Actor.make("Crowd", { rpcs: RpcGroup.make(Rpc.make("Tell")) })
  const Tell = () => Effect.forEach(Array.from({ length: 20 }), () => Crowd.send().Tell(), { discard: true })
  const own = rulesOf({ services: [Actor.implement(Crowd, { handlers: { Tell } })] })
  const world = after([{ _tag: "Call", to: ["Crowd", null], procedure: "Tell", payload: null }], own)
  expect(world && storyInWords(world)[0]).toMatch(/: (sends Tell to Crowd; ){12}and 8 more$/)
})

const hasBoth = Invariant.atRest(
  "1 is followed by 2",
  [BoxServer],
  ({ actors }) => [...actors].every(({ value }) => !value.includes("1") || value.includes("2")),
)

const outcomeOf = (...steps: ReadonlyArray<Step>) =>
  Effect.runSyncExit(replayStory({ services, invariants: [hasBoth] }, { seed: 0, steps }))

it("an invariant at rest waits for messages, and for a timer behind one that repeats", () => {
  expect(outcomeOf(call("Send"), message("First"))).toEqual(Exit.void)
  expect(outcomeOf(call("Set"), timer("First"), call("Repeat"))).toEqual(Exit.void)
})

it("a story fails with its steps if an invariant stays broken, and if a call no longer exists", () => {
  expect(String(outcomeOf(message("First"), call("First")))).toMatch(/at rest, .* is broken.*1\. a client calls Box/s)
  expect(String(outcomeOf(call("Third")))).toContain("no client can make this call of Box.Third")
})

it("the exhaustive search reaches the same states as a search that forgets none of its ways", () => {
  const menu = [call("Send"), call("Send", "c"), call("Second", "b")]
  const expected = new Set<string>()
  const visit = (world: World | undefined, calls: number): void => {
    if (world === undefined) return
    expected.add(fingerprintOf(world))
    for (const step of rules.messages(world)) visit(rules.take(world, step), calls)
    for (const step of calls > 0 ? menu : []) visit(rules.take(world, step), calls - 1)
  }
  visit(rules.start(0), 2)
  const search = new Exhaustive(rules, menu, 0)
  while (search.proven.calls < 2) search.next()
  expect(search.proven.states).toBe(expected.size)
  expect(expected.size).toBeGreaterThan(30)
})
