import { expect, it } from "@effect/vitest"
import { Costs } from "../../../src/replicated/replica/turns/Costs.ts"
import { culpritOf, overrun, Overruns } from "../../../src/replicated/replica/turns/Overruns.ts"

const run = (actor: string, procedure = "Room.Post") => ({ procedure, actor, limitMs: 5000 })

const setUp = () => {
  const [clock, costs] = [{ nowMs: 0 }, new Costs()]
  return { clock, costs, overruns: new Overruns(costs, () => clock.nowMs) }
}

it("one overrun shortens only the runs of that procedure for that actor, and each further one for twice as long", () => {
  const { clock, overruns } = setUp()
  const allowed = () => [run("ann"), run("bob"), run("ann", "Room.Join")].map((one) => overruns.allowedMs(one))
  overruns.add({ procedure: "Room.Post" }, "ann")
  expect(allowed()).toEqual([50, 5000, 5000])
  clock.nowMs = 300_000
  expect(allowed()).toEqual([5000, 5000, 5000])
  overruns.add({ procedure: "Room.Post" }, "ann")
  clock.nowMs += 599_999
  expect(allowed()).toEqual([50, 5000, 5000])
})

it("after two overruns, only actors for which the procedure has ended keep its time limit", () => {
  const { costs, overruns } = setUp()
  costs.note(run("known"), 900, true)
  costs.note(run("stopped"), 250, false)
  for (const actor of ["ann", "bob"]) overruns.add({ procedure: "Room.Post" }, actor)
  expect(["known", "stopped", "new"].map((actor) => overruns.allowedMs(run(actor)))).toEqual([5000, 250, 250])
  expect(overruns.allowedMs({ ...run("ann"), allowance: "full" })).toBe(5000)
})

it("overruns of messages do not shorten calls, and those of their retries shorten only retries, ever longer", () => {
  const { clock, overruns } = setUp()
  const call = run("new")
  const row = { ...call, isDue: true }
  const retry = { ...row, isRetry: true }
  const allowed = () => [call, row, retry].map((one) => overruns.allowedMs(one))
  for (const actor of ["ann", "bob"]) overruns.add(row, actor)
  expect(allowed()).toEqual([5000, 250, 250])
  for (const [actor, minutes] of Object.entries({ cy: 1, dee: 5, eve: 10 })) {
    clock.nowMs += minutes * 60_000 - 1
    expect(overruns.allowedMs(retry)).toBe(250)
    clock.nowMs++
    expect(allowed()).toEqual([5000, 5000, 5000])
    overruns.add(retry, actor)
    expect(allowed()).toEqual([5000, 5000, 250])
  }
})

it("the overrun of a service counts against the payload, and not against the client", () => {
  const { overruns } = setUp()
  overruns.add({ procedure: "Room.Post" }, culpritOf({ ...run("client"), payload: "endless" }))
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
