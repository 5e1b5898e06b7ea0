/** The window by which a client limits its requests, and tells replicas which answers they may forget. */
import { expect, it } from "@effect/vitest"
import { Schema } from "effect"
import { SlidingWindow } from "../../../src/replicated/client/PendingRequest.ts"

/** `null` begins a request. A number ends one of those begun so far, perhaps not for the first time. */
const Steps = Schema.Array(Schema.NullOr(Schema.Natural))

it.prop("it knows the oldest open request and how many are open, in whichever order they end", [Steps], ([steps]) => {
  const window = new SlidingWindow()
  const open = new Set([window.begin()])
  let begun = 1
  for (const step of steps) {
    if (step === null) {
      expect(window.begin()).toBe(begun)
      open.add(begun++)
    } else {
      window.end(step % begun)
      open.delete(step % begun)
    }
    expect([window.oldest, window.size]).toEqual([Math.min(begun, ...open), open.size])
  }
}, { arbitrary: { seed: 1 } })
