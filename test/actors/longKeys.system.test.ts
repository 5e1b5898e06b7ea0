/** Workers and operators name an entry by its key, so a key that fits into no call must not get in their way. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Layer, Option, References, Stream } from "effect"
import { type Actor, type Table, WebSocketClient } from "@synod/synod"
import { freePorts } from "../cli/program.ts"
import { deployed } from "../serve/fixture.ts"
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

/** The first letters of the inboxes' keys, from pages of one actor each. */
const initialsOf = (range: Actor.ListOptions) => {
  const pageAfter = (after: Table.Cursor | undefined) =>
    Effect.map(Inbox.list({ ...range, after, limit: 1 }), ({ next, rows }) => [rows, next] as const)
  const keys = Stream.take(Stream.paginate(undefined, pageAfter), 9)
  return Effect.map(Stream.runCollect(keys), (keys) => keys.map((key) => key[0]).join(""))
}

/** The client of a real node. Only sockets limit the size of a call, so a test cluster would not do. */
const overSocket = Layer.unwrap(Effect.gen(function* () {
  const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
  const port = freePorts()
  const members = `a=127.0.0.1:${port + 1}:${port}`
  const settings = { node: "a", members, secret: "the secret of a single node", directory, disk: "new" }
  yield* Layer.build(deployed(settings, { services: [room(), inbox()] }))
  return WebSocketClient.layer({ urls: [`ws://127.0.0.1:${port}`] })
})).pipe(Layer.provide([NodeFileSystem.layer, Layer.succeed(References.MinimumLogLevel, "None")]))

it.live("a list of actors goes on after a key that fits into a call only once", () =>
  Effect.gen(function* () {
    for (const key of ["a", "b".repeat(600_000), "c", "d"]) yield* (yield* Inbox.client)(key).Put({ text: "" })
    expect(yield* initialsOf({})).toBe("abcd")
    expect(yield* initialsOf({ reverse: true })).toBe("dcba")
    expect(yield* initialsOf({ gt: "a", lt: "d" })).toBe("bc")
    const after = Option.getOrThrow((yield* Inbox.list({ limit: 2 })).next)
    expect((yield* Inbox.list({ after, gt: "c" })).rows).toEqual(["d"])
    expect((yield* Inbox.list({ after, lt: "a", reverse: true })).rows).toEqual([])
  }).pipe(Effect.provide(overSocket)))

it.live("a list of actors fails with the limit of a call after a key that fits into none", () =>
  Effect.gen(function* () {
    for (const to of ["a".repeat(1_100_000), "b"]) yield* run(() => Inbox.send(to).Put({ text: "" }))
    yield* Effect.repeat(Inbox.list(), { until: ({ rows }) => rows.length === 2 })
    expect(String(yield* Effect.flip(Effect.sandbox(initialsOf({}))))).toContain('node "a" takes 1048576')
    expect(yield* initialsOf({ gte: "b" })).toBe("b")
  }).pipe(Effect.provide(overSocket)))
