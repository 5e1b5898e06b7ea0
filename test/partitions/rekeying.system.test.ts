/** What binds a partition key after a split, and what does not. */
import { expect, it } from "@effect/vitest"
import { Array as Arr, Effect, Schema, Struct } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished, vi } from "vitest"
import { Actor, ReadOnly, ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { type Header, noKeys, Row, Rows } from "../../src/model/table/Rows.ts"
import { rememberedMs } from "../../src/replicated/machine/limits.ts"
import { placementOf } from "../../src/replicated/machine/service/Placement.ts"
import { IdempotencyCache } from "../../src/replicated/machine/sessions/IdempotencyCache.ts"
import { Account, accounts, at, first, fourth, inCluster, keysIn } from "./fixture.ts"

const key = Schema.Struct({ team: Schema.String, name: Schema.String })
type Key = typeof key.Type

const rpcs = RpcGroup.make(
  Rpc.make("Join", { success: Schema.Int }),
  Rpc.make("JoinOnce", { payload: { id: Schema.String }, success: Schema.Int, primaryKey: ({ id }) => id }),
  Rpc.make("Tell", { payload: { to: key, procedure: Schema.Literals(["Join", "Close"]) } }),
  Rpc.make("Close"),
  Rpc.make("Count", { success: Schema.Int }).annotate(ReadOnly, true),
)
const Usher = Actor.make("Usher", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Send", { payload: key }), Rpc.make("Arm"), Rpc.make("Ring")),
})

const versionBy = (partitionKey: "team" | "name", { dies = false } = {}) => {
  const Room = Actor.make("Room", { key, partitionKey, rpcs })
  const services = [
    accounts(),
    Actor.implement(Room, {
      state: Schema.Int,
      initial: 0,
      handlers: {
        Join: (_, room) => dies ? Effect.die("a bug") : room.update((n) => n + 1),
        JoinOnce: (_, room) => room.update((n) => n + 1),
        Tell: ({ procedure, to }) => procedure === "Join" ? Room.send(to).Join() : Room.send(to).Close(),
        Close: (_, room) => room.delete,
        Count: (_, room) => room.state,
      },
    }),
    Actor.implement(Usher, {
      uses: [Room],
      handlers: {
        Send: (key) => Room.send(key).Join(),
        *Arm(_, usher) {
          for (let number = 0; number < 100; number++) yield* usher.timer(`t${number}`, { after: "30 days" }).Ring()
        },
        Ring: () => Effect.void,
      },
    }),
  ]
  const deployTo = (number: number) => at(number, TestCluster.use(({ deploy }) => deploy(services)))
  return {
    services,
    room: (key: Key) => Effect.map(Room.client, (room) => room(key)),
    deploy: (...numbers: Array<number>) => Effect.andThen(Effect.forEach(numbers, deployTo), settle),
  }
}

const settle = Effect.sleep("10 seconds")
const [byTeam, byName] = [versionBy("team"), versionBy("name")]
const options = { services: byTeam.services, partitions: 2 }

/** Another key moves the first from partition 0 to partition 1, and the second the other way. */
const [rising, falling] = [{ team: first, name: fourth }, { team: fourth, name: first }]

const usher = (name: string) => Effect.map(Usher.client, (client) => client(name))

const warningsAt = (number: number) =>
  Effect.map(
    at(number, ReplicatedClient.use(({ status }) => status)),
    (nodes) => Arr.getSuccesses(nodes.map(({ status }) => status)).flatMap(({ warnings }) => warnings).join("\n"),
  )

inCluster("delivered messages do not bind the key, and their channels go on under another", function* () {
  const [low, high] = [{ team: first, name: first }, { team: fourth, name: fourth }]
  yield* (yield* byTeam.room(low)).Tell({ to: high, procedure: "Close" })
  yield* Effect.andThen(settle, byName.deploy(0, 1))
  yield* (yield* byName.room(low)).Tell({ to: high, procedure: "Join" })
  yield* (yield* byName.room(falling)).Tell({ to: rising, procedure: "Join" })
  yield* settle
  expect([yield* (yield* byName.room(high)).Count(), yield* (yield* byName.room(rising)).Count()]).toEqual([1, 1])
}, options)

inCluster("the timers of a type that may send to it do not bind the key, however many they are", function* () {
  for (const name of keysIn(0, 128, 101)) yield* (yield* usher(name)).Arm()
  yield* byName.deploy(0, 1)
  expect(yield* (yield* byName.room(rising)).Join()).toBe(1)
}, options)

inCluster("a remembered answer binds the key for its hour, so its call takes effect once", function* () {
  const { keep } = IdempotencyCache.prototype
  // An hour would take long to simulate, so two minutes of it are left.
  const aged = vi.spyOn(IdempotencyCache.prototype, "keep")
    .mockImplementation(function (this: IdempotencyCache, key, exit, length, nowMs) {
      keep.call(this, key, exit, length, nowMs - rememberedMs + 120_000)
    })
  onTestFinished(() => aged.mockRestore())
  const earlier = yield* byTeam.room(rising)
  const later = yield* at(1, byName.room(rising))
  yield* Effect.andThen(earlier.JoinOnce({ id: "a" }), earlier.Close())
  yield* byName.deploy(0, 1)
  expect((yield* Effect.flip(later.JoinOnce({ id: "a" })))._tag).toBe("Unavailable")
  expect(yield* warningsAt(0)).toMatch(/idempotency key.*an hour after/)
  yield* byTeam.deploy(0, 1)
  expect([yield* earlier.JoinOnce({ id: "a" }), yield* earlier.Count()]).toEqual([1, 0])
  yield* Effect.andThen(byName.deploy(0, 1), Effect.sleep("2 minutes"))
  expect(yield* later.Join()).toBe(1)
}, options)

inCluster("the remembered answers of another type do not bind the key, even after a split", function* () {
  yield* (yield* Account.client)(first).AddOnce({ id: "a" })
  yield* TestCluster.split
  yield* byName.deploy(0, 1)
  expect(yield* (yield* byName.room(rising)).Join()).toBe(1)
}, { services: byTeam.services })

inCluster("an answer that an earlier release has remembered binds every key", function* () {
  const { keep } = IdempotencyCache.prototype
  const unnamed = vi.spyOn(IdempotencyCache.prototype, "keep")
    .mockImplementation(function (this: IdempotencyCache, key, ...rest) {
      keep.call(this, Struct.omit(key, ["service"]), ...rest)
    })
  onTestFinished(() => unnamed.mockRestore())
  yield* (yield* Account.client)(first).AddOnce({ id: "a" })
  yield* byName.deploy(0, 1)
  expect(yield* warningsAt(0)).toContain("an earlier release of Synod has remembered")
}, options)

inCluster("a node names the table whose rows bind the key", function* () {
  yield* (yield* byTeam.room(rising)).Join()
  yield* byName.deploy(0, 1)
  expect(yield* warningsAt(0)).toContain("the rows of Room.actors")
}, options)

inCluster("a node names the sender whose message binds the key", function* () {
  yield* versionBy("team", { dies: true }).deploy(0, 1)
  yield* (yield* usher(first)).Send(falling)
  yield* Effect.andThen(settle, byName.deploy(0, 1))
  expect(yield* warningsAt(1)).toContain('the messages from "Usher" that have come from other partitions')
}, options)

it("an outbox binds the key while the index of such messages is being built", () => {
  const routedWith = (built: Header["built"]) => {
    const timer = new Row({ service: "Usher" }, noKeys, 0, 0)
    const outbox = Rows.of({ kind: "Table", built, migrations: [] }, ["timer"], [timer])
    return byTeam.services.flatMap((service) => placementOf(service)?.routedTo("Room", { system: { outbox } }) ?? [])
  }
  expect(routedWith({})).toContain('the messages from "Usher", until their index is built')
  expect(routedWith({ received: 1 })).toEqual([])
})

inCluster("a message that was routed by the earlier key does not slip past a change", function* () {
  yield* byName.deploy(1)
  yield* (yield* usher(first)).Send(falling)
  yield* Effect.andThen(settle, byName.deploy(0))
  expect(yield* warningsAt(0)).toContain('the messages from "Usher" that wait for other partitions')
  yield* Effect.andThen(byTeam.deploy(0, 1), Effect.sleep("2 minutes"))
  expect(yield* (yield* byTeam.room(falling)).Count()).toBe(1)
}, options)
