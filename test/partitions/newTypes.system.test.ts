/** A type that is new after a split gets one partition key in all partitions, whichever versions bring it there. */
import { expect } from "@effect/vitest"
import { Effect, Exit, Fiber, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { onTestFinished, vi } from "vitest"
import { Actor, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Partitions } from "../../src/partitions/contract.ts"
import { LocalPartition } from "../../src/partitions/node/LocalPartition.ts"
import { clientOf } from "../../src/partitions/operator/splits.ts"
import { ReplicatedClient } from "../../src/replicated/client/ReplicatedClient.ts"
import { MachineState } from "../../src/replicated/machine/MachineState.ts"
import { Account, accounts, at, crashAll, first, fourth, inCluster, restartAll, second, third } from "./fixture.ts"

const key = Schema.Struct({ team: Schema.String, name: Schema.String })
const Join = Rpc.make("Join", { success: Schema.Int })
const Usher = Actor.make("Usher", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Show", { success: Schema.Int })),
})
const idleUshers = Actor.implement(Usher, { handlers: { Show: () => Effect.succeed(0) } })

const earlier = [accounts(), idleUshers]
const [two, four] = [{ partitions: 2, services: earlier }, { partitions: 4, services: earlier }]

/** A version that adds rooms. Its ushers call them directly. */
const versionBy = (partitionKey: "team" | "name") => {
  const Room = Actor.make("Room", { key, partitionKey, rpcs: RpcGroup.make(Join) })
  const services = [
    accounts(),
    Actor.implement(Room, {
      state: Schema.Int,
      initial: 0,
      handlers: { Join: (_, room) => room.update((n) => n + 1) },
    }),
    Actor.implement(Usher, {
      uses: [Room],
      handlers: { Show: (_, self) => Room.local({ team: first, name: first, [partitionKey]: self.key }).Join() },
    }),
  ]
  return {
    join: (partition: number, team: string, name = team) =>
      at(partition, Effect.flatMap(Room.client, (room) => room({ team, name }).Join())),
    deployTo: (number: number) => at(number, TestCluster.use(({ deploy }) => deploy(services))),
  }
}

const [byTeam, byName] = [versionBy("team"), versionBy("name")]
const show = (usher: string) => Effect.flatMap(Usher.client, (client) => client(usher).Show())
const settle = Effect.sleep("5 seconds")

const serviceOf = (number: number) =>
  Effect.provideServiceEffect(Partitions.client, ReplicatedClient, Effect.orDie(clientOf(number)))

const noteAt = Effect.fnUntraced(function* (number: number) {
  const samples = yield* (yield* serviceOf(number)).Samples()
  return samples.find(({ service }) => service === "Room")
})

for (const [canary, next] of [[0, 1], [1, 0]] as const) {
  inCluster(`after a canary in partition ${canary}, partition ${next} takes no other key`, function* () {
    const [team, name] = canary === 0 ? [first, fourth] : [fourth, first]
    yield* Effect.andThen(byTeam.deployTo(canary), settle)
    expect(yield* byTeam.join(canary, team, name)).toBe(1)
    yield* Effect.andThen(byName.deployTo(next), settle)
    expect((yield* Effect.flip(byName.join(next, team, name))).message).toContain("go back to the earlier partitionKey")
    yield* Effect.andThen(byTeam.deployTo(next), settle)
    expect([yield* byTeam.join(canary, team, name), yield* byTeam.join(next, name)]).toEqual([2, 1])
  }, two)
}

inCluster("of two keys that arrive at the same moment, at most one serves", function* () {
  yield* Effect.all([byTeam.deployTo(1), byName.deployTo(3)], { concurrency: 2 })
  const joins = [byTeam.join(1, second, fourth), byName.join(3, second, fourth)]
  const exits = yield* Effect.forEach(joins, Effect.exit, { concurrency: 2 })
  expect(exits.filter(Exit.isSuccess).length).toBeLessThan(2)
  const winner = Exit.isSuccess(exits[1]!) ? byName : byTeam
  yield* Effect.andThen(Effect.forEach([0, 1, 2, 3], winner.deployTo), settle)
  expect(yield* Effect.forEach([first, second, third, fourth], (team, number) => winner.join(number, team))).toEqual([
    1,
    1,
    1,
    1,
  ])
}, four)

inCluster("a partition that is down holds up no new type, and its key still counts", function* () {
  yield* Effect.andThen(at(2, crashAll), byTeam.deployTo(1))
  expect(yield* byTeam.join(1, second, fourth)).toBe(1)
  yield* Effect.andThen(at(1, crashAll), byName.deployTo(3))
  expect((yield* Effect.flip(byName.join(3, second, fourth))).message).toContain("go back to the earlier partitionKey")
  yield* Effect.andThen(byTeam.deployTo(3), byTeam.deployTo(0))
  expect([yield* byTeam.join(3, fourth), yield* byTeam.join(0, first)]).toEqual([1, 1])
}, four)

inCluster("while partition 0 is down, only a new type waits, and so do direct calls to it", function* () {
  const account = (yield* Account.client)(fourth)
  yield* account.Add({ amount: 1 })
  yield* Effect.andThen(crashAll, byTeam.deployTo(1))
  yield* settle
  expect(yield* account.Add({ amount: 1 })).toBe(2)
  expect((yield* Effect.flip(byTeam.join(1, fourth))).message).toContain("partition 0")
  const shown = yield* Effect.forkChild(show(fourth))
  expect(yield* Effect.timeoutOption(Fiber.await(shown), "1 second")).toEqual(Option.none())
  yield* restartAll
  expect([yield* Fiber.join(shown), yield* byTeam.join(1, fourth, first)]).toEqual([1, 2])
}, two)

inCluster("a direct call stores nothing under a key that its partition has not noted yet", function* () {
  yield* Effect.andThen(byTeam.deployTo(0), settle)
  const unnoted = vi.spyOn(LocalPartition.prototype, "sample").mockReturnValue([])
  onTestFinished(() => unnoted.mockRestore())
  yield* Effect.andThen(byName.deployTo(1), settle)
  expect((yield* Effect.flip(show(fourth))).message).toContain("registering a new type")
}, two)

inCluster("a key that an earlier release has noted in only one partition counts", function* () {
  const fingerprint = 'fields "team"'
  const sample = { service: "Room", keys: [], source: '"team"', fingerprint }
  yield* (yield* serviceOf(1)).Register({ samples: [sample] })
  yield* Effect.andThen(byName.deployTo(0), settle)
  expect((yield* Effect.flip(byName.join(0, first))).message).toContain("go back to the earlier partitionKey")
}, two)

inCluster("a partition 0 of an earlier release, which cannot tell its keys, holds up no new type", function* () {
  const { find } = MachineState.prototype
  const spy = vi.spyOn(MachineState.prototype, "find").mockImplementation(function (this: MachineState, ...names) {
    return names[1] === "Samples" ? `service "${names[0]}" has no procedure "Samples"` : find.apply(this, names)
  })
  onTestFinished(() => spy.mockRestore())
  yield* byTeam.deployTo(1)
  expect(yield* byTeam.join(1, fourth)).toBe(1)
  expect(spy).toHaveBeenCalledWith(Partitions.name, "Samples")
}, two)

/** Begins a split of partition 0, and holds it up with an open transaction. Returns an effect that waits for its end. */
const slowSplit = Effect.gen(function* () {
  const add = (yield* Account.client)(second).Add({ amount: 1 })
  const open = Transaction.run(Effect.andThen(add, Effect.sleep("25 seconds")), { timeout: "1 minute" })
  yield* Effect.forkChild(open)
  const split = yield* Effect.forkChild(Effect.delay(TestCluster.split, "1 second"))
  yield* settle
  return Fiber.join(split)
})

inCluster("a key that is noted during a split reaches the new partition", function* () {
  const end = yield* slowSplit
  const sample = { service: "Room", keys: [], source: '"team"', fingerprint: 'fields "team"' }
  yield* (yield* serviceOf(0)).Register({ samples: [sample] })
  yield* end
  expect(yield* noteAt(2)).toEqual(sample)
}, two)

inCluster("another key does not serve while a split may have passed on the earlier one", function* () {
  yield* Effect.andThen(Effect.forEach([0, 1], byTeam.deployTo), settle)
  const target = { id: "absent", name: "absent", number: 2, from: 192, version: 0, members: [] }
  const { Report, Split, Undo } = yield* serviceOf(1)
  const source = (yield* Report()).directory[1]!
  yield* Split({ source, target: { ...target, members: [{ ...source.members[0]!, address: "absent:1:2" }] } })
  yield* Effect.andThen(Effect.forEach([0, 1], byName.deployTo), settle)
  expect((yield* Effect.flip(byName.join(0, first))).message).toContain("split")
  yield* Undo({ target: target.id, problem: "given up" })
  expect(yield* byName.join(0, first)).toBe(1)
}, two)
