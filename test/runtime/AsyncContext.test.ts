/** A program may give up its asynchronous context. */
import { AsyncLocalStorage } from "node:async_hooks"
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

describe("leaveAsyncContext", () => {
  it("a resumed fiber stays in the context that resumes it, so no resource is kept for it", async () => {
    expect(await afterSuspension()).toBe("begun here")
    leaveAsyncContext()
    expect(await afterSuspension()).toBeUndefined()
  })
})
