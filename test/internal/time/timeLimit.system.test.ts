/** What a stop leaves of the process. */
import { spawnSync } from "node:child_process"
import { Console } from "node:console"
import process from "node:process"
import { Writable } from "node:stream"
import { fileURLToPath } from "node:url"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { argumentsFor } from "../../../src/internal/program.ts"
import { graceMs, safely, within } from "../../../src/internal/time/timeLimit.ts"

const forever = (): never => {
  for (;;);
}

const spin = (ms: number) => {
  for (const untilMs = performance.now() + ms; performance.now() < untilMs;);
}

it("a function that ends just as its stop comes does not take the process with it", () => {
  const results = Array.from({ length: 150 }, (_, at) => within(1 - graceMs, () => spin(1 + at / 750)))
  expect(results.filter(Option.isSome)).toEqual([])
})

it("neither does it if the process has had no time to notice that the stop is near", () => {
  const program = fileURLToPath(new URL("late.ts", import.meta.url))
  const { stderr, stdout } = spawnSync(process.execPath, argumentsFor(program), { encoding: "utf8" })
  expect(stdout, stderr).toBe("survived\n")
})

it("a limit within another one stops only its own function, unless the outer time is up first", () => {
  expect(within(60_000, () => within(1, forever))).toEqual(Option.some(Option.none()))
  expect(within(1, () => within(60_000, forever))).toEqual(Option.none())
})

it("an error of the function reaches its caller", () => {
  expect(() => within(60_000, () => JSON.parse("{"))).toThrow(SyntaxError)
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

  it("counts against the limit, also if it has waited", () => {
    let count = 0
    const result = within(40, () => {
      for (let tasks = 0; tasks < 1000; tasks++) safely(() => (spin(1), count++))
    })
    expect(result).toEqual(Option.none())
    expect(count).toBeLessThanOrEqual(40 + graceMs)
  })

  it("is dropped with a function that is stopped", () => expect(logOf(1, forever)).not.toContain("task"))
})

it("the console still writes after a stop in the middle of a function's output, and after a value that throws", () => {
  const [{ console: own }, lines] = [globalThis, new Array<string>()]
  const write = (line: unknown, _: unknown, done: () => void) => (spin(0.1), lines.push(String(line)), done())
  globalThis.console = new Console(new Writable({ write })) as typeof own
  try {
    for (let stops = 0; stops < 5; stops++) {
      within(1, () => {
        for (;;) console.log("again")
      })
    }
    const unprintable = { toString: () => expect.unreachable("a value cannot be printed") }
    while (Option.isNone(within(40, () => console.log("%s", unprintable))));
    console.log("after")
  } finally {
    globalThis.console = own
  }
  expect(lines.slice(-2)).toEqual([expect.stringContaining("cannot be printed"), "after\n"])
})

it("a function under a limit cannot end the process, and other code still can", () => {
  const { exit } = process
  expect(() => within(1000, () => process.exit(1))).toThrow("a handler may not end its process")
  within(1, forever)
  expect(process.exit).toBe(exit)
})

it.for([
  { bug: "throws", lines: ["Some", "blamed: Error: in a tick", "goes on"] },
  { bug: "loops", lines: ["None", "goes on"] },
])("a callback that a handler leaves behind, and that $bug, does not end the process", ({ bug, lines }) => {
  const main = fileURLToPath(new URL("callbacksMain.ts", import.meta.url))
  const { status, stdout } = spawnSync(process.execPath, [...argumentsFor(main), bug], { encoding: "utf8" })
  expect([status, stdout.trim().split("\n").toSorted()]).toEqual([0, lines])
})

it("after a stop in the report of a microtask's error, the next microtask may throw too", () => {
  const main = fileURLToPath(new URL("callbacksMain.ts", import.meta.url))
  const args = [...argumentsFor(main), "isStoppedInReport", "throwsInMicrotask"]
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" })
  expect([status, stdout.trim().split("\n")]).toEqual([0, ["None", "blamed: Error: in a microtask", "Some", "goes on"]])
})
