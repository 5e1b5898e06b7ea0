/**
 * A client that remembers what a log has acknowledged, and holds the nodes to it.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, type Schema, Stream } from "effect"
import * as Slot from "../../model/Slot.ts"
import type { Decided, DecidedSlot } from "../../protocols/ReplicatedLog.ts"
import { awaiting, type Node, retrying } from "./Cluster.ts"

/** The first slot of a log. */
export const zero: Slot.Slot = Slot.Slot.make(0)

/** The client of one test. Its commands are 0, 1, 2 and so on. */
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
  write(node: Node, count = 1): Effect.Effect<void, unknown> {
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
  tryToWrite(node: Node): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const command = this.command()
      const written = Effect.map(node.service.propose(command), (position) => {
        this.#acknowledged.push({ ...position, command })
      })
      return Effect.isSuccess(written)
    })
  }

  /** Asks for a read index, which must cover all acknowledged commands. */
  read(node: Node): Effect.Effect<void, unknown> {
    return Effect.suspend(() => {
      if (!this.reads) return Effect.void
      const { end } = this
      return Effect.map(retrying(`a read index at ${node.id}`, node.service.readIndex), (slot) => {
        assert.ok(slot >= end, `${node.id} gave the read index ${slot} after slot ${end - 1} was acknowledged`)
      })
    })
  }

  /** What a node has decided, up to the last acknowledged command. */
  slots(node: Node, from: Slot.Slot = zero): Effect.Effect<ReadonlyArray<DecidedSlot<Schema.Json>>, unknown> {
    return Effect.suspend(() =>
      awaiting(
        `${node.id} to decide the slots below ${this.end}`,
        node.service.decidedSlots(from).pipe(Stream.take(this.end - from), Stream.runCollect),
      )
    )
  }

  /** Checks that the nodes decide the same slots, with every acknowledged command in its place, and none made up. */
  verify(nodes: ReadonlyArray<Node>, from: Slot.Slot = zero): Effect.Effect<void, unknown> {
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
