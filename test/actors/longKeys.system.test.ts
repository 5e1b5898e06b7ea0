/** Workers and operators name an entry by its key, so a key that fits into no call must not get in their way. */
import { expect } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { Table } from "@synod/synod"
import { admin, Inbox, inbox, inCluster, Refused, room, run, textsOf } from "./fixture.ts"
import { probe, reporting } from "./jobs/fixture.ts"

const { enqueue, job } = probe(() => Effect.void)

inCluster("the jobs of an actor with a very long key run, and so do those of others", function* () {
  yield* enqueue(["a", "b"], { orderBy: 1 }, { team: "acme", name: "€".repeat(300_000) })
  yield* enqueue(["c"])
  yield* Effect.sleep("5 seconds")
  expect((yield* textsOf("ann")).toSorted()).toEqual(["a: done", "b: done", "c: done"])
}, { services: reporting(job) })

inCluster("a list goes on after an entry whose key fits into no call", function* () {
  for (const to of ["a".repeat(1_100_000), "b" + "\uffff".repeat(400_000), "c"]) {
    yield* run(() => Inbox.send(to).Put({ text: "" }))
  }
  yield* Effect.sleep("1 second")
  const { _messages } = yield* admin
  for (const onlyFaulty of [true, false]) {
    const pageAfter = Effect.fnUntraced(function* (after: Table.Cursor | null) {
      const { next, rows } = yield* _messages({ limit: 1, onlyFaulty, ...after && { after } })
      expect(JSON.stringify(next).length).toBeLessThan(10_000)
      return [rows, next] as const
    })
    const found = yield* Stream.runCollect(Stream.take(Stream.paginate(null, pageAfter), 9))
    expect(found.map(({ payload }) => JSON.parse(payload).key[0])).toEqual(["a", "b", "c"])
  }
}, { services: [room(), inbox(() => Effect.fail(new Refused()))] })
