import { expect, it } from "vitest"
import { afterMicrotasks, isolated } from "../../../src/internal/time/microtasks.ts"

it("afterMicrotasks calls back in order, each time after the microtasks that are waiting", async () => {
  const seen: Array<string> = []
  const { promise, resolve } = Promise.withResolvers<void>()
  afterMicrotasks(() => {
    seen.push("first")
    afterMicrotasks(resolve)
    queueMicrotask(() => seen.push("left by the first"))
  })
  afterMicrotasks(() => seen.push("second"))
  queueMicrotask(() => queueMicrotask(() => seen.push("nested")))
  await promise
  expect(seen).toEqual(["nested", "first", "left by the first", "second"])
})

it("afterMicrotasks does not call back within an isolated task", async () => {
  const seen: Array<string> = []
  await new Promise((resolve) =>
    setTimeout(() => {
      afterMicrotasks(() => resolve(seen.push("callback")))
      isolated(() => seen.push("task"))
    })
  )
  expect(seen).toEqual(["task", "callback"])
})
