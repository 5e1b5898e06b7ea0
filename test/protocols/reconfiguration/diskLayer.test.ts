import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Disk from "../../../src/protocols/reconfiguration/diskLayer.ts"
import type { Cluster } from "../../../src/protocols/reconfiguration/Setup.ts"
import { makeDisk, type MemoryDisk } from "../../../src/storage/mod.ts"
import { simulate } from "../../support/simulate.ts"
import { id, Machine, pace } from "../log/machines.ts"
import { cluster, protocols } from "./cluster.ts"

const read = Effect.fnUntraced(function* (disk: MemoryDisk, known: Cluster["protocols"] = protocols) {
  return yield* (yield* Disk.make(known, id("a"))).read(yield* disk.storage.load)
})

const ofRaft = Effect.gen(function* () {
  const { crash, disk, log } = yield* cluster("a", "raft")("a")
  yield* Effect.andThen(log.propose("x"), crash)
  return disk
})

it.effect("an empty disk has no protocol", () =>
  Effect.map(read(makeDisk()), ({ protocol }) => expect(protocol).toBeUndefined()))

it.effect("a disk in view 1 names its protocol, and the ballot by that protocol's rules", () =>
  simulate(Effect.gen(function* () {
    expect(yield* read(yield* ofRaft)).toMatchObject({ protocol: "raft", ballot: { round: 1 } })
  })))

it.effect("the disk of a program without views is of the first protocol", () =>
  simulate(Effect.gen(function* () {
    const machine = new Machine(id("a"), { members: [id("a")], pace, protocol: protocols[0] })
    yield* Effect.andThen((yield* machine.start).propose("x"), machine.crash)
    expect((yield* read(machine.disk)).protocol).toBe("multi-paxos")
  })))

it.effect("a disk of a protocol that the program does not know is refused", () =>
  simulate(Effect.gen(function* () {
    const { message } = yield* Effect.flip(read(yield* ofRaft, [protocols[0], { ...protocols[1], name: "renamed" }]))
    expect(message).toContain(`the cluster runs "raft", which this program does not know`)
  })))
