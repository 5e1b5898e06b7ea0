/** Nodes from parts, on a disk that says that it has replaced a lost one. No option says so. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { Network } from "../../src/network/mod.ts"
import { claimDisk } from "../../src/protocols/commit/layer.ts"
import { MultiPaxos, Paxos, PrimaryBackup, Raft, ReplicatedLog } from "../../src/protocols/mod.ts"
import { makeDisk, Storage } from "../../src/storage/mod.ts"
import { SqliteStorage } from "../../src/storage/sqlite/mod.ts"
import { optionsFor, temporaryDirectory } from "../storage/sqlite/fixture.ts"
import { live } from "../support/seeds.ts"

type Node<Service> = Layer.Layer<Service, Error, Network | Storage>

const id = NodeId.make("a")
const options = { id, members: [id, NodeId.make("b"), NodeId.make("c")] }
const alone = MultiPaxos.layer({ id, members: [id] })

const onDisk = <Service>(node: Node<Service>, isReplaced = true, { storage } = makeDisk()) =>
  Layer.provide(node, [Network.layerMemory(), Layer.succeed(Storage, { ...storage, isReplaced })])

const statusOf = (log: Layer.Layer<ReplicatedLog, Error>) =>
  live(Effect.provide(Effect.delay(Effect.flatMap(ReplicatedLog, ({ status }) => status), "3 seconds"), log), 1)

it.effect("a directory says that it was replaced, also at later starts", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryDirectory
    for (const start of ["replaced", "existing"] as const) {
      expect((yield* Effect.provide(Storage, SqliteStorage.layer(optionsFor(directory, start)))).isReplaced).toBe(true)
    }
  }))

it.effect("a log does not vote, and a first member does not found its group again", () =>
  Effect.gen(function* () {
    for (const { layer } of [MultiPaxos, Raft]) expect((yield* statusOf(onDisk(layer(options)))).votes).toBe(false)
    expect((yield* statusOf(onDisk(PrimaryBackup.layerPaxos(options)))).leader).toEqual(Option.none())
  }))

it.effect("a protocol that cannot recover refuses to start", () =>
  Effect.gen(function* () {
    const commit = Layer.effectDiscard(claimDisk(id, "two-phase commit", [id]))
    const nodes: ReadonlyArray<Node<never>> = [
      alone,
      PrimaryBackup.primaryBackup.layer(options),
      Paxos.layer(options),
      commit,
    ]
    for (const node of nodes) expect((yield* Effect.flip(Layer.build(onDisk(node)))).message).toContain("lost")
  }))

it.effect("a single node that has already run on such a disk goes on", () =>
  Effect.gen(function* () {
    const disk = makeDisk()
    yield* statusOf(onDisk(alone, false, disk))
    expect((yield* statusOf(onDisk(alone, true, disk))).leader).toEqual(Option.some(id))
  }))
