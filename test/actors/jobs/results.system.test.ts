/** Jobs, and the results that return from them. */
import { expect } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Result, Schedule, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { type Actor, Job } from "@synod/synod"
import { WorkflowEngine, WorkflowJob } from "@synod/synod/effect"
import { TestCluster } from "@synod/synod/testing"
import { contractOf } from "../../../src/actors/contract.ts"
import { sourceOf } from "../../../src/actors/jobs/procedures.ts"
import { keyOf } from "../../../src/actors/Outbox.ts"
import { admin, entries, Inbox, inbox, inCluster, Refused, Room, room, run, textsOf } from "../fixture.ts"
import { probe, startProcess, untaken } from "./fixture.ts"

/** A job whose attempts a test can see. Texts that begin with "dead" fail. */
const hook = (options: { concurrency?: number; work?: Effect.Effect<void> } = {}) => {
  const attempts: Array<{ text: string; id: string; attempt: number }> = []
  const job = Job.make("Hook", {
    payload: Schema.String,
    success: Schema.String,
    retry: Schedule.upTo(Schedule.spaced("5 seconds"), { times: 2 }),
    concurrency: options.concurrency ?? 1,
    run: Effect.fnUntraced(function* (text, attempt) {
      attempts.push({ text, ...attempt })
      yield* options.work ?? Effect.void
      return text.startsWith("dead") ? yield* Effect.fail(new Error("no answer")) : text.toUpperCase()
    }),
  })
  const enqueue = (orderBy: string | undefined, ...texts: ReadonlyArray<string>) =>
    run(function* () {
      for (const text of texts) yield* job.enqueue(text, { orderBy })
    })
  return { attempts, job, enqueue }
}

const report = ({ payload, result }: Actor.JobResult<unknown, unknown>) =>
  Inbox.send("ann").Put({ text: `${JSON.stringify(payload)} ${Result.getOrElse(result, ({ message }) => message)}` })
const reporting = (job: Actor.Usable) => ({ services: [room([job], { onResult: { [job.name]: report } }), inbox()] })

const ordered = hook()
inCluster("a dead endpoint holds up only its own key, and each job returns its result or its last error", function* () {
  yield* Effect.all([ordered.enqueue("x", "dead", "after"), ordered.enqueue("y", "a", "b")])
  yield* Effect.sleep("4 seconds")
  expect(yield* textsOf("ann")).toEqual(['"a" A', '"b" B'])
  yield* Effect.sleep("10 seconds")
  expect([(yield* textsOf("ann")).slice(2), yield* entries]).toEqual([['"dead" no answer', '"after" AFTER'], []])
  const dead = ordered.attempts.filter(({ text }) => text === "dead")
  expect(dead.map(({ attempt }) => attempt)).toEqual([1, 2, 3])
  expect([dead, ordered.attempts].map((some) => new Set(some.map(({ id }) => id)).size)).toEqual([1, 4])
}, reporting(ordered.job))

class Status extends Schema.TaggedError<Status>()("Status", { code: Schema.Int }) {}

// This compiles only if the type of the error can come from the Schedule too.
const Download = Job.make("Download", {
  payload: Schema.Array(Schema.Int),
  retry: Schedule.forever.pipe(
    Schedule.setInputType<Status | Cause.TimeoutError>(),
    Schedule.while(({ input }) => input._tag === "Status" && input.code === 503),
  ),
  run: (codes, { attempt }) => Effect.fail(new Status({ code: codes[attempt - 1]! })),
})

inCluster("a Schedule with the type of the job's error decides by that error", function* () {
  yield* run(() => Download.enqueue([503, 503, 404, 503]))
  yield* Effect.sleep("2 seconds")
  expect(yield* entries).toMatchObject([{ kind: "failed", progress: { attempts: 3 } }])
}, { services: [room([Download]), inbox()] })

const slow = hook({ concurrency: 3, work: Effect.sleep("10 seconds") })
inCluster("jobs keep their limit, run again after a crash, and each result arrives once", function* () {
  const { crash, nodes, restart } = yield* TestCluster
  yield* slow.enqueue(undefined, "a", "b", "c", "d")
  yield* Effect.sleep("5 seconds")
  expect(slow.attempts).toHaveLength(3)
  yield* Effect.andThen(Effect.forEach(nodes, crash, { concurrency: "unbounded" }), Effect.forEach(nodes, restart))
  yield* Effect.sleep("60 seconds")
  expect((yield* textsOf("ann")).toSorted()).toEqual(['"a" A', '"b" B', '"c" C', '"d" D'])
  expect(slow.attempts).toHaveLength(7)
}, reporting(slow.job))

const unheard = hook()
inCluster("a job of a failed handler never runs, and an error that nobody takes is kept for an operator", function* () {
  yield* Effect.flip(run(() => Effect.andThen(unheard.job.enqueue("lost"), new Refused())))
  yield* unheard.enqueue(undefined, "dead")
  yield* Effect.sleep("15 seconds")
  const [failed] = yield* entries
  expect(failed).toMatchObject({ kind: "failed", procedure: "Hook", fault: { error: "no answer" } })
  yield* (yield* admin)._retry({ entry: keyOf(failed!) })
  yield* Effect.sleep("1 second")
  expect(unheard.attempts.map(({ attempt, text }) => text + attempt)).toEqual(["dead1", "dead2", "dead3", "dead1"])
}, { services: [room([unheard.job]), inbox()] })

const Double = Workflow.make("Double", {
  payload: { n: Schema.Int },
  success: Schema.Int,
  idempotencyKey: ({ n }) => `${n}`,
})
const Doubling = WorkflowJob.make(Double)
const workflows = Layer.provide(Double.toLayer(({ n }) => Effect.succeed(2 * n)), WorkflowEngine.layer())

inCluster("a handler starts a workflow, and gets its result", function* () {
  yield* run(() => Doubling.enqueue({ n: 21 }))
  yield* Effect.sleep("5 seconds")
  expect(yield* textsOf("ann")).toEqual(['{"n":21} 42'])
}, { ...reporting(Doubling), singletons: { workflows: () => Layer.build(workflows) } })

const paid: Array<unknown> = []
const pay = <Payload>(payload: Schema.Codec<Payload, unknown>, work: Effect.Effect<void>) =>
  Job.make("Pay", { payload, run: (given) => Effect.map(work, () => void paid.push(given)) })
const Transfer = Schema.Struct({ cents: Schema.Int, iban: Schema.String })
const hung = pay(Transfer, Effect.never)

inCluster("a job that a deploy would read only in part waits for the rollback", function* () {
  const { deploy } = yield* TestCluster
  yield* run(() => hung.enqueue({ cents: 5, iban: "x" }))
  yield* deploy([room([pay(Schema.Struct({ cents: Schema.Int }), Effect.void)]), inbox()])
  yield* Effect.sleep("70 seconds")
  expect([paid, yield* entries]).toMatchObject([[], [{ fault: { error: expect.stringContaining("iban") } }]])
  yield* deploy([room([pay(Transfer, Effect.void)]), inbox()])
  yield* Effect.sleep("20 seconds")
  expect(paid).toEqual([{ cents: 5, iban: "x" }])
}, { services: [room([hung]), inbox()] })

const careless = Job.make("Careless", {
  payload: Schema.Boolean,
  success: Schema.Int,
  run: (isAsync) => isAsync ? Promise.resolve(1) as never : Effect.succeed(0.5),
})

inCluster("an async worker fails once, and a success that its Schema refuses is set aside", function* () {
  yield* run(() =>
    Effect.forEach([false, true], (isAsync) => careless.enqueue(isAsync, { orderBy: 1 }), { discard: true })
  )
  yield* Effect.sleep("2 seconds")
  expect(yield* textsOf("ann")).toEqual([expect.stringContaining("without async")])
  expect(yield* entries).toMatchObject([{
    kind: "failed",
    fault: { error: expect.stringContaining("result does not match") },
  }])
  yield* (yield* admin)._retry({ entry: keyOf((yield* entries)[0]!) })
  yield* Effect.andThen(run(() => careless.enqueue(true)), Effect.sleep("2 seconds"))
  expect([(yield* textsOf("ann")).length, yield* entries]).toMatchObject([2, [{
    kind: "failed",
    fault: { error: expect.stringContaining("it was 0.5") },
  }]])
}, reporting(careless))

const discarded = hook()
inCluster("a job that an operator discards has no further attempt", function* () {
  yield* discarded.enqueue("x", "dead", "next")
  yield* Effect.sleep("1 second")
  yield* (yield* admin)._discard({ entry: keyOf((yield* entries)[0]!) })
  yield* Effect.sleep("20 seconds")
  expect(discarded.attempts.map(({ text }) => text)).toEqual(["dead", "next"])
}, reporting(discarded.job))

const charges: Array<string> = []
const Charge = Job.make("Charge", {
  payload: Schema.Literals(["declined", "hangs"]),
  error: Refused,
  retry: Schedule.recurs(1),
  run: (card) => (charges.push(card), card === "declined" ? Effect.fail(new Refused()) : Effect.never),
})
const reportError = ({ result }: Actor.JobResult<string, void, Refused>) =>
  Inbox.send("ann").Put({ text: Result.merge(result) instanceof Refused ? "typed" : `${Result.merge(result)}` })

inCluster("a declared error returns as it is and at once, and an attempt that hangs ends after a minute", function* () {
  yield* run(() => Effect.andThen(Charge.enqueue("declined", { orderBy: 1 }), Charge.enqueue("hangs", { orderBy: 1 })))
  yield* Effect.sleep("125 seconds")
  expect(charges).toEqual(["declined", "hangs", "hangs"])
  expect(yield* textsOf("ann")).toEqual(["typed", expect.stringContaining('option "timeout"')])
}, { services: [room([Charge], { onResult: { Charge: reportError } }), inbox()] })

const awaited = hook({ work: Effect.sleep("10 seconds") })
inCluster("the result of a job waits if the version that sees it end has no handler for it", function* () {
  const { deploy } = yield* TestCluster
  yield* awaited.enqueue(undefined, "a")
  yield* deploy([room([awaited.job]), inbox()])
  yield* Effect.sleep("30 seconds")
  expect(yield* entries).toMatchObject([{ kind: "message", fault: { error: expect.stringContaining("no procedure") } }])
  yield* deploy(reporting(awaited.job).services)
  yield* Effect.sleep("30 seconds")
  expect(yield* textsOf("ann")).toEqual(['"a" A'])
}, reporting(awaited.job))

const unreportable = hook()
inCluster("a job whose orderBy would not fit into a report fails before it runs", function* () {
  yield* Effect.andThen(unreportable.enqueue("x".repeat(2 ** 20), "a"), Effect.sleep("2 seconds"))
  expect([unreportable.attempts, yield* textsOf("ann")]).toEqual([[], [expect.stringContaining("its orderBy")]])
}, reporting(unreportable.job))

const Fetch = Job.make("Fetch", {
  payload: Schema.Null,
  retry: Schedule.recurs(0),
  run: () => Effect.tryPromise(() => Promise.reject(new Error("fetch failed", { cause: new Error("refused") }))),
})
inCluster("the error of a promise comes with its cause", function* () {
  yield* Effect.andThen(run(() => Fetch.enqueue(null)), Effect.sleep("2 seconds"))
  expect(yield* textsOf("ann")).toEqual([expect.stringContaining("fetch failed: refused")])
}, reporting(Fetch))

class GatewayDown extends Schema.TaggedError<GatewayDown>()("GatewayDown", { status: Schema.Int }) {}

const down = new GatewayDown({ status: 502 })
const Pay = Job.make("Pay", {
  payload: Schema.Boolean,
  retry: Schedule.recurs(0),
  run: (isWrapped): Effect.Effect<void, unknown> => isWrapped ? Effect.tryPromise(() => Promise.reject(down)) : down,
})
inCluster("an error without a message shows its tag and its fields, also from a promise", function* () {
  yield* run(() => Effect.andThen(Pay.enqueue(true), Pay.enqueue(false)))
  yield* Effect.sleep("2 seconds")
  expect(yield* textsOf("ann")).toEqual(Array(2).fill(expect.stringMatching(/GatewayDown .*status.*502/)))
}, reporting(Pay))

const Counted = Job.make("Hook", { payload: Schema.Int, run: () => Effect.never })
const changed = hook()
inCluster("the result of a cancelled job that a deploy cannot read holds up no later result", function* () {
  yield* run(() => Counted.enqueue(1, { name: "old" }))
  yield* (yield* TestCluster).deploy(reporting(changed.job).services)
  yield* Effect.delay(run(() => changed.job.cancel("old")), "20 seconds")
  yield* Effect.andThen(changed.enqueue(undefined, "a"), Effect.sleep("2 seconds"))
  expect([yield* textsOf("ann"), yield* entries]).toMatchObject([['"a" A'], [{ kind: "failed" }]])
}, reporting(Counted))

const buggy = probe(function readsNull() {
  throw new TypeError("a bug")
})
const buggyProgram = reporting(untaken(buggy.job))
inCluster("a worker logs the stack of a defect, also if onResult takes the failure", function* () {
  const lines: Array<string> = []
  const logger = Logger.make(({ cause }) => void lines.push(Cause.pretty(cause)))
  yield* Effect.provide(startProcess("worker", buggyProgram.services[0]!), Logger.layer([logger]))
  yield* Effect.andThen(buggy.enqueue(["a"]), Effect.sleep("1 second"))
  expect(lines).toEqual([expect.stringMatching(/a bug[^]*readsNull/)])
}, buggyProgram)

const failing = probe(() => Effect.fail("down"))
const failingProgram = reporting(untaken(failing.job))
inCluster("a worker warns, less and less often, of a job that is retried for ever", function* () {
  const lines: Array<string> = []
  const logger = Logger.make(({ message }) => void lines.push(String(message)))
  yield* Effect.provide(startProcess("worker", failingProgram.services[0]!), Logger.layer([logger]))
  yield* Effect.andThen(failing.enqueue(["a"]), Effect.sleep("2 minutes"))
  expect(lines).toEqual([10, 100].map((attempt) => `attempt ${attempt} has failed, and is retried: down`))
}, failingProgram)

const restored = hook({ work: Effect.sleep("2 seconds") })
inCluster("a result from before a restore ends neither a waiting job nor a running one", function* () {
  yield* restored.enqueue("x", "a", "b")
  const [first, second] = yield* Effect.delay(entries, "1 second")
  const { _report } = yield* sourceOf(contractOf(Room, "Room")).client
  const outcome = { _tag: "Ended", ending: { result: '{"_tag":"Success","success":"old"}', error: null } } as const
  yield* _report({ entry: keyOf(second!), id: second!.id!, ticket: "old", outcome })
  yield* _report({ entry: keyOf(first!), id: first!.id!, ticket: "old", restoreIndex: 7, outcome })
  expect(yield* Effect.delay(textsOf("ann"), "10 seconds")).toEqual(['"a" A', '"b" B'])
}, reporting(restored.job))
