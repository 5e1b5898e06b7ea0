import { expect, it } from "vitest"
import { Backlog } from "../../../src/replicated/replica/turns/Backlog.ts"
import { Turns } from "../../../src/replicated/replica/turns/Turns.ts"

/** The rest of due rows after a slice that took `ms` in a log that usually takes `usualMs`. */
const restAfter = (usualMs: number, ms: number, hasClients: boolean, workedMs = 0) => {
  const waits: Array<number> = []
  const turns = new Turns({ nowMs: () => 1000, after: (ms) => (waits.push(ms), () => {}) })
  if (hasClients) turns.used("calls", 1)
  turns.installed(usualMs, false, 0)
  turns.installed(ms, true, workedMs)
  return waits
}

it("due rows rest for as long as they have delayed the log, but not for a slow network, or without clients", () => {
  expect(restAfter(5, 105, true)).toEqual([100])
  expect(restAfter(100, 105, true)).toEqual([])
  expect(restAfter(5, 105, false)).toEqual([])
})

it("the time of other runs does not count as their delay", () => {
  expect(restAfter(5, 205, true, 60)).toEqual([140])
  expect(restAfter(5, 105, true, 5000)).toEqual([])
})

it("they rest after a short delay only if the slice before has had one too", () => {
  const waits: Array<number> = []
  const turns = new Turns({ nowMs: () => 1000, after: (ms) => (waits.push(ms), () => {}) })
  turns.used("calls", 1)
  for (const ms of [5, 35, 5, 45, 55]) turns.installed(ms, true, 0)
  expect(waits).toEqual([50])
})

it.for([[0.1, 0], [10, 65]] as const)(
  "of 65 runs of %d ms for one actor, %i make way in their connection",
  ([ms, count]) => {
    const turns = new Turns({ nowMs: () => 0, after: () => () => {} })
    const backlog = new Backlog({ turns, isSlow: () => false, wake: () => {} })
    const [runnable, reported] = [{ procedure: "Run", actor: "busy", limitMs: 5000 }, new Set()]
    const push = (n: number) => backlog.push({ runnable, onSetAside: () => reported.add(n) })
    for (let n = 0; n < 64; n++) push(n)
    turns.ran(runnable, ms)
    backlog.takeNext()
    push(64)
    backlog.takeNext()
    expect(reported.size).toBe(count)
  },
)

it("several light runs in one turn do not wait for a crowd of heavy ones", () => {
  const turns = new Turns({ nowMs: () => 0, after: () => () => {} })
  const backlog = new Backlog({ turns, isSlow: () => false, wake: () => {} })
  const push = (actor: string, ms: number, runs: number) => {
    const runnable = { procedure: "Run", actor, limitMs: 5000 }
    turns.ran(runnable, ms)
    backlog.push({ runnable, runs })
  }
  for (let n = 0; n < 100; n++) push(`heavy ${n}`, 2, 1)
  push("light", 0.2, 16)
  expect([backlog.takeNext(), backlog.takeNext()].map((item) => item?.runnable.actor)).toContain("light")
})

it("endless messages put other senders on probation only once they have come from two", () => {
  const { overruns } = new Turns({ nowMs: () => 0, after: () => () => {} })
  const from = (sender: string) => ({ procedure: "Run", actor: "new", sender, isDue: true, limitMs: 5000 }) as const
  for (const culprit of "ab") overruns.probations.add(from("bad"), culprit)
  expect([overruns.allowedMs(from("bad")), overruns.allowedMs(from("good"))]).toEqual([2500, 5000])
  overruns.probations.add(from("worse"), "c")
  expect(overruns.allowedMs(from("good"))).toBe(2500)
})

it("ever new actors whose runs turn out heavy do not keep a known heavy run waiting", () => {
  const turns = new Turns({ nowMs: () => 0, after: () => () => {} })
  const backlog = new Backlog({ turns, isSlow: () => false, wake: () => {} })
  const runOf = (actor: string) => ({ procedure: "Run", actor, limitMs: 5000 })
  turns.ran(runOf("known"), 15)
  for (let n = 0; n < 5; n++) backlog.push({ runnable: runOf("known") })
  const served = Array.from({ length: 12 }, (_, n) => {
    backlog.push({ runnable: runOf(`new ${n}`) })
    const { runnable } = backlog.takeNext()!
    turns.ran(runnable, 15)
    return runnable.actor
  })
  expect(served.filter((actor) => actor === "known")).toHaveLength(5)
})

it("after a short try that was stopped, the next turn waits for quick work", () => {
  const timers: Array<() => void> = []
  let [nowMs, offeredMs] = [0, NaN]
  const after = (ms: number, task: () => void) => (timers.push(() => (nowMs += ms, task())), () => {})
  const turns = new Turns({ nowMs: () => nowMs, after })
  const runnable = { procedure: "Room.Post", actor: "first", limitMs: 5000 }
  turns.isAwaitingLog = () => nowMs < 12
  turns.failedShortTry(runnable)
  turns.awaitTurn({ runnable: { ...runnable, actor: "second" }, offer: () => (offeredMs = nowMs, true) })
  for (const timer of timers) timer()
  expect(offeredMs).toBe(15)
})

it.for([[0, 1000, 5], [200, 1000, 200], [Infinity, 1000, 500], [Infinity, 0, 5], [Infinity, 1e6, 1000]] as const)(
  "if the store is behind for %d ms after a slow run with %i rows, the next one begins after %d ms",
  ([behindMs, rows, beginMs]) => {
    const timers: Array<() => void> = []
    let [nowMs, offeredMs] = [0, NaN]
    const after = (ms: number, task: () => void) => (timers.push(() => (nowMs += ms, task())), () => {})
    const turns = new Turns({ nowMs: () => nowMs, after })
    const runnable = { procedure: "Shop.Fill", actor: "large", limitMs: 5000 }
    turns.isStoring = () => nowMs < behindMs
    turns.ran(runnable, 30)
    turns.changedStoredRows("slow", rows)
    turns.awaitTurn({ runnable, offer: () => (offeredMs = nowMs, true) })
    for (const timer of timers) timer()
    expect(offeredMs).toBe(beginMs)
  },
)

it("due rows wait for the store after their own rows, but calls and slow runs do not hold them up", () => {
  const mayRunAfter = (by: "due" | "slow", name: "due" | "calls", isStoring: boolean) => {
    const turns = new Turns({ nowMs: () => 0, after: () => () => {} })
    turns.isStoring = () => isStoring
    turns.changedStoredRows(by, 500)
    return turns.mayRun(name, () => {})
  }
  expect(mayRunAfter("due", "due", true)).toBe(false)
  expect(mayRunAfter("due", "due", false)).toBe(true)
  expect(mayRunAfter("due", "calls", true)).toBe(true)
  expect(mayRunAfter("slow", "due", true)).toBe(true)
})

it("shorter runs use the pause before a long one, and do not put that off", () => {
  let [nowMs, timer] = [0, undefined as (() => void) | undefined]
  const after = (ms: number, task: () => void) => (timer = () => (nowMs += ms, task()), () => timer = undefined)
  const turns = new Turns({ nowMs: () => nowMs, after })
  const begun = { long: [] as Array<number>, short: [] as Array<number> }
  const ask = (name: keyof typeof begun, ms: number) => {
    const runnable = { procedure: name, actor: name, limitMs: 5000 }
    turns.ran(runnable, ms)
    turns.awaitTurn({ runnable, offer: () => (begun[name].push(nowMs), true) })
  }
  turns.isAwaitingLog = () => true
  ask("long", 1000)
  ask("short", 50)
  for (let runs = 0; begun.long.length === 0 && nowMs < 5000;) {
    timer!()
    if (begun.short.length === runs) continue
    runs++
    nowMs += 50
    turns.endTurn()
    ask("short", 50)
  }
  // Clients first get the time to find the next leader, although a short run has followed the long one.
  expect(begun.short).toEqual([300, 400, 500, 600, 700, 800, 900, 1000, 1100, 1200])
  expect(begun.long).toEqual([1300])
})

it.for([true, false])("short slices go on without a rest only while the sockets are read (%s)", (areRead) => {
  const turns = new Turns({ nowMs: () => 0, after: () => () => {}, needsRest: () => !areRead })
  turns.used("calls", 1)
  expect(turns.mayRun("calls", () => {})).toBe(areRead)
})

/** Which of these procedures gets the turn at a new leader, which has heard of one run of each, in this order. */
const firstAfter = (heard: Record<string, number>, asking: ReadonlyArray<string>) => {
  let [nowMs, timer] = [0, undefined as (() => void) | undefined]
  const after = (ms: number, task: () => void) => (timer = () => (nowMs += ms, task()), () => timer = undefined)
  const turns = new Turns({ nowMs: () => nowMs, after })
  for (const [procedure, ms] of Object.entries(heard)) {
    nowMs += ms
    turns.ran({ procedure, actor: procedure }, ms)
  }
  const offered: Array<string> = []
  for (const procedure of asking) {
    turns.awaitTurn({
      runnable: { procedure, actor: procedure, limitMs: 5000 },
      offer: () => offered.push(procedure) > 0,
    })
  }
  while (offered.length === 0) timer!()
  return offered[0]
}

it("the procedure that has waited longest for a long run goes first, whichever asks first", () => {
  expect(firstAfter({ a: 4000, b: 4000, c: 4000 }, ["c", "b", "a"])).toBe("a")
})

it("a run that passes a long one is passed by a much shorter one", () => {
  expect(firstAfter({ medium: 1900, short: 400, long: 4000 }, ["long", "medium", "short"])).toBe("short")
})
