import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { currentBlame, withBlame } from "../../src/internal/strays/blame.ts"
import { catchStrays } from "../../src/internal/strays/catching.ts"
import { safely, within } from "../../src/internal/time/timeLimit.ts"

const blame = () => {}

it.effect("a handler that is stopped is not blamed for what its node does next", () =>
  Effect.map(catchStrays, () => {
    within(1, () =>
      withBlame(blame, () => {
        while (true);
      }))
    expect(currentBlame()).toBeUndefined()
  }))

it.effect("a handler is not blamed for the tasks that it gives to its node", () =>
  Effect.map(catchStrays, () => {
    const seen: Array<unknown> = []
    withBlame(blame, () => {
      safely(() => seen.push(currentBlame()))
      seen.push(currentBlame())
    })
    expect(seen).toEqual([undefined, blame])
  }))
