/** A transaction holds up only the messages for the actors that it has locked. */
import { expect } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { Transaction } from "@synod/synod"
import { hall, Inbox, inCluster, run, textsOf } from "./fixture.ts"

const lock = Effect.fnUntraced(function* (key: string, ms: number) {
  const put = (yield* Inbox.client)(key).Put({ text: "locked" })
  yield* Effect.forkChild(Transaction.run(Effect.andThen(put, Effect.sleep(ms)), { timeout: "30 seconds" }))
  yield* Effect.sleep(100)
})

const send = (name: string, to: string) => run(() => Inbox.send(to).Put({ text: name }), { ...hall, name })

inCluster("a message passes one for a locked actor that was due in the same millisecond", function* () {
  yield* lock("bad", 8000)
  yield* send("first", "nobody")
  yield* Effect.all([send("z", "bad"), send("y", "nobody"), send("a", "ann")], { concurrency: 3 })
  yield* send("b", "ann")
  expect(yield* Effect.delay(textsOf("ann"), 200)).toEqual(["a", "b"])
  expect(yield* Effect.delay(textsOf("bad"), 8000)).toEqual(["locked", "z"])
})

inCluster("a sender does not wait for the lock that its earlier message waits for", function* () {
  yield* lock("bad", 8000)
  yield* send("a", "bad")
  const [took] = yield* Effect.delay(Effect.timed(send("a", "bad")), 100)
  expect(Duration.toMillis(took)).toBeLessThan(100)
  expect(yield* Effect.delay(textsOf("bad"), 8000)).toEqual(["locked", "a", "a"])
})

inCluster("a message that has met a short transaction does not wait for another actor's long one", function* () {
  yield* Effect.all([lock("bad", 8000), send("a", "bad"), lock("ann", 500), send("b", "ann")])
  expect(yield* Effect.delay(textsOf("ann"), 1000)).toEqual(["locked", "b"])
})
