/** A migration whose rows are slow to convert takes its turns like other work. */
import { expect } from "@effect/vitest"
import { Duration, Effect, Fiber, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, Table } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { Inbox, inbox, inCluster } from "./fixture.ts"

const User = Actor.make("User", { key: Schema.Int, rpcs: RpcGroup.make(Rpc.make("Join")) })
const [Plain, Hashed] = [Schema.Struct({ password: Schema.Int }), Schema.Struct({ hash: Schema.Int })]

const before = Actor.implement(User, {
  state: Plain,
  initial: { password: 0 },
  handlers: { Join: (_, self) => self.set({ password: self.key }) },
})

const convertMs = 200
const longestElectionMs = 1000
const after = Actor.implement(User, {
  state: Hashed,
  initial: { hash: 0 },
  migrations: [Migration.rows("hash", {
    table: "state.actors",
    from: Plain,
    to: Hashed,
    convert: ({ password }) => (busyFor(convertMs), { hash: password }),
  })],
  handlers: { Join: (_, self) => self.set({ hash: self.key }) },
})

inCluster("as a slow migration begins, other types wait for a few rows at most", function* () {
  const [user, { deploy, leader, nodes }] = [yield* User.client, yield* TestCluster]
  yield* Effect.forEach(Array(30).keys(), (key) => user(key).Join())
  const first = yield* leader
  const [second, last] = nodes.filter((node) => node !== first)
  for (const node of [first, second!]) yield* Effect.andThen(deploy([after, inbox()], [node]), Effect.sleep(8000))
  const put = Effect.delay(Effect.timed((yield* Inbox.client)("ann").Put({ text: "" })), 100)
  const puts = yield* Effect.forkChild(Effect.replicateEffect(put, 30))
  yield* deploy([after, inbox()], [last!])
  const waits = (yield* Fiber.join(puts)).map(([took]) => Duration.toMillis(took))
  // The last old node leads, so an election comes first.
  expect(Math.max(...waits)).toBeLessThan(longestElectionMs + 2 * convertMs)
}, { services: [before, inbox()], timeLimits: true })

let runs = 0
const Users = Schema.Struct({
  actors: Table.schema(Schema.Struct({ actor: Schema.Int, ...Plain.fields }), { key: "actor" }),
})
const withSlowStep = Actor.implement(User, {
  state: Plain,
  initial: { password: 0 },
  migrations: [Migration.state("slow", { from: Users, to: Users, convert: (same) => (runs++, busyFor(2000), same) })],
  handlers: { Join: () => Effect.void },
})

inCluster("a node tries a slow migration of the state once, however often the lead changes", function* () {
  const { crash, deploy, leader, nodes, restart } = yield* TestCluster
  yield* (yield* User.client)(1).Join()
  const first = yield* leader
  for (const node of nodes.filter((node) => node !== first)) {
    yield* Effect.andThen(deploy([withSlowStep, inbox()], [node]), Effect.sleep(8000))
  }
  expect(runs).toBe(2)
  yield* Effect.all([crash(first), Effect.sleep(8000), restart(first), Effect.sleep(8000)])
  expect(runs).toBe(2)
}, { services: [before, inbox()], timeLimits: true })
