import { expect, it } from "@effect/vitest"
import { Costs } from "../../../src/replicated/replica/turns/Costs.ts"
import { culpritOf } from "../../../src/replicated/replica/turns/names.ts"
import { overrun } from "../../../src/replicated/replica/turns/defects.ts"
import { Overruns } from "../../../src/replicated/replica/turns/Overruns.ts"

const run = (actor: string, procedure = "Room.Post") => ({ procedure, actor, limitMs: 5000 })

const setUp = () => {
  const [clock, costs] = [{ nowMs: 0 }, new Costs()]
  return { clock, costs, overruns: new Overruns(costs, () => clock.nowMs) }
}

it("one overrun shortens only the runs of that procedure for that actor, and each further one for twice as long", () => {
  const { clock, overruns } = setUp()
  const allowed = () => [run("ann"), run("bob"), run("ann", "Room.Join")].map((one) => overruns.allowedMs(one))
  overruns.probations.add(run("ann"), "ann")
  expect(allowed()).toEqual([50, 5000, 5000])
  clock.nowMs = 300_000
  expect(allowed()).toEqual([5000, 5000, 5000])
  overruns.probations.add(run("ann"), "ann")
  clock.nowMs += 599_999
  expect(allowed()).toEqual([50, 5000, 5000])
})

it("after two overruns, only actors for which the procedure has ended keep its time limit", () => {
  const { costs, overruns } = setUp()
  costs.note(run("known"), 90, true)
  costs.note(run("stopped"), 250, false)
  for (const actor of ["ann", "bob"]) overruns.probations.add(run(actor), actor)
  expect(["known", "stopped", "new"].map((actor) => overruns.allowedMs(run(actor)))).toEqual([5000, 2500, 2500])
  expect(overruns.allowedMs({ ...run("ann"), allowance: "full" })).toBe(5000)
})

it("once an actor overruns although its runs had ended, others keep the time limit only after a new run", () => {
  const { costs, overruns } = setUp()
  for (const actor of ["ann", "bob", "quick", "again"]) costs.note(run(actor), 1, true)
  costs.note(run("slow"), 90, true)
  for (const actor of ["ann", "bob"]) overruns.probations.add(run(actor), actor)
  costs.note(run("again"), 1, true)
  costs.note(run("slow"), 250, false)
  expect(["quick", "slow", "again"].map((actor) => overruns.allowedMs(run(actor)))).toEqual([2500, 2500, 5000])
})

it("each bystander that is cut short halves the time of the others once, until two minutes have passed", () => {
  const { clock, overruns } = setUp()
  const overrunBoth = () => ["ann", "bob"].forEach((actor) => overruns.probations.add(run(actor), actor))
  overrunBoth()
  const afterCut = (actor: string) => {
    overruns.noteStop(run(actor), overruns.defectAfter(overruns.allowedMs(run(actor)), run(actor)))
    return [actor, "new"].map((one) => overruns.allowedMs(run(one)))
  }
  expect([..."ccdef"].map(afterCut)).toEqual([[250, 1250], [250, 1250], [250, 625], [250, 313], [250, 250]])
  clock.nowMs += 120_000
  overrunBoth()
  expect(overruns.allowedMs(run("new"))).toBe(2500)
})

it("overruns of messages do not shorten calls, and those of their retries shorten only retries, ever longer", () => {
  const { clock, overruns } = setUp()
  const call = run("new")
  const row = { ...call, isDue: true }
  const retry = { ...row, isRetry: true }
  const allowed = () => [call, row, retry].map((one) => overruns.allowedMs(one))
  for (const actor of ["ann", "bob"]) overruns.probations.add(row, actor)
  expect(allowed()).toEqual([5000, 2500, 50])
  for (const [actor, minutes] of Object.entries({ cy: 1, dee: 5, eve: 10 })) {
    clock.nowMs += minutes * 60_000 - 1
    expect(overruns.allowedMs(retry)).toBe(50)
    clock.nowMs++
    expect(allowed()).toEqual([5000, 5000, 5000])
    overruns.probations.add(retry, actor)
    expect(allowed()).toEqual([5000, 5000, 50])
  }
})

it("one actor that overruns again and again shortens nobody else's runs", () => {
  const { clock, overruns } = setUp()
  for (const minutes of [0, 5, 10]) {
    clock.nowMs += minutes * 60_000
    overruns.probations.add(run("ann"), "ann")
    expect(overruns.allowedMs(run("new"))).toBe(5000)
  }
})

it("after many overruns, a new actor still gets twice the time that others have needed, but not at each retry", () => {
  const { costs, overruns } = setUp()
  const row = { ...run("new"), isDue: true }
  costs.note(run("known"), 400, true)
  costs.note(run("stopped"), 2000, false)
  for (const actor of ["ann", "bob"]) overruns.probations.add(row, actor)
  for (const actor of "cdef") overruns.probations.cut(row, actor)
  expect([row, { ...row, isRetry: true }].map((one) => overruns.allowedMs(one))).toEqual([800, 50])
})

it.for([0, 200, 400, 1200, 2400, 3000, 4900])(
  "endless actors cost under four time limits besides their brief tries, after a healthy run of %i ms",
  (healthyMs) => {
    for (const actors of [3, 100]) {
      const { costs, overruns } = setUp()
      costs.note(run("healthy"), healthyMs, true)
      let lostMs = 0
      for (let call = 0; call < 100; call++) {
        const endless = run(`${call % actors}`)
        const ms = overruns.allowedMs(endless)
        overruns.noteStop(endless, overruns.defectAfter(ms, endless))
        if (ms > 250) lostMs += ms
      }
      expect(lostMs).toBeLessThan(4 * 5000)
    }
  },
)

it("a burst of endless rows shortens no later row, until one of those overruns too", () => {
  const { clock, overruns } = setUp()
  const dueAt = (cohort: number) => ({ ...run("new"), isDue: true, cohort })
  const allowed = (...times: Array<number>) => times.map((ms) => overruns.allowedMs(dueAt(ms)))
  for (const actor of ["ann", "bob"]) overruns.probations.add(dueAt(0), actor)
  clock.nowMs = 20_000
  expect(allowed(100, 20_000)).toEqual([2500, 5000])
  overruns.probations.add(dueAt(20_000), "cy")
  expect(allowed(100, 70_000)).toEqual([2500, 2500])
  clock.nowMs = 600_000
  overruns.probations.add(dueAt(600_000), "dee")
  expect(allowed(600_100, 620_000)).toEqual([2500, 5000])
})

it("the overrun of a service counts against the payload, and not against the client", () => {
  const { overruns } = setUp()
  overruns.probations.add(run("client"), culpritOf({ ...run("client"), payload: "endless" }))
  expect(["endless", "fine"].map((payload) => overruns.allowedMs({ ...run("client"), payload }))).toEqual([50, 5000])
})

it("a run stays in quarantine for a minute", () => {
  const { clock, overruns } = setUp()
  const defect = overrun(5000)
  overruns.quarantine("one", defect)
  expect(["one", "other"].map((name) => overruns.defectOf(name, String))).toEqual([defect, undefined])
  clock.nowMs = 60_000
  expect(overruns.defectOf("one", String)).toBeUndefined()
})
