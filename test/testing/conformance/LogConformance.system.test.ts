import { Effect, Stream } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { describe, expect, it } from "vitest"
import { sequencer } from "../../../examples/fixed-sequencer.ts"
import { inMemory, LogConformance, type Subject } from "../../../src/testing/conformance/mod.ts"
import type { ReplicatedLogService } from "../../../src/protocols/mod.ts"
import { multiPaxos, variant } from "../../../src/protocols/multipaxos/mod.ts"
import { pbft } from "../../../src/protocols/pbft/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { Storage } from "../../../src/storage/mod.ts"

const subjects: ReadonlyArray<Subject & { readonly name: string }> = [
  multiPaxos,
  raft,
  viewstamped,
  pbft,
  sequencer,
]

for (const subject of subjects) {
  describe(subject.name, () => {
    // Over WebSockets the tests mostly wait for timeouts. But clusters that sign would starve each other on a busy machine.
    for (const { name, run } of LogConformance.tests(subject)) it(name, { concurrent: subject !== pbft }, run)
  })
}

describe("The suite follows the size and the quorums of a log", () => {
  const run = (subject: Subject, topic: string) =>
    Promise.all(
      LogConformance.tests(subject, [inMemory()]).filter(({ name }) => name.startsWith(topic)).map(({ run }) => run()),
    )
  const sized = (least: number) => variant({ name: "even", sizes: { least, most: 4 } })
  const flexible = variant({
    name: "flexible",
    nodesThatMayFail: () => 0,
    rules: () => ({ quorums: { phase1: 3, phase2: 1 } }),
  })
  const anyOne = variant({
    name: "any-one",
    nodesThatMayFail: () => 0,
    rules: () => ({ elects: (nodes, members) => nodes.length === members.length, chooses: ({ length }) => length > 0 }),
  })

  it.each<[string, Subject, string]>([
    ["exactly four members", sized(4), "snapshots"],
    ["up to four members", sized(3), "agreement"],
    ["a phase-2 quorum of one", flexible, "isolated leader"],
    ["sets of one that choose", anyOne, "isolated leader"],
  ])("with %s", async (_, subject, topic) => expect(await run(subject, topic)).not.toEqual([]))

  it("whose node needs no quorums at the least size that it claims", () =>
    Effect.runPromise(sized(4).check({ id: NodeId.make("a"), members: [..."abcd"].map((id) => NodeId.make(id)) })))

  it.each<[Subject, string]>([
    [multiPaxos, "acknowledged a command while it was cut off"],
    [flexible, "lacks an acknowledged command"],
  ])("and still fails a leader that only pretends to commit its second command: %#", (subject, message) => {
    const make: Subject["make"] = (member) =>
      Effect.map(subject.make(member), (log) => ({
        ...log,
        propose: (command) => command === 1 ? Effect.succeed({ slot: Slot.make(0), index: 1 }) : log.propose(command),
      }))
    return expect(run({ ...subject, make }, "isolated leader")).rejects.toThrow(message)
  })
})

describe("The suite leaves out", () => {
  const namesOf = (subject: Subject) =>
    LogConformance.tests(subject, [inMemory()]).map(({ name }) => name.split(":")[0])
  const missingFrom = (subject: Subject) => [...new Set(namesOf(raft)).difference(new Set(namesOf(subject)))]

  it.each(
    [
      [{ failOver: false }, ["lost leader", "deposed leader", "hand-over"]],
      [{ handOver: false }, ["hand-over"]],
      [{ disksThatMayBeLost: () => 0 }, ["lost disk"]],
      [{ reads: "none" }, ["reads"]],
      [{ nodesThatMayFail: () => 0 }, ["reads", "lost leader", "deposed leader", "catching up", "lost disk"]],
      [{ lacks: ["hand-over"] }, ["hand-over"]],
    ] as const,
  )(
    "what a log with %o does not claim",
    (claims, missing) => expect(missingFrom({ ...raft, ...claims })).toEqual(missing),
  )

  it("everything for a log of two members, and says why", async () => {
    const tests = LogConformance.tests({ ...raft, sizes: { least: 2, most: 2 } })
    await expect(Promise.all(tests.map(({ run }) => run()))).rejects.toThrow("works with exactly 2 members")
  })
})

const changed = (change: (log: ReplicatedLogService, id: string) => Partial<ReplicatedLogService>): Subject => ({
  make: (member) => Effect.map(raft.make(member), (log) => ({ ...log, ...change(log, member.id) })),
})

const finds = (fault: string, test: string, subject: Subject, message: RegExp) =>
  it(fault, async () => {
    const found = LogConformance.tests(subject, [inMemory()]).find(({ name }) => name.startsWith(test))
    await expect(found?.run()).rejects.toThrow(message)
  })

const syncingAtItsEnd = ({ make }: Subject): Subject => ({
  make: (member) => Effect.tap(make(member), Effect.addFinalizer(() => Storage.use(({ sync }) => Effect.orDie(sync)))),
})

const neverSyncing: Subject = {
  make: (member) => Effect.updateService(raft.make(member), Storage, (disk) => ({ ...disk, sync: Effect.void })),
}

it("The suite passes a correct log that also syncs when it stops", async () => {
  const found = LogConformance.tests(syncingAtItsEnd(raft), [inMemory()]).find(({ name }) =>
    name.startsWith("restarts")
  )
  await expect(found?.run()).resolves.toBeUndefined()
})

describe("The suite fails a log", () => {
  finds(
    "that claims a fail-over and has none",
    "lost leader",
    { ...sequencer, failOver: true },
    /waited a minute for b to report a new leader/,
  )
  finds(
    "that claims a hand-over and has none",
    "hand-over",
    { ...sequencer, failOver: true, handOver: true },
    /waited a minute for a to hand over/,
  )
  finds(
    "whose nodes disagree",
    "agreement",
    changed((log, id) => ({
      decidedSlots: (from) =>
        Stream.map(log.decidedSlots(from), (slot) => id === "e" ? { ...slot, commands: [] } : slot),
    })),
    /two nodes decided different logs/,
  )
  finds(
    "that reads without asking a quorum",
    "reads",
    changed((log) => ({ readIndex: Effect.map(log.status, ({ decided }) => decided) })),
    /gave the read index 0 after slot 2 was acknowledged/,
  )
  finds("that drops its snapshots", "snapshots", changed(() => ({ compact: () => Effect.void })), /lost its snapshot/)
  finds(
    "that feeds its readers twice",
    "watches",
    changed((log) => ({ follow: (from, take) => log.follow(from, (slot) => take(slot) || take(slot)) })),
    /`follow` gave other slots/,
  )
  finds("that never syncs", "restarts", neverSyncing, /gave the read index 0 after slot 4/)
  finds(
    "that syncs only when it stops",
    "restarts",
    syncingAtItsEnd(neverSyncing),
    /gave the read index 0 after slot 4/,
  )
})
