import { Effect } from "effect"
import { describe, expect, it } from "vitest"
import { NodeId } from "../../../src/model/NodeId.ts"
import { type ConsensusService, Paxos, type Protocol, Raft, type RegisterService } from "../../../src/protocols/mod.ts"
import { UnknownOutcome } from "../../../src/protocols/Register.ts"
import type { Options } from "../../../src/protocols/Roles.ts"
import { makeDisk, Storage } from "../../../src/storage/mod.ts"
import { Conformance, inMemory, LogConformance, overWebSockets } from "../../../src/testing/conformance/mod.ts"
import { casPaxos, fastPaxos } from "../../../src/variants/mod.ts"
import { abd } from "../../protocols/abd.ts"

for (const protocol of [Paxos.paxos, fastPaxos, casPaxos, abd]) {
  describe(protocol.name, () => {
    for (const { name, run } of Conformance.tests(protocol, [inMemory()])) it(name, run)
    // The network is the same for all, so one test shows that the messages get through it.
    for (const { name, run } of Conformance.tests(protocol, [overWebSockets]).slice(0, 1)) it(name, run)
  })
}

const topicsOf = (tests: ReadonlyArray<Conformance.Test>) => tests.map(({ name }) => name.split(":")[0])

it("a log gets the tests of logs", () => {
  expect(topicsOf(Conformance.tests(Raft.raft))).toEqual(topicsOf(LogConformance.tests(Raft.raft)))
})

it("a protocol gets only the tests of what it claims", () => {
  const topics = (protocol: Protocol) => topicsOf(Conformance.tests(protocol, [inMemory()]))
  expect(topics({ ...fastPaxos, nodesThatMayFail: () => 0 }))
    .toEqual(["agreement", "values", "learning", "retries", "restarts"])
  expect(topics({ ...casPaxos, bears: ["crash"] })).toEqual(["reads", "swaps", "conflicts", "lost node", "restarts"])
})

const consensus = (change: (own: ConsensusService) => Partial<ConsensusService>): Protocol => ({
  ...fastPaxos,
  make: (options: Options) => Effect.map(fastPaxos.make(options), (own) => ({ ...own, ...change(own) })),
})

const register = (change: (own: RegisterService) => Partial<RegisterService>): Protocol => ({
  ...casPaxos,
  make: (options: Options) => Effect.map(casPaxos.make(options), (own) => ({ ...own, ...change(own) })),
})

const unknown = (key: string) => Effect.fail(new UnknownOutcome({ key }))
const giveUp: RegisterService = { read: unknown, write: unknown, compareAndSwap: unknown }

it("a node refuses a swap if its protocol claims none", async () => {
  const id = NodeId.make("a")
  const swap = Effect.flatMap(abd.make({ id, members: [id] }), (node) => node.compareAndSwap("x", null, 1))
  const test = Effect.provideService(Effect.asVoid(swap), Storage, makeDisk().storage)
  await expect(Effect.runPromise(inMemory().run(test))).rejects.toThrow("abd has no compare-and-swap")
})

const unsynced = Effect.updateService(Storage, (disk) => ({ ...disk, sync: Effect.void }))

const finds = (fault: string, topic: string, protocol: Protocol, message: RegExp) =>
  it(fault, async () => {
    const found = Conformance.tests(protocol, [inMemory()]).find(({ name }) => name.startsWith(topic))
    await expect(found?.run()).rejects.toThrow(message)
  })

describe("The suite fails a protocol", () => {
  finds(
    "whose nodes decide their own values",
    "agreement",
    consensus(() => ({ propose: (_, value) => Effect.succeed(value) })),
    /the nodes decided a, b, c/,
  )
  finds(
    "that decides without a proposal",
    "learning",
    consensus(({ propose }) => ({ decided: (instance) => propose(instance, null) })),
    /before anybody proposed/,
  )
  finds(
    "that forgets its decisions",
    "restarts",
    { ...fastPaxos, make: (options: Options) => unsynced(fastPaxos.make(options)) },
    /decided "late"/,
  )
  finds(
    "that swaps by a read and a write",
    "conflicts",
    register(({ read, write }) => ({
      compareAndSwap: (key, expected, value) =>
        Effect.flatMap(
          read(key),
          (found) => found === expected ? Effect.as(write(key, value), true) : Effect.succeed(false),
        ),
    })),
    /not linearizable/,
  )
  finds(
    "that claims swaps and has none",
    "swaps",
    { ...casPaxos, make: () => Effect.succeed(giveUp) },
    /claim swaps: false/,
  )
  finds(
    "that forgets its registers",
    "restarts",
    { ...casPaxos, make: (options: Options) => unsynced(casPaxos.make(options)) },
    /not linearizable/,
  )
})
