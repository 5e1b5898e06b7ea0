/** Unless Synod steps in, a fiber on Deno keeps a resource for each of its suspensions. */
import { AsyncLocalStorage } from "node:async_hooks"
import { execFileSync } from "node:child_process"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { leaveAsyncContext } from "../../src/runtime/mod.ts"

const storage = new AsyncLocalStorage<string>()

/** The context that a fiber started with, as it sees it after a suspension that ended outside that context. */
const afterSuspension = (): Promise<string | undefined> => {
  let resume: () => void = () => {}
  const suspends = Effect.callback<void>((done) => {
    resume = () => done(Effect.void)
  })
  const found = storage.run(
    "begun here",
    () => Effect.runPromise(Effect.andThen(suspends, Effect.sync(() => storage.getStore()))),
  )
  resume()
  return found
}

it("a fiber that calls in a loop stays flat in memory, and keeps what AsyncLocalStorage holds", () => {
  const flags = ["run", "-A", "--node-modules-dir=manual", "--v8-flags=--expose-gc", "test/runtime/loopMain.ts"]
  const { bytesPerCall, held } = JSON.parse(execFileSync(Deno.execPath(), flags, { encoding: "utf8" }))
  expect(bytesPerCall).toBeLessThan(50)
  expect(held).toEqual(["one", "other"])
})

describe("leaveAsyncContext", () => {
  it("a resumed fiber stays in the context that resumes it, so no resource is kept for it", async () => {
    expect(await afterSuspension()).toBe("begun here")
    leaveAsyncContext()
    expect(await afterSuspension()).toBeUndefined()
  })
})
