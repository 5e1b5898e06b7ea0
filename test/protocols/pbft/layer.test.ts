/** PBFT behind `ReplicatedLog`: what it offers a service, and what it refuses. */
import { expect, it } from "@effect/vitest"
import { Effect, Logger, Option, type Scope, Stream } from "effect"
import { Keyring } from "../../../src/model/Keys.ts"
import { Address } from "../../../src/model/mod.ts"
import { majority } from "../../../src/model/Quorum.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { type Envelope, Network } from "../../../src/network/mod.ts"
import type { Options } from "../../../src/protocols/log/layer.ts"
import { settle } from "../../../src/protocols/log/settings.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { gated } from "../../../src/protocols/pbft/layer.ts"
import { pbft } from "../../../src/protocols/pbft/mod.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { makeDisk, Storage } from "../../../src/storage/mod.ts"
import { Simulation } from "../../../src/testing/simulation/mod.ts"
import { batchOf, id, prePrepare } from "./Replicas.ts"

const members = Array.from("abcd", id)

const simulated = (
  name: string,
  test: (logged: Array<string>) => Effect.fn.Return<void, unknown, Network | Scope.Scope>,
) =>
  it.effect(name, () => {
    const logged: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void logged.push(`${message}`))])
    return Simulation.run(Effect.provide(Effect.gen(() => test(logged)), [Network.layerMemory(), logger]), { seed: 1 })
  })

const node = (name: string, options: Partial<Options> = {}, disk = makeDisk()) =>
  Effect.provideService(pbft.make({ id: id(name), members, ...options }), Storage, disk.storage)

const four = (options: Partial<Options> = {}) =>
  Effect.all([node("a", options), node("b", options), node("c", options), node("d", options)])

const leaderAfter = (time: `${number} seconds`, log: ReplicatedLogService) =>
  Effect.map(Effect.andThen(Effect.sleep(time), log.leader), Option.getOrNull)

simulated("backups check commands, and replace a primary that proposes a bad one", function* (logged) {
  const checkCommand = (command: unknown) => command === "bad" ? Effect.fail("it is bad") : Effect.sleep(5)
  const [a, b] = yield* four({ checkCommand })
  expect(yield* a.propose("good")).toEqual({ slot: 0, index: 0 })
  expect(yield* Effect.flip(b.propose("good"))).toMatchObject({ _tag: "NoLeader" })
  expect(yield* b.readIndex).toBe(2)
  expect(yield* Effect.flip(a.propose("bad"))).toMatchObject({ _tag: "LeaderChanged" })
  expect(yield* leaderAfter("1 seconds", a)).toBe("b")
  expect(yield* b.propose("good")).toEqual({ slot: 2, index: 0 })
  expect(logged).toContain(
    "pbft at c: this node wants to replace the primary a: a command of it was refused: it is bad",
  )
})

simulated("a check that throws refuses, and one backup that refuses alone still decides", function* () {
  const passes = { checkCommand: () => Effect.void }
  const [a] = yield* Effect.all([node("a", passes), node("b", passes), node("c", passes)])
  const d = yield* node("d", { checkCommand: () => JSON.parse("{") })
  for (const command of ["x", "y"]) yield* a.propose(command)
  expect(yield* Stream.runCollect(Stream.take(d.decided(Slot.make(0)), 2))).toHaveLength(2)
  expect(yield* leaderAfter("2 seconds", d)).toBe("a")
})

simulated("the services of f + 1 nodes can replace the primary, and one alone cannot", function* () {
  const [a, , c, d] = yield* four()
  yield* c.byzantine?.suspect("it ignores a client") ?? Effect.void
  expect(yield* leaderAfter("2 seconds", a)).toBe("a")
  yield* d.byzantine?.suspect("it ignores a client") ?? Effect.void
  expect(yield* leaderAfter("1 seconds", a)).toBe("b")
})

for (const [orders, leader] of [[true, "a"], [false, "b"]] as const) {
  simulated(
    `an idle cluster ${orders ? "keeps its primary" : "replaces a primary that only sends heartbeats"}`,
    function* () {
      const network = yield* Network
      const send = (envelope: Envelope) => {
        if (orders || JSON.stringify(envelope.message).includes('"Status"')) network.send(envelope)
      }
      const pace = { heartbeat: 100, electionTimeout: [200, 300] } as const
      yield* Effect.provideService(node("a", { pace }), Network, { ...network, send })
      const [b] = yield* Effect.all([node("b", { pace }), node("c", { pace }), node("d", { pace })])
      expect(yield* leaderAfter("8 seconds", b)).toBe(leader)
    },
  )
}

/** Four nodes on a network that loses all messages from and to the nodes in `cutOff`. */
const fourWith = Effect.fnUntraced(function* (cutOff: Set<string>) {
  const network = yield* Network
  const send = (envelope: Envelope) => {
    if (!cutOff.has(envelope.from.node) && !cutOff.has(envelope.to.node)) network.send(envelope)
  }
  return yield* Effect.provideService(four(), Network, { ...network, send })
})

for (const [order, leader] of [["bcad", "a"], ["bcd", "b"]] as const) {
  simulated(`if the links of ${order} open late and one by one, ${leader} leads`, function* () {
    const cutOff = new Set("abcd")
    const [, b] = yield* fourWith(cutOff)
    for (const name of order) {
      yield* Effect.sleep("2 seconds")
      cutOff.delete(name)
    }
    expect(yield* leaderAfter("2 seconds", b)).toBe(leader)
  })
}

simulated("an outage of one backup after the other does not replace the primary", function* () {
  const cutOff = new Set<string>()
  const [a] = yield* fourWith(cutOff)
  for (const name of "bc") {
    yield* Effect.sleep("4 seconds")
    cutOff.add(name)
    yield* Effect.sleep("1200 millis")
    cutOff.delete(name)
  }
  expect(yield* leaderAfter("1 seconds", a)).toBe("a")
})

simulated("all nodes want snapshots at the same slots, and fewer for a greater length", function* () {
  const logs = yield* four()
  for (let slot = 0; slot < 16; slot++) yield* logs[0].propose("x".repeat(3000))
  yield* Effect.sleep(10)
  const ends = Array.from({ length: 16 }, (_, slot) => Slot.make(slot + 1))
  for (const { byzantine } of logs) {
    const due = (length: number) => ends.filter((end) => byzantine?.isSnapshotDue(end, length))
    expect([due(10_000), due(30_000)]).toEqual([[4, 8, 12, 16], [8, 16]])
  }
})

simulated("only the node whose snapshot differs from a quorum's says so, with the cure", function* (logged) {
  const logs = yield* four()
  yield* logs[0].propose("x")
  yield* Effect.sleep(10)
  yield* Effect.forEach(logs, (log, index) => log.compact({ end: Slot.make(1), parts: [index === 3 ? "odd" : "same"] }))
  yield* Effect.sleep("1 second")
  expect(logs.map(({ byzantine }) => byzantine?.dissent()?.quorum.join())).toEqual([...Array(3), "a,b,c"])
  expect(logged).toEqual([expect.stringMatching(/^pbft at d: its snapshot .* --disk replaced/)])
})

simulated("-0 is decided as 0, and a command that nests too deep is not proposed", function* () {
  const [a, b] = yield* four()
  yield* b.propose([-0])
  expect(Option.getOrNull(yield* Stream.runHead(a.decided(Slot.make(0))))?.command).toEqual([0])
  const deep = JSON.parse("[".repeat(201) + "]".repeat(201))
  expect(`${yield* Effect.catchDefect(b.propose(deep), Effect.succeed)}`).toContain("nests more than 200 levels")
})

simulated("a peer reaches only the replica, and cannot overflow its stack or its warnings", function* (logged) {
  const disk = makeDisk()
  yield* node("b", {}, disk)
  const network = yield* Network
  const send = (role: string, instance: string, message: unknown) =>
    network.send({ from: Address.make(id("a"), "Pbft"), to: Address.make(id("b"), role, instance), message })
  const deep = Array.from({ length: 50_000 }).reduce((inner) => [inner], 0)
  send("Pbft", "another", prePrepare("a", batchOf("x")))
  send("ReplicatedLog", "", { _tag: "ReadAt" })
  send("Pbft", "", { _tag: "Status", wish: deep })
  send("Pbft", "", { _tag: "Commit", vote: "x".repeat(100_000) })
  yield* Effect.sleep(10)
  expect(Array.from((yield* disk.storage.load).logs.keys())).toEqual([])
  expect(logged).toEqual([expect.stringMatching(/^dropped a message from Pbft@a to Pbft@b: [^]{0,1000}$/)])
})

for (const [kind, text, admitted] of [["short", "", 2048], ["full", "x".repeat(2 ** 20), 8]] as const) {
  simulated(`${admitted} ${kind} messages of one member wait for a replica, and leave room for others`, function* () {
    const open = yield* Network
    const settings = yield* settle(majority(4))
    const { network } = gated(pbft.makeReplica(settings), open, 2 ** 20)
    const senders: Array<string> = []
    yield* network.attach(id("b"), ({ from }) => void senders.push(from.node))
    for (const name of "a".repeat(admitted + 1) + "c") {
      open.send({ from: Address.make(id(name), "Pbft"), to: Address.make(id("b"), "Pbft"), message: text })
    }
    yield* Effect.sleep(10)
    expect(senders.join("")).toBe("a".repeat(admitted) + "c")
  })
}

simulated("a node without keys is refused", function* () {
  const refusal = yield* Effect.flip(Effect.provideService(node("a"), Keyring, () => undefined))
  expect(refusal.message).toBe(
    'node "a": role "Pbft" signs, but the node has no keys; provide a Keyring that holds them',
  )
})

it.effect.each<readonly [Partial<Options>, string]>([
  [{ members: members.slice(0, 3) }, "works with 4 or more members"],
  [{ quorums: { phase1: 4, phase2: 2 } }, "always takes 3"],
  [{ lease: { duration: 100, maxClockDrift: 0 } }, "has no leases"],
  [{ rejoin: true }, "cannot recover from a lost disk"],
  [{ founds: true }, "needs no founders"],
])(
  "options that would trust one node are refused: %o",
  ([options, problem]) =>
    Effect.map(Effect.flip(pbft.check({ id: id("a"), members, ...options })), ({ message }) => {
      expect(message).toContain(problem)
    }),
)

it.effect("a log that trusts its members refuses to check commands", () =>
  Effect.map(
    Effect.flip(multiPaxos.check({ id: id("a"), members: members.slice(0, 3), checkCommand: () => Effect.void })),
    ({ message }) => expect(message).toContain("checks no commands"),
  ))
