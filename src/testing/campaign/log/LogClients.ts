/**
 * The clients and readers of a simulated log, and everything that they observe.
 *
 * @module
 */
import crc32 from "crc-32"
import { Effect, Option, Queue, Random, type Schema, Stream } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { maxWait } from "../../../protocols/log/transfer.ts"
import {
  type Compacted,
  type DecidedSlot,
  type NodeFailed,
  ReplicatedLog,
  type ReplicatedLogService,
} from "../../../protocols/ReplicatedLog.ts"
import type { LogHistory } from "../../checking/mod.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { awaitBusy, between, type DutyCycle, oneOf, sleepAbout, untilDone } from "../chance.ts"
import type { Stage } from "../Subject.ts"
import { boundMs, electionTimeoutMs } from "./config.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The state that a reader of a simulated log computes, and its snapshots.

/** The number of commands, and a digest of them. */
interface Applied {
  readonly count: number
  readonly digest: number
}

/** How readers make snapshots. */
export interface Snapshots {
  /** The number of slots between two snapshots of a node. */
  readonly compactEvery: number
  /** The length of one part of a snapshot, in characters. */
  readonly partLength: number
}

/** The state before the first command. */
export const nothingApplied: Applied = { count: 0, digest: 0 }

/** The state after one more command. */
export const appliedAfter = ({ count, digest }: Applied, { command, index, slot }: LogHistory.Placed): Applied => ({
  count: count + 1,
  digest: crc32.str(`${slot}.${index} ${command}`, digest),
})

/** The length of a snapshot grows with the log, up to about this many characters. */
const maxLength = 3900

export const toParts = ({ count, digest }: Applied, snapshots: Snapshots): ReadonlyArray<string> => {
  // No two snapshots have a part in common, so a mixture of them has a wrong checksum.
  const filling = "".padEnd(Math.min(20 * count, maxLength), `${digest} `)
  const image = JSON.stringify({ count, digest, filling })
  // A reader rests after each sync. With more of those, it could never keep up with the log.
  const maxParts = knobs.partsPerSync * Math.max(3, snapshots.compactEvery / 4)
  const partLength = Math.max(snapshots.partLength, Math.ceil(image.length / maxParts))
  const length = Math.ceil(image.length / partLength)
  return Array.from({ length }, (_, part) => image.slice(part * partLength, (part + 1) * partLength))
}

/** The state in a snapshot. */
export const fromParts = (parts: ReadonlyArray<string>): Applied => JSON.parse(parts.join(""))

/** About how long a slot is, for a log that asks for snapshots by length. */
const slotLength = 1200

/** Whether to make a snapshot of the slots below `end`. Where nodes may lie, all must choose the same slots. */
export const isDue = (
  { byzantine }: ReplicatedLogService,
  { compactEvery }: Snapshots,
  last: number,
  end: Slot.Slot,
): boolean =>
  byzantine === undefined ? end - last >= compactEvery : byzantine.isSnapshotDue(end, compactEvery * slotLength)

// ---------------------------------------------------------------------------------------------------------------------
// The clients and readers.

/** The situations that a campaign of any replicated log should reach. */
export const logClientSituations = [
  "a proposal with an unknown outcome",
  "a proposal refused because there was no leader",
  "a proposal refused because too many were waiting",
  "a read index given",
  "a reader that restarted from a snapshot",
] as const

/** The situation that it should also reach if every member proposes. */
export const overtaking = "a command that overtook an earlier one of another member"

/** How the clients and readers behave. */
export interface ClientConfig extends Snapshots {
  /** The average time between two requests of a client, in milliseconds. */
  readonly thinkMs: number
  readonly rhythm: DutyCycle
  /** Whether clients ask for read indexes. Default: true. */
  readonly reads?: boolean
  /** Whether every member proposes. Default: false. */
  readonly allPropose?: boolean
}

/** The share of a client's turns that are bursts, and the most requests in one. */
const [burstShare, maxBurst] = [0.04, 24]

/** The decided slots from one on, by way of `follow`. */
const followed = (log: ReplicatedLogService, from: Slot.Slot): ReturnType<ReplicatedLogService["decidedSlots"]> =>
  Stream.callback((queue) =>
    Effect.catchCause(
      log.follow(from, (decided) => Queue.offerUnsafe(queue, decided) && decided.slot % 3 > 0),
      (cause) => Queue.failCause(queue, cause),
    )
  )

const outcomes: { readonly [Tag in string]?: (typeof logClientSituations)[number] } = {
  NoLeader: "a proposal refused because there was no leader",
  Overloaded: "a proposal refused because too many were waiting",
  ProposalTimeout: "a proposal with an unknown outcome",
  LeaderChanged: "a proposal with an unknown outcome",
}

/** Clients and readers of a log. They record what they do and receive. */
export class LogClients implements LogHistory.LogHistory {
  readonly proposed = new Set<string>()
  readonly acknowledged: Array<LogHistory.Placed> = []
  readonly refused = new Set<string>()
  readonly readings: Array<LogHistory.Reading> = []
  /** Every slot that any client or reader has received is below this one. */
  #end = 0
  /** The acknowledged command that was proposed last. */
  #newest: { readonly number: number; readonly node: NodeId; readonly slot: number } | undefined
  /** For each number of commands: the last of them, as first received by any reader, and the digest of them all. */
  readonly #log: Array<{ readonly last: LogHistory.Placed; readonly digest: number }> = []
  readonly #latest = new Map<NodeId, LogHistory.Reading>()
  readonly #compacting = new Set<NodeId>()
  readonly #on: Cluster.Cluster<ReplicatedLog, unknown>["on"]
  readonly #clientConfig: ClientConfig
  readonly #stage: Stage

  constructor({ on }: Cluster.Cluster<ReplicatedLog, unknown>, clientConfig: ClientConfig, stage: Stage) {
    this.#on = on
    this.#clientConfig = clientConfig
    this.#stage = stage
  }

  /** Proposes a new command at a node. Returns whether it was acknowledged. */
  propose(node: NodeId): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const [number, end] = [this.proposed.size, this.#end]
      const command = `${node}${number}`
      this.proposed.add(command)
      const proposal = this.#on(node)(Effect.flatMap(ReplicatedLog, ({ propose }) => propose(command)))
      return Effect.match(proposal, {
        onSuccess: (position) => {
          if (this.#clientConfig.allPropose === true) this.#checkOrder(node, number, position.slot, end)
          this.#end = Math.max(this.#end, position.slot + 1)
          return this.acknowledged.push({ ...position, command }) > 0
        },
        onFailure: ({ _tag }) => {
          const outcome = outcomes[_tag]
          if (outcome !== undefined) this.#stage.situations.reached(outcome)
          if (_tag === "NoLeader" || _tag === "Overloaded") this.refused.add(command)
          return false
        },
      })
    })
  }

  /** Asks a node for a read index, which must cover every slot that was decided before. Returns whether it gave one. */
  readIndex(node: NodeId): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      if (this.#clientConfig.reads === false) return Effect.succeed(true)
      const end = this.#end
      const read = this.#on(node)(Effect.flatMap(ReplicatedLog, ({ readIndex }) => readIndex))
      return Effect.match(read, {
        onSuccess: (slot) => {
          this.#stage.situations.reached("a read index given")
          if (slot < end) {
            this.#stage.violated(`a read at ${node} returned slot ${slot} after ${end} slots were decided`)
          }
          return true
        },
        onFailure: () => false,
      })
    })
  }

  /** Whether a node is up, and has its vote. With `needsLeader`, it must also know a leader. */
  votes(node: NodeId, needsLeader = false): Effect.Effect<boolean> {
    const status = this.#on(node)(Effect.flatMap(ReplicatedLog, ({ status }) => status))
    return Effect.match(status, {
      onSuccess: ({ leader, votes }) => votes && (!needsLeader || Option.isSome(leader)),
      onFailure: () => false,
    })
  }

  /** Proposes at a node until a command is acknowledged, and then reads there until that succeeds too. */
  insist(node: NodeId): Effect.Effect<void> {
    return Effect.andThen(untilDone(() => this.propose(node), 1), untilDone(() => this.readIndex(node), 1))
  }

  /**
   * Proposes or reads at a node from time to time, over all its lives, without waiting for answers. Some requests come
   * in bursts, which fill batches and windows, and overtake each other.
   */
  client(node: NodeId): Effect.Effect<never> {
    const { rhythm, thinkMs } = this.#clientConfig
    const ask = Effect.flatMap(Random.nextBoolean, (reads) => reads ? this.readIndex(node) : this.propose(node))
    return Effect.forever(Effect.gen(function* () {
      const count = (yield* Random.next) < burstShare ? yield* between(2, maxBurst) : 1
      yield* awaitBusy(rhythm)
      yield* sleepAbout(thinkMs * Math.sqrt(count))
      const gapMs = count === 1 ? 0 : yield* oneOf(0, 3)
      for (let asked = 0; asked < count; asked++) {
        yield* Effect.forkChild(ask)
        if (gapMs > 0) yield* sleepAbout(gapMs)
      }
    }))
  }

  /**
   * Reads the log at a node, starting from its snapshot if the beginning is gone. Starts again in each of the node's
   * lives, with a stream or with `follow`.
   */
  reader(node: NodeId): Effect.Effect<never> {
    const life = this.#on(node)(Effect.gen({ self: this }, function* () {
      yield* this.#read(node, yield* ReplicatedLog, yield* Random.nextBoolean)
    }))
    return Effect.forever(Effect.andThen(Effect.ignore(life), Effect.sleep(10)))
  }

  /**
   * Whether the reader at this node has received, in the node's current life, all known commands and every acknowledged
   * one.
   */
  hasReadAll(node: NodeId): boolean {
    const received = this.#latest.get(node)?.told ?? []
    const last = received.at(-1)?.slot ?? -1
    return received.length === this.#log.length && this.acknowledged.every(({ slot }) => slot <= last)
  }

  /** Whether the last thing that the reader at this node did was to hand over a snapshot. */
  isCompacting(node: NodeId): boolean {
    return this.#compacting.has(node)
  }

  /** Without a leader, nothing keeps a member from filling an old slot. `end` is as it was when the client asked. */
  #checkOrder(node: NodeId, number: number, slot: number, end: number): void {
    if (slot < end) {
      this.#stage.violated(`order: ${node} put a new command into slot ${slot} after slot ${end - 1} was decided`)
    }
    const newest = this.#newest
    if (newest === undefined || newest.number < number) this.#newest = { number, node, slot }
    else if (newest.node !== node && newest.slot < slot) this.#stage.situations.reached(overtaking)
  }

  #read(node: NodeId, log: ReplicatedLogService, follows: boolean): Effect.Effect<void, NodeFailed> {
    return Effect.gen({ self: this }, function* () {
      const snapshot = Option.getOrUndefined(yield* log.snapshot)
      const end = snapshot?.end ?? Slot.Slot.make(0)
      const received = snapshot === undefined ? [] : this.#restore(node, fromParts(snapshot.parts))
      const reading = { reader: `reader ${this.readings.length} at ${node}`, told: received }
      this.readings.push(reading)
      this.#latest.set(node, reading)
      this.#compacting.delete(node)
      let compacted: number = end
      let next: number = end
      const takeSlot = ({ commands, slot }: DecidedSlot<Schema.Json>): Effect.Effect<void, NodeFailed> => {
        const end = Slot.advance(slot)
        next = end
        // A member may skip its own slot without telling a quorum, so a read need not cover that.
        const isSkipped = commands.length === 0 && this.#clientConfig.allPropose === true
        if (!isSkipped) this.#end = Math.max(this.#end, end)
        for (const [index, command] of commands.entries()) {
          this.#receive(received, { slot, index, command: String(command) })
        }
        this.#compacting.delete(node)
        // One sync can skip a thousand slots. A reader that synced a snapshot for every few of them could not keep up.
        if (isSkipped || !isDue(log, this.#clientConfig, compacted, end)) return Effect.void
        this.#compacting.add(node)
        compacted = end
        const count = received.length
        return log.compact({ end, parts: toParts({ count, digest: this.#digest(count) }, this.#clientConfig) })
      }
      const all = Stream.runForEach(follows ? followed(log, end) : log.decidedSlots(end), takeSlot)
      const again = ({ first }: Compacted) => {
        if (first <= next) this.#stage.violated(`${node} refuses to read slot ${next}, but its log begins at ${first}`)
        return Effect.delay(this.#read(node, log, follows), 1)
      }
      yield* Effect.catch(all, (error) => error._tag === "Compacted" ? again(error) : Effect.fail(error))
    })
  }

  #receive(received: Array<LogHistory.Placed>, placed: LogHistory.Placed): void {
    const count = received.length
    received.push(placed)
    if (received.length <= this.#log.length) return
    const { digest } = appliedAfter({ count, digest: this.#digest(count) }, placed)
    this.#log.push({ last: placed, digest })
  }

  /** The commands that the reader behind this snapshot had received. */
  #restore(node: NodeId, { count, digest }: Applied): Array<LogHistory.Placed> {
    this.#stage.situations.reached("a reader that restarted from a snapshot")
    if (count > this.#log.length || digest !== this.#digest(count)) {
      this.#stage.violated(`the snapshot of ${node} does not match the ${count} commands that it stands for`)
    }
    return this.#log.slice(0, count).map(({ last }) => last)
  }

  #digest(count: number): number {
    return count === 0 ? 0 : this.#log[count - 1]?.digest ?? 0
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Waits for the readers of a log after the restart of all nodes.
//
// A reader waits for each of its snapshots, and a leader holds a snapshot back while a follower may still be copying the
// old one. If the follower gets its last slots in another way, the leader notices that only by a timeout. So a reader that
// waits for a snapshot has that much longer to finish.

type Readers = Pick<LogClients, "hasReadAll" | "isCompacting">

const until = (isOver: () => boolean): Effect.Effect<void> =>
  Effect.asVoid(Effect.repeat(Effect.sleep(electionTimeoutMs / 10), { until: isOver }))

const allRead = (readers: Readers, nodes: ReadonlyArray<NodeId>): Effect.Effect<void> =>
  until(() => nodes.every((node) => readers.hasReadAll(node)))

/** Waits until each reader has read everything, or is held up by a snapshot. */
export const awaitReaders = (readers: Readers, nodes: ReadonlyArray<NodeId>): Effect.Effect<void> =>
  Effect.timeoutOrElse(allRead(readers, nodes), {
    duration: boundMs - electionTimeoutMs,
    orElse: () => until(() => nodes.every((node) => readers.hasReadAll(node) || readers.isCompacting(node))),
  })

/** Reports a violation unless the readers that were held up finish too. */
export const checkHeldReaders: (
  readers: Readers,
  nodes: ReadonlyArray<NodeId>,
  stage: Pick<Stage, "violated">,
) => Effect.Effect<void> = Effect.fnUntraced(function* (readers, nodes, { violated }) {
  const held = nodes.filter((node) => !readers.hasReadAll(node) && readers.isCompacting(node))
  const limitMs = maxWait * electionTimeoutMs
  if (held.length === 0 || Option.isSome(yield* Effect.timeoutOption(allRead(readers, held), limitMs))) return
  violated(`the reader at ${held.join(", ")} still waits for a snapshot after another ${limitMs} ms`, "liveness")
})
