/** The steps of purges, lists and deletions end by size too, so large rows hold up nobody. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job, ReplicatedService } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { mencius } from "@synod/synod/variants"
import * as Admin from "../../src/actors/admin.ts"
import { Bounded } from "../../src/replicated/machine/service/annotations.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import * as All from "../../src/services/stores/queue/all.ts"
import { admin, defectOf, hall, Inbox, inbox, inCluster, room, run } from "./fixture.ts"
import { untaken } from "./jobs/fixture.ts"

const large = "x".repeat(800_000)
const actor = JSON.stringify(hall)
const fiveTimes = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.replicateEffect(effect, 5, { discard: true })

const sendLarge = fiveTimes(run(() => Inbox.send("ann", { after: "1 hour" }).Put({ text: large })))
const purge = Effect.flatMap(admin, ({ _purge }) => _purge({ actor }))

inCluster("a purge deletes large messages a few at a time", function* () {
  yield* sendLarge
  expect([yield* purge, yield* purge]).toEqual([{ purged: 3, hasMore: true }, { purged: 2, hasMore: false }])
})

inCluster("where old calls run again, a purge still goes by their number", function* () {
  yield* sendLarge
  expect(yield* purge).toEqual({ purged: 5, hasMore: false })
}, { protocols: [mencius], protocol: "mencius" })

const Echo = Actor.make("Echo", { rpcs: RpcGroup.make(Rpc.make("Say", { payload: { text: Schema.String } })) })
const echo = Actor.implement(Echo, {
  handlers: { Say: (said) => Effect.replicateEffect(Echo.send().Say(said), 4, { discard: true }) },
})

inCluster("a purge outruns an actor that keeps sending large messages to itself", function* () {
  yield* (yield* Echo.client)().Say({ text: large })
  const { _backlog, _purge } = yield* Admin.contractOf("Echo").client
  const step = Effect.delay(_purge({ actor: "null" }), 5)
  const last = yield* Effect.repeat(step, { while: ({ hasMore }) => hasMore, times: 100 })
  expect([last.hasMore, yield* _backlog({ actor: "null" })]).toEqual([false, 0])
}, { services: [echo] })

const Print = untaken(Job.make("Print", { payload: Schema.String, run: () => Effect.void }))

inCluster("the commands of queues list and purge large jobs a few at a time", function* () {
  yield* Effect.andThen(fiveTimes(run(() => Print.enqueue(large))), Effect.sleep(100))
  const first = yield* All.list({})
  const second = yield* All.list({ ...first.next && { after: first.next } })
  expect([first.jobs.length, second.jobs.length, second.next]).toEqual([3, 2, null])
  const purge = All.purge({ queue: "job/Print", state: "ready" })
  expect([yield* purge, yield* purge]).toMatchObject([{ purged: 3, hasMore: true }, { purged: 2, hasMore: false }])
}, { services: [room([Print]), inbox()] })

/** How long its handler takes. A slow one stands for a busy machine. */
const machine = { ms: 0 }
const Janitor = ReplicatedService.make("Janitor", {
  rpcs: RpcGroup.make(Rpc.make("Tidy", { success: Schema.String }).annotate(Bounded, true)),
  state: Schema.Null,
  initial: null,
  handlers: { Tidy: () => Effect.sync(() => (busyFor(machine.ms), [null, "done"] as const)) },
})

inCluster("a bounded call that was stopped says to try again, and then has its whole time limit", function* () {
  const { Tidy } = yield* Janitor.client
  machine.ms = 6000
  expect(yield* defectOf(Tidy())).toMatch(/stopped after 5s; .* try again in a minute$/)
  machine.ms = 400
  expect(yield* Tidy()).toBe("done")
}, { services: [Janitor], timeLimits: true })

it("an operator's procedures for actors are bounded, unless they run the program's Schemas", () => {
  const { procedures } = compile(room())
  const bounded = procedures.entries().filter(([, { isBounded }]) => isBounded).map(([name]) => name)
  expect(bounded.toArray().sort()).toEqual([
    ...["_backlog", "_discard", "_messages", "_purge"],
    ...["_queueCount", "_queueList", "_queuePurge", "_queueRetry", "_queueShow"],
  ])
})
