/**
 * Applies decided batches to the state machine, and replaces applied parts of the log with
 * snapshots.
 *
 * @module
 */
import { Cause, Effect, Exit, Option } from "effect"
import * as Slot from "../../model/Slot.ts"
import {
  type DecidedSlot,
  ForeignCommand,
  type NodeFailed,
  type ReplicatedLogService,
  type Snapshot,
} from "../../protocols/ReplicatedLog.ts"
import * as Edge from "../../runtime/Edge.ts"
import { Batch } from "../machine/Batch.ts"
import type { OnDefect } from "../machine/Procedure.ts"
import * as Image from "../machine/Image.ts"
import { type Answer, type StateMachine, UnsupportedEntry } from "../machine/StateMachine.ts"
import type { Checkpoints } from "./Checkpoints.ts"
import type { Diverged } from "./Diverged.ts"
import type { MemoryBudget } from "./MemoryBudget.ts"

/** The reason why a replica cannot continue. */
export type Failure = NodeFailed | ForeignCommand | UnsupportedEntry | Image.InvalidImage | Diverged

/** The parts that an applier works with. */
export interface Dependencies {
  readonly log: ReplicatedLogService
  readonly machine: StateMachine
  readonly budget: MemoryBudget
  /** `undefined` if the replica has no peers to compare itself with. */
  readonly checkpoints: Checkpoints | undefined
  /**
   * A snapshot is due after this many applied UTF-16 units, or after the length of the last snapshot if that is more.
   */
  readonly compactAfterLength: number
  /**
   * A random number from 0 to 1. It makes a snapshot up to half as early, so that the replicas do not all stop for
   * theirs at the same time.
   */
  readonly draw: () => number
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Called for each applied batch. There are no answers if the batch was ignored. */
  readonly onApplied: (batch: Batch, answers: ReadonlyArray<Answer> | undefined) => void
  /** Called when a slot has been applied. */
  readonly onProgress: () => void
  /** Called when a snapshot has replaced the state. */
  readonly onRestored: () => void
  readonly onDefect: OnDefect
}

/** The length of an entry without its payload, roughly. */
const entryLength = 150

/** How many slots, entries and due rows to apply before other work has a turn. */
const entriesAtOnce = 512

/**
 * The same while a node replays its log after a start. Its code is still cold, and it needs dozens of turns to connect to
 * its peers. Until then the cluster lacks its vote.
 */
const replayedAtOnce = 32

const edge = Edge.make(Batch)

/** Applies the log to the state machine. */
export class Applier {
  /** All slots below are applied. */
  end: Slot.Slot = Slot.Slot.make(0)
  /** The end of the latest snapshot, and its length in UTF-16 units; 0 without a snapshot. */
  snapshotEnd: Slot.Slot = Slot.Slot.make(0)
  snapshotLength = 0
  private sinceSnapshot = 0
  private sincePause = 0
  /** The slots below were decided before the start. */
  private replayEnd = 0
  private isCompacting = false
  private eagerness: number
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.eagerness = dependencies.draw()
  }

  /** Starts from the log's snapshot, if that is ahead. */
  get restore(): Effect.Effect<void, Image.InvalidImage> {
    return Effect.flatMap(this.with.log.snapshot, (snapshot) => {
      if (Option.isNone(snapshot) || snapshot.value.end <= this.end) return Effect.void
      return Effect.try({ try: () => this.become(snapshot.value), catch: Image.toInvalid })
    })
  }

  /** Applies decided slots until it fails. */
  get run(): Effect.Effect<never, Failure> {
    const follow = Effect.suspend(() => this.with.log.follow(this.end, (decided) => this.apply(decided))).pipe(
      Effect.catchTag("Compacted", ({ first }) => this.skipTo(first)),
      // Any other defect is a bug in the state machine.
      Effect.catchDefect((defect) =>
        defect instanceof ForeignCommand || defect instanceof UnsupportedEntry
          ? Effect.fail(defect)
          : Effect.die(defect)
      ),
    )
    return Effect.flatMap(this.with.log.status, ({ decided }) => {
      this.replayEnd = decided
      return Effect.forever(follow)
    })
  }

  /** Continues from a snapshot if the log no longer has the next slot. */
  private skipTo(first: Slot.Slot): Effect.Effect<void, Image.InvalidImage> {
    return Effect.andThen(
      this.restore,
      Effect.suspend(() => {
        if (this.end >= first) return Effect.void
        return Effect.die(new Error(`the log begins at slot ${first}, and no snapshot replaces the slots before it`))
      }),
    )
  }

  private become({ end, parts }: Snapshot): void {
    const { checkpoints, machine, onProgress, onRestored, budget } = this.with
    machine.restore(Image.decode(parts))
    budget.compacted(parts)
    this.end = end
    checkpoints?.restored(end)
    this.noteSnapshot(end, parts)
    onRestored()
    onProgress()
  }

  private apply({ commands, slot }: DecidedSlot<unknown>): boolean {
    const before = this.sincePause
    for (const [index, command] of commands.entries()) this.applyBatch(command, slot, index)
    this.end = Slot.advance(slot)
    this.with.checkpoints?.applied(this.end, this.sincePause - before)
    this.compactIfDue()
    this.with.onProgress()
    if (++this.sincePause < (slot < this.replayEnd ? replayedAtOnce : entriesAtOnce)) return true
    this.sincePause = 0
    return false
  }

  private applyBatch(command: unknown, slot: Slot.Slot, index: number): void {
    const { machine, onApplied, budget } = this.with
    const batch = edge.decode(command)
    if (Exit.isFailure(batch)) {
      const problem = `it is not a batch of client requests: ${Cause.prettyErrors(batch.cause)[0]?.message}`
      throw new ForeignCommand({ slot, index, problem })
    }
    const answers = machine.apply(batch.value)
    onApplied(batch.value, answers)
    const { entries, length } = batch.value
    this.sinceSnapshot += length + entryLength * (1 + entries.length)
    this.sincePause += entries.length + (answers === undefined ? 0 : machine.handledRows)
    budget.applied(command, entries.filter(({ _tag }) => _tag === "Call").length)
  }

  /** Makes a snapshot if the node is full but may have freed memory. */
  recount(): void {
    if (this.with.budget.isUncertain) this.compactIfDue()
  }

  private compactIfDue(): void {
    const { compactAfterLength, draw, fork, log, machine, onDefect, budget } = this.with
    const dueLength = Math.max(compactAfterLength, this.snapshotLength) * (1 - this.eagerness / 2)
    if (this.isCompacting || this.sinceSnapshot < dueLength && !budget.isUncertain) return
    this.sinceSnapshot = 0
    this.eagerness = draw()
    try {
      const snapshot = { end: this.end, parts: Image.encode(machine.image) }
      this.isCompacting = true
      budget.compacted(snapshot.parts)
      fork(Effect.matchCause(log.compact(snapshot), {
        onSuccess: () => {
          this.isCompacting = false
          if (snapshot.end > this.snapshotEnd) this.noteSnapshot(snapshot.end, snapshot.parts)
        },
        onFailure: (cause) => onDefect("the log, when it received a snapshot", Cause.squash(cause)),
      }))
    } catch (defect) {
      // The services continue. The log grows until a snapshot succeeds.
      onDefect("the snapshot", defect)
    }
  }

  private noteSnapshot(end: Slot.Slot, parts: ReadonlyArray<string>): void {
    this.snapshotEnd = end
    this.snapshotLength = parts.reduce((sum, { length }) => sum + length, 0)
    this.sinceSnapshot = 0
  }
}
