/**
 * The tests of `ReplicatedLog`. They see a log only through that interface, and assume nothing about its speed or its
 * empty slots.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, Fiber, Option, type Schema, Stream } from "effect"
import * as Slot from "../../model/Slot.ts"
import { allPropose, type LogClaims } from "../../protocols/Claims.ts"
import type { Decided, DecidedSlot, Snapshot } from "../../protocols/ReplicatedLog.ts"
import { type Ability, atOnce, awaiting, leaderOf, type LogCluster, type LogNode, retrying } from "./Cluster.ts"

const zero: Slot.Slot = Slot.Slot.make(0)

/**
 * A client that remembers what a log has acknowledged, and holds the nodes to it.
 *
 * Each test has one. Its commands are 0, 1, 2 and so on.
 */
export class Client {
  readonly #proposed: Array<Schema.Json> = []
  readonly #acknowledged: Array<Decided<number>> = []

  /** Whether the log claims linearizable reads. If not, `read` does nothing. */
  readonly reads: boolean

  constructor(reads: boolean) {
    this.reads = reads
  }

  /** The slot after the last acknowledged command. */
  get end(): Slot.Slot {
    return Slot.Slot.make(Math.max(0, ...this.#acknowledged.map(({ slot }) => slot + 1)))
  }

  /** A new command. */
  command(): number {
    return this.#proposed.push(this.#proposed.length) - 1
  }

  /** Proposes commands one after the other, each until it is acknowledged. Each must stand behind all earlier ones. */
  write(node: LogNode, count = 1): Effect.Effect<void, unknown> {
    const writeOne = Effect.suspend(() => {
      const [command, end] = [this.command(), this.end]
      return Effect.map(retrying(`${node.id} to acknowledge a command`, node.service.propose(command)), (position) => {
        assert.ok(position.slot >= end, `${node.id} put a new command into slot ${position.slot}, which was decided`)
        this.#acknowledged.push({ ...position, command })
      })
    })
    return Effect.replicateEffect(writeOne, count, { discard: true })
  }

  /** Proposes a command once. Returns whether it was acknowledged. */
  tryToWrite(node: LogNode): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const command = this.command()
      const written = Effect.map(node.service.propose(command), (position) => {
        this.#acknowledged.push({ ...position, command })
      })
      return Effect.isSuccess(written)
    })
  }

  /** Asks for a read index, which must cover all acknowledged commands. */
  read(node: LogNode): Effect.Effect<void, unknown> {
    return Effect.suspend(() => {
      if (!this.reads) return Effect.void
      const { end } = this
      return Effect.map(retrying(`a read index at ${node.id}`, node.service.readIndex), (slot) => {
        assert.ok(slot >= end, `${node.id} gave the read index ${slot} after slot ${end - 1} was acknowledged`)
      })
    })
  }

  /** What a node has decided, up to the last acknowledged command. */
  slots(node: LogNode, from: Slot.Slot = zero): Effect.Effect<ReadonlyArray<DecidedSlot<Schema.Json>>, unknown> {
    return Effect.suspend(() =>
      awaiting(
        `${node.id} to decide the slots below ${this.end}`,
        node.service.decidedSlots(from).pipe(Stream.take(this.end - from), Stream.runCollect),
      )
    )
  }

  /** Checks that the nodes decide the same slots, with every acknowledged command in its place, and none made up. */
  verify(nodes: ReadonlyArray<LogNode>, from: Slot.Slot = zero): Effect.Effect<void, unknown> {
    return Effect.map(Effect.forEach(nodes, (node) => this.slots(node, from)), ([slots = [], ...others]) => {
      for (const other of others) assert.deepEqual(other, slots, "two nodes decided different logs")
      for (const [offset, { commands, slot }] of slots.entries()) {
        assert.equal(slot, from + offset, "a slot was skipped or repeated")
        assert.deepEqual(commands.filter((one) => !this.#proposed.includes(one)), [], "nobody proposed these commands")
      }
      for (const { command, index, slot } of this.#acknowledged.filter(({ slot }) => slot >= from)) {
        assert.equal(slots[slot - from]?.commands[index], command, `slot ${slot} lacks an acknowledged command`)
      }
    })
  }
}

interface LogScenario {
  readonly name: string
  /** The log runs on the nearest size that it claims. Default: 3. */
  readonly nodes?: 3 | 5
  readonly needs?: ReadonlyArray<Ability>
  /** Whether a log with these claims gets the test. Default: any does. */
  readonly isFor?: (claims: Partial<LogClaims>) => boolean
  /** Whether all nodes play the same part. Default: false. */
  readonly isSymmetric?: boolean
  readonly run: (cluster: LogCluster, client: Client) => Effect.fn.Return<void, unknown>
}

const hasLeader = (claims: Partial<LogClaims>): boolean => !allPropose(claims)

const hasSnapshots = ({ snapshots = true }: Partial<LogClaims>): boolean => snapshots

const until = (what: string, holds: Effect.Effect<boolean, unknown>) =>
  retrying(what, Effect.filterOrFail(holds, (isSo) => isSo))

const writeAtOnce = (client: Client, nodes: ReadonlyArray<LogNode>, count: number) =>
  Effect.forEach([...nodes, ...nodes], (node) => client.write(node, count), atOnce)

/** Replaces all acknowledged commands with a snapshot of several parts. */
const compact = Effect.fnUntraced(function* (client: Client, nodes: ReadonlyArray<LogNode>) {
  const snapshot: Snapshot = { end: client.end, parts: ["one", "two", "three", "four", "fünf"] }
  yield* client.verify(nodes)
  for (const { id, service: log } of nodes) yield* awaiting(`${id} to store a snapshot`, log.compact(snapshot))
  return snapshot
})

/** Cuts the leader off. It must then fail a proposal and a read, unless it is a quorum by itself. */
const isolateLeader = Effect.fnUntraced(function* ({ choosesAlone, faults, leader }: LogCluster, client: Client) {
  const { id, service: log } = leader
  faults.isolated = leader
  const attempts = [client.tryToWrite(leader), client.reads ? Effect.isSuccess(log.readIndex) : Effect.succeed(false)]
  const [wrote, read] = yield* awaiting(`${id} to time out`, Effect.all(attempts, atOnce))
  if (choosesAlone(leader)) return
  assert.ok(!wrote, `${id} acknowledged a command while it was cut off`)
  assert.ok(!read, `${id} gave a read index while it was cut off`)
})

export const logScenarios: ReadonlyArray<LogScenario> = [{
  name: "agreement: the nodes decide the same commands while all of them propose",
  nodes: 5,
  isSymmetric: true,
  *run({ nodes }, client) {
    yield* writeAtOnce(client, nodes, 5)
    yield* client.verify(nodes)
  },
}, {
  name: "order: a command stands behind all that were acknowledged before it was proposed",
  isSymmetric: true,
  *run({ nodes }, client) {
    for (const node of [...nodes, ...nodes]) yield* client.write(node)
    yield* client.verify(nodes)
  },
}, {
  name: "retries: clients that try again get through, although messages are lost and repeated",
  isSymmetric: true,
  *run({ faults, nodes }, client) {
    faults.isUnreliable = true
    yield* writeAtOnce(client, nodes, 3)
    for (const node of nodes) yield* client.read(node)
    yield* client.verify(nodes)
  },
}, {
  name: "no starvation: a member gets its commands decided while the others are idle, and while they are busy",
  isFor: allPropose,
  *run({ followers, leader, nodes }, client) {
    yield* client.write(leader, 3)
    for (const node of followers) yield* client.write(node)
    const busy = yield* Effect.forkChild(
      Effect.forEach(followers, (node) => Effect.forever(client.write(node)), atOnce),
    )
    yield* Effect.raceFirst(client.write(leader, 3), Fiber.join(busy))
    yield* Fiber.interrupt(busy)
    yield* client.verify(nodes)
  },
}, {
  name: "lost member: all others go on without it, and it proposes again when it is back",
  needs: ["fail-over"],
  isFor: allPropose,
  *run(cluster, client) {
    const { faults, followers, leader, nodes } = cluster
    yield* client.write(leader)
    yield* isolateLeader(cluster, client)
    yield* writeAtOnce(client, followers, 2)
    for (const node of followers) yield* client.read(node)
    faults.isolated = null
    yield* client.read(leader)
    yield* client.write(leader)
    yield* client.verify(nodes)
  },
}, {
  name: "reads: a read index covers every acknowledged command, also at a node that has missed it",
  needs: ["reads", "progress without a follower"],
  *run({ faults, followers: [behind], leader, nodes }, client) {
    faults.isolated = behind
    yield* client.write(leader, 3)
    faults.isolated = null
    for (const node of [behind, ...nodes]) yield* client.read(node)
  },
}, {
  name: "isolated leader: it acknowledges nothing without a quorum, and the log goes on when it is back",
  *run(cluster, client) {
    const { faults, leader, nodes } = cluster
    yield* client.write(leader)
    yield* isolateLeader(cluster, client)
    faults.isolated = null
    yield* client.write(leader)
    yield* client.verify(nodes)
  },
}, {
  name: "lost leader: the others report a new one, and keep every acknowledged command",
  isFor: hasLeader,
  needs: ["fail-over"],
  *run({ followers: [follower], leader, nodes }, client) {
    const successors = Stream.filter(follower.service.leaderChanges, Option.exists((id) => id !== leader.id))
    const reported = yield* Effect.forkChild(Effect.flatMap(Stream.runHead(successors), Effect.fromOption))
    yield* client.write(leader, 5)
    yield* leader.crash
    yield* awaiting(`${follower.id} to report a new leader`, Fiber.join(reported))
    yield* client.read(follower)
    yield* client.write(follower, 5)
    yield* leader.start
    yield* client.verify(nodes)
  },
}, {
  name: "deposed leader: it gives up what it held alone, and takes its successor's log",
  isFor: hasLeader,
  needs: ["fail-over"],
  *run(cluster, client) {
    const { faults, followers, leader, nodes } = cluster
    yield* client.write(leader)
    yield* isolateLeader(cluster, client)
    yield* client.write(yield* leaderOf(followers), 3)
    faults.isolated = null
    yield* client.read(leader)
    yield* client.verify(nodes)
  },
}, {
  name: "hand-over: another node leads after the leader resigns, and no command is lost",
  needs: ["hand-over"],
  *run({ leader, nodes }, client) {
    yield* client.write(leader)
    const writing = yield* Effect.forkChild(writeAtOnce(client, nodes, 3))
    const next = Effect.andThen(leader.service.resign, leaderOf(nodes))
    yield* until(`${leader.id} to hand over`, Effect.map(next, (node) => node !== leader))
    yield* Fiber.join(writing)
    yield* client.verify(nodes)
  },
}, {
  name: "catching up: the log goes on without a follower, which then gets what it has missed",
  needs: ["progress without a follower"],
  *run({ followers: [away], leader, nodes }, client) {
    yield* away.crash
    yield* client.write(leader, 30)
    yield* away.start
    yield* client.verify(nodes)
  },
}, {
  name: "restarts: acknowledged commands survive a crash of all nodes",
  *run({ leader, nodes }, client) {
    yield* client.write(leader, 5)
    for (const node of nodes) yield* node.crash
    for (const node of nodes) yield* node.start
    yield* client.read(leader)
    yield* client.write(leader)
    yield* client.verify(nodes)
  },
}, {
  name: "snapshots: a snapshot is durable when compact returns",
  isFor: hasSnapshots,
  *run({ leader, nodes }, client) {
    yield* client.write(leader, 5)
    yield* client.verify(nodes)
    const snapshot = yield* compact(client, [leader])
    yield* leader.crash
    yield* leader.start
    assert.deepEqual(Option.getOrNull(yield* leader.service.snapshot), snapshot, `${leader.id} lost its snapshot`)
    yield* client.write(leader)
    yield* client.verify(nodes, snapshot.end)
  },
}, {
  name: "snapshots: a node that has missed compacted slots gets the snapshot, and goes on from its end",
  isFor: hasSnapshots,
  needs: ["progress without a follower"],
  *run({ faults, followers: [away, ...others], leader, nodes }, client) {
    faults.isolated = away
    yield* client.write(leader, 10)
    const snapshot = yield* compact(client, [leader, ...others])
    // Where members may lie, a snapshot replaces slots only once a quorum has signed it.
    for (const { id, service: log } of [leader, ...others].filter(({ service }) => service.byzantine !== undefined)) {
      yield* until(`${id} to drop the slots`, Effect.map(log.status, ({ first }) => first > 0))
    }
    faults.isolated = null
    yield* client.write(leader)
    yield* client.verify(nodes, snapshot.end)
    assert.deepEqual(Option.getOrNull(yield* away.service.snapshot), snapshot, `${away.id} lacks the snapshot`)
    const refusal = yield* Effect.flip(Stream.runHead(away.service.decided(zero)))
    assert.equal(refusal._tag, "Compacted")
  },
}, {
  name: "watches: readers get past and new decisions, in order and once, while the leader restarts",
  *run({ followers: [follower], leader }, client) {
    yield* client.write(leader, 3)
    const slots: Array<DecidedSlot<Schema.Json>> = []
    const commands: Array<Schema.Json> = []
    yield* Effect.forkChild(follower.service.follow(zero, (slot) => slots.push(slot) % 2 === 0))
    yield* Effect.forkChild(
      Stream.runForEach(follower.service.decided(zero), ({ command }) => Effect.sync(() => commands.push(command))),
    )
    yield* leader.crash
    yield* leader.start
    yield* client.write(leader, 3)
    const decided = yield* client.slots(leader)
    const all = decided.flatMap((slot) => slot.commands)
    yield* until("the readers", Effect.sync(() => slots.length >= decided.length && commands.length >= all.length))
    assert.deepEqual(slots.slice(0, decided.length), decided, "`follow` gave other slots than were decided")
    assert.deepEqual(commands.slice(0, all.length), all, "`decided` gave other commands than were decided")
  },
}, {
  name: "lost disk: a leader that comes back empty gets the log again, and then its copy counts",
  needs: ["recovery from a lost disk"],
  *run({ followers: [follower, other], leader }, client) {
    yield* client.write(leader, 5)
    yield* leader.crash
    yield* leader.loseDisk
    yield* leader.start
    yield* client.write(leader)
    yield* until(`${leader.id} to vote again`, Effect.map(leader.service.status, ({ votes }) => votes))
    yield* other.crash
    yield* client.write(leader)
    yield* client.verify([leader, follower])
  },
}]
