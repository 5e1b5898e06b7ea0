/** What a stop leaves of the process. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Equal, Fiber, Hash, HashSet, Option } from "effect"
import { graceMs, safely, within } from "../../../src/internal/time/timeLimit.ts"

const forever = (): never => {
  for (;;);
}

const spin = (ms: number) => {
  for (const untilMs = performance.now() + ms; performance.now() < untilMs;);
}

/** Stops a function once it has reached the call of its argument. */
const stopIn = (run: (hang: () => never) => unknown) => {
  let hasReached = false
  for (let limitMs = 1; !hasReached; limitMs *= 2) within(limitMs, () => run(() => (hasReached = true, forever())))
}

it("a function that ends just as its stop comes does not take the process with it", () => {
  const results = Array.from({ length: 300 }, (_, at) => within(1 - graceMs, () => spin(1 + at / 1500)))
  expect(results.filter(Option.isSome)).toEqual([])
})

it("a function that has caught its stop as an error has no result", () => {
  // Deno turns a stop within `structuredClone` into a RangeError.
  const cloning = () =>
    Effect.runSyncExit(Effect.sync(() =>
      structuredClone({
        get part() {
          return forever()
        },
      })
    ))
  expect(within(20, cloning)).toEqual(Option.none())
})

describe("A task of `safely`", () => {
  const logOf = (limitMs: number, after: () => void) => {
    const log: Array<string> = []
    const result = within(limitMs, () => {
      safely(() => log.push("task"))
      log.push("function")
      after()
    })
    return Option.isSome(result) ? log : [...log, "stop"]
  }

  it("runs at once while the stop is far", () => expect(logOf(60_000, () => {})).toEqual(["task", "function"]))

  it("waits for the end of the function while the stop is near", () => {
    let log
    do log = logOf(40, () => {})
    while (log.includes("stop"))
    expect(log).toEqual(["function", "task"])
  })

  it("is dropped with a function that is stopped", () => expect(logOf(1, forever)).not.toContain("task"))
})

describe("After a stop, Effect has no trace of it in", () => {
  it("its current fiber", () => {
    stopIn((hang) => Effect.runSync(Effect.sync(hang)))
    expect(Fiber.getCurrent()).toBeUndefined()
  })

  it("Error.stackTraceLimit", () => {
    const { stackTraceLimit } = Error
    stopIn((hang) => (Error.stackTraceLimit = 0, hang()))
    expect(Error.stackTraceLimit).toBe(stackTraceLimit)
  })

  it("visitedObjects of Hash", () => {
    let part = () => 1
    const key = {
      get part() {
        return part()
      },
    }
    stopIn((hang) => (part = hang, Hash.hash(key)))
    part = () => 1
    expect(HashSet.has(HashSet.make({ part: 1 }), key)).toBe(true)
  })

  it("pathLeft and pathRight of Equal", () => {
    let part = () => 1
    const [one, other] = [{
      get part() {
        return part()
      },
    }, { part: 2 }]
    stopIn((hang) => (part = hang, Equal.equals(one, other)))
    part = () => 1
    expect(Equal.equals(one, other)).toBe(false)
  })
})
