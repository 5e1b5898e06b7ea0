/** Messages whose receiver a deploy has taken out of their sender's `uses`. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { TestCluster } from "@synod/synod/testing"
import { entries, Inbox, inbox, inCluster, room, run, textsOf } from "./fixture.ts"

inCluster("such a message names the type that lacks its receiver, and arrives once that is mended", function* () {
  const { deploy } = yield* TestCluster
  yield* run(() => Inbox.send("ann", { after: "1 minute" }).Put({ text: "late" }))
  yield* deploy([room([], { uses: [] }), inbox()])
  const [stuck] = yield* Effect.delay(entries, "1 minute")
  expect(stuck?.fault?.error).toBe(
    '"Inbox" is no longer in the option "uses" of "Room"; add it there again, or discard the message',
  )
  yield* deploy([room(), inbox()])
  expect(yield* Effect.delay(textsOf("ann"), "70 seconds")).toEqual(["late"])
})
