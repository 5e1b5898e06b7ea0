/** `synod workflows` and `synod queues`, and the metrics of both services. */
import { readFileSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schedule, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { Json } from "../../src/cli/output.ts"
import { store as jobs } from "../../src/cli/work/queues.ts"
import * as Work from "../../src/cli/work/Store.ts"
import type { PurgeFilter, StoreCall } from "../../src/cli/work/Store.ts"
import { store as executions } from "../../src/cli/work/workflows.ts"
import * as Synod from "../../src/effect/mod.ts"
import { Replica } from "../../src/replicated/mod.ts"
import { scrape } from "../../src/serve/observability/gauges.ts"
import * as All from "../../src/services/stores/queue/all.ts"
import { Queues } from "../../src/services/stores/queue/service.ts"
import { Workflows } from "../../src/services/stores/workflow/service.ts"
import { inbox, inCluster, room } from "../actors/fixture.ts"
import { probe } from "../actors/jobs/fixture.ts"
import { alone } from "../effect/alone.ts"
import { diary, execute, runner } from "../effect/trips.ts"
import { founder, machines, simulate } from "../serve/simulated.ts"
import { command } from "./inProcess.ts"

const ofJobs = { group: "queue", piece: "job", ...Synod.Queues }
const ofExecutions = { group: "workflow", piece: "execution", ...Synod.Workflows }

/** All lines that a command prints, with its error last, and without the padding of tables. */
const said = (command: StoreCall<void>, isJson = false) =>
  Effect.gen(function* () {
    const error = yield* Effect.match(command, { onSuccess: () => [], onFailure: ({ message }) => [message] })
    const all = [...yield* TestConsole.logLines, ...yield* TestConsole.errorLines, ...error]
    return all.join("\n").replace(/ +/g, " ").split("\n").filter((line) => !line.startsWith("| -"))
  }).pipe(
    Effect.provideService(Json, isJson),
    Effect.provide([Stdio.layerTest({}), TestConsole.layer], { local: true }),
  )

/** Jobs "a", "b" and "c", as lists with one per page show them while they change places. Further lists are like the last. */
const moving = (...lists: ReadonlyArray<string>): typeof jobs => {
  let begun = 0
  return {
    ...jobs,
    count: () => Effect.succeed({ items: [{ name: "mail", state: "ready", count: 3, ageMs: 0 }], next: null }),
    list: ({ after }) =>
      Effect.sync(() => {
        if (after === undefined) begun++
        const [ids, at] = [lists[Math.min(begun, lists.length) - 1]!, Number(after?.[0] ?? 0)]
        const item = { name: "mail", id: ids[at]!, value: ids[at], cells: [] }
        return { items: [item], next: at + 1 < ids.length ? [at + 1, at + 1] as const : null }
      }),
  }
}

inCluster("a list of several pages shows each job once, although jobs change their state meanwhile", function* () {
  expect(yield* said(Work.printList(ofJobs, moving("aba", "bb", "cb"), {}, 9), true)).toEqual(['"a"', '"b"', '"c"'])
  expect(yield* said(Work.printList(ofJobs, moving("aba"), {}, 9), true))
    .toEqual(['"a"', '"b"', "This list may lack 1 job, because states have changed meanwhile. Try again."])
})

/** The virtual date starts at 0, which a job has if its age is unknown. */
const later = Effect.sleep("1 second")

const offer = (queue: string, id: string, delayMs = 0) =>
  Effect.flatMap(
    Queues.client,
    ({ Add }) => Add({ queue, id, isNamed: true, json: "7", delayMs, replacesEnded: false }),
  )

const failNext = Effect.fnUntraced(function* (queue: string, reason: string) {
  const { Claim, Fail } = yield* Queues.client
  const { ticket } = yield* Effect.flatMap(Claim({ queue, maxAttempts: 9, leaseMs: 1000 }), Effect.fromNullishOr)
  yield* Fail({ ticket, outcome: { _tag: "Failed" }, reason })
})

const start = (workflow: string, id: string) =>
  Effect.flatMap(Workflows.client, ({ Execute }) => Execute({ workflow, id, payload: "{}", parent: null }))

describe("synod queues, for jobs with one orderBy", () => {
  const queue = "job/Probe"
  const failing = probe(() => Effect.fail("down"), { retry: Schedule.spaced("1 hour") })
  const options = { services: [room([failing.job]), inbox()] }
  const enqueueTwo = Effect.andThen(failing.enqueue(["first", "second"], { orderBy: "one" }), later)

  inCluster("says that a failed job starts over behind the others, and where it is meanwhile", function* () {
    yield* enqueueTwo
    const { id } = (yield* All.list({ queue })).jobs[0]!
    yield* Effect.andThen(All.cancel({ queue, id }), later)
    expect(yield* said(jobs.retry(queue, id))).toEqual([expect.stringContaining("after any that wait")])
    expect(yield* said(jobs.show(queue, id))).toEqual([expect.stringContaining("synod messages list --all")])
  }, options)

  inCluster("does not claim to cancel a job that has failed", function* () {
    yield* enqueueTwo
    const { id } = (yield* All.list({ queue })).jobs[0]!
    expect(yield* said(jobs.cancel(queue, id, false))).toEqual(["the job is cancelled"])
    expect(yield* Effect.andThen(later, said(jobs.cancel(queue, id, false)))).toEqual([
      expect.stringContaining("failed already"),
    ])
  }, options)

  inCluster("names the actor of a job", function* () {
    yield* enqueueTwo
    const { id } = (yield* All.list({ queue })).jobs[0]!
    expect(yield* said(Work.printList(ofJobs, jobs, {}, 9))).toEqual([
      "| queue | id | state | age | attempts | last error | actor |",
      expect.stringMatching(/\| down \| Room \{.*"hall"\} \|$/),
    ])
    expect(yield* said(jobs.show(queue, id))).toContainEqual(expect.stringMatching(/^actor Room .*"hall"/))
  }, options)

  inCluster("says that a purge leaves the later ones", function* () {
    yield* enqueueTwo
    const lines = yield* said(Work.purgeAll(ofJobs, jobs, { name: queue, state: "delayed" }, true))
    expect(lines.slice(-2)).toEqual(["1 job deleted", expect.stringContaining("synod messages purge")])
  }, options)
})

describe("synod queues", () => {
  it.effect(
    "counts the jobs of each queue by state, with the age of the oldest that is ready",
    alone(function* () {
      yield* later
      yield* Effect.all([offer("mails", "1"), offer("mails", "2"), offer("mail", "3", 86_400_000)])
      yield* failNext("mails", "no")
      yield* Effect.delay(offer("mails", "4"), "90 seconds")
      expect(yield* said(Work.printOverview(ofJobs, jobs))).toEqual([
        "| queue | delayed | ready | running | completed | failed | oldest ready |",
        "| mail | 1 | 0 | 0 | 0 | 0 | |",
        "| mails | 0 | 2 | 0 | 0 | 1 | 1m 30s |",
      ])
    }),
  )

  it.effect(
    "counts, lists and purges beyond what one answer holds",
    alone(function* () {
      const numbers = Array.from({ length: 1005 }, (_, n) => n)
      yield* Effect.forEach(numbers, (n) => offer(`queue ${n % 201}`, `${n}`), { concurrency: 100 })
      expect(yield* said(Work.printOverview(ofJobs, jobs), true)).toHaveLength(201)
      const listed = yield* said(Work.printList(ofJobs, jobs, { state: "ready" }, 1002), true)
      expect(new Set(listed.slice(0, -1)).size).toBe(1002)
      expect(listed.at(-1)).toContain("Raise --limit")
      expect((yield* said(Work.purgeAll(ofJobs, jobs, { state: "ready" }, true))).at(-1)).toBe("1,005 jobs deleted")
    }),
  )

  it.effect(
    "says what it would purge, and deletes only that, once the operator agrees",
    alone(function* () {
      const fail = (queue: string, id: string) => Effect.andThen(offer(queue, id), failNext(queue, "no"))
      yield* later
      yield* Effect.all([fail("mails", "old"), fail("bills", "other"), offer("mails", "later", 3_600_000)])
      yield* Effect.delay(fail("mails", "new"), "1 minute")
      const filter: PurgeFilter<Synod.Queues.JobState> = { name: "mails", state: "failed", olderThanMs: 30_000 }
      const table = ["| queue | state | to delete | oldest |", "| mails | failed | 1 | 1m |"]
      expect(yield* said(Work.purgeAll(ofJobs, jobs, filter, false)))
        .toEqual([...table, "nothing was deleted: add --yes to delete 1 job"])
      expect(yield* said(Work.purgeAll(ofJobs, jobs, filter, true))).toEqual([...table, "1 job deleted"])
      const { jobs: left } = yield* (yield* Synod.Queues.client).List({})
      expect(left.map(({ id }) => id).sort()).toEqual(["later", "new", "other"])
    }),
  )

  it.effect(
    "shows the last error of a job, and escapes the text of others also in a pipe",
    alone(function* () {
      const name = "\u001b[2J\r"
      yield* Effect.andThen(offer(name, name), failNext(name, `full${name}\n at send`))
      const shown = yield* said(jobs.show(name, name))
      expect(shown.slice(-3)).toEqual(["value 7", String.raw`last error full\u001b[2J\r`, " at send"])
      const others = [Work.printOverview(ofJobs, jobs), Work.printList(ofJobs, jobs, {}, 1)]
      expect([...shown, ...(yield* Effect.forEach(others, (one) => said(one))).flat()].join("")).not.toMatch(/\p{Cc}/u)
    }),
  )
})

describe("synod workflows", () => {
  it.effect(
    "shows a failed execution with its steps and its error, and runs it again",
    alone(function* () {
      const { noted, step } = diary()
      const { run } = yield* runner(() =>
        Effect.flatMap(step("book"), (booked) => noted.length === 1 ? Effect.fail("sold out") : Effect.succeed(booked))
      )
      yield* Effect.flip(run(execute()))
      expect(yield* said(executions.show("Trip", "1"))).toEqual(expect.arrayContaining([
        "state failed",
        "last error Error: sold out",
        `| activity 1 book | {"_tag":"Success","value":"book 1"} |`,
      ]))
      yield* said(executions.retry("Trip", "1"))
      expect(yield* run(execute())).toBe("book 2")
    }),
  )

  it.effect(
    "cancels without a runner only by force, and counts workflows whose names begin alike",
    alone(function* () {
      yield* Effect.all([start("Trip", "1"), start("Trip", "2"), start("Trip4", "1"), start("", "1")])
      expect(yield* said(executions.cancel("Trip", "1", false))).toEqual([expect.stringContaining("add --force")])
      yield* said(executions.cancel("Trip", "2", true))
      expect(yield* said(executions.cancel("Trip", "2", false))).toEqual(["the execution was cancelled already"])
      yield* Effect.sleep("5 seconds")
      expect((yield* said(Work.printOverview(ofExecutions, executions), true)).map((line) => JSON.parse(line))).toEqual(
        [["", "ready"], ["Trip", "ready"], ["Trip", "cancelled"], ["Trip4", "ready"]].map(([workflow, state]) => (
          { workflow, state, count: 1, ageMs: expect.closeTo(5000, -2) }
        )),
      )
      expect(yield* said(Work.printList(ofExecutions, executions, { name: "Trip", state: "ready" }, 9)))
        .toContain("| Trip | 1 | ready, told to cancel | 5s | |")
    }),
  )
})

it.for([["workflows", "stuck"], ["queues", "ready"]] as const)(
  "synod %s purge deletes nothing that is %s without --unfinished",
  async ([group, state]) => {
    const { code, err } = await command(group, "purge", "--state", state, "--yes", "--nodes", "127.0.0.1:1")
    expect([code, err]).toEqual([1, expect.stringContaining("Add --unfinished")])
  },
)

it.effect("a node has every metric of workflows and queues that the alerts name", () =>
  simulate(Effect.gen(function* () {
    const { on } = yield* machines({ a: founder("a", "a") })
    yield* on("a")(Effect.gen(function* () {
      yield* Effect.all([offer("mails", "1"), offer("mails", "2"), start("Trip", "1")])
      const [queues, workflows] = [yield* Queues.client, yield* Workflows.client]
      const claim = queues.Claim({ queue: "mails", maxAttempts: 9, leaseMs: 100 })
      const take = (runner: string) =>
        workflows.Take({ workflow: "Trip", runner, number: 1, most: 1, mostRoots: 1, leaseMs: 100 })
      // The first worker and the first runner fall silent, and the second ones fail.
      yield* Effect.all([claim, take("first"), Effect.sleep("1 second")])
      yield* failNext("mails", "no")
      for (const { ticket } of (yield* take("second")).assignments) {
        yield* workflows.Finish({ ticket, result: "{}", problem: "no", keptMs: 3_600_000 })
      }
      yield* Effect.andThen(start("Trip", "2"), Effect.sleep("9 seconds"))
    }))
    const metrics = yield* on("a")(Effect.flatMap(Replica, scrape))
    const named = readFileSync("docs/alerts.yaml", "utf8").match(/synod_(workflow|queue)_\w+/g) ?? []
    expect(new Set(named).size).toBe(8)
    expect(named.filter((name) => !metrics.includes(`\n${name}{`))).toEqual([])
    expect(metrics).toContain('synod_workflow_executions{workflow="Trip",state="failed"} 1\n')
    expect(metrics).toContain('synod_workflow_executions{workflow="Trip",state="stuck"} 0\n')
    expect(metrics).toContain('synod_queue_jobs{queue="mails",state="ready"} 1\n')
    expect(metrics).toMatch(/^synod_workflow_oldest_seconds\{workflow="Trip",state="ready"\} 9\b/m)
    expect(metrics).toMatch(/^synod_queue_oldest_seconds\{queue="mails",state="ready"\} 10\b/m)
  })))
