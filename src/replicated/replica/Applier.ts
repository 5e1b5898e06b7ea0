/**
 * Applies decided batches to the state machine, and restores it from snapshots.
 *
 * @module
 */
import { Cause, Effect, Exit, Option } from "effect"
import { rest } from "../../internal/time/rest.ts"
import * as Slot from "../../model/Slot.ts"
import {
  type DecidedSlot,
  ForeignCommand,
  maxPartLength,
  type NodeFailed,
  type ReplicatedLogService,
  type Snapshot,
} from "../../protocols/ReplicatedLog.ts"
import type { Batch } from "../machine/Batch.ts"
import { toBatch } from "../machine/packing.ts"
import * as Image from "../machine/snapshot/Image.ts"
import type { Work } from "../machine/snapshot/Work.ts"
import { type Answer, type StateMachine, UnsupportedEntry } from "../machine/StateMachine.ts"
import type { Checkpoints } from "./Checkpoints.ts"
import type { Compactor } from "./Compactor.ts"
import type { Diverged } from "./Diverged.ts"
import { inSlices } from "./inSlices.ts"
import type { MemoryBudget } from "./MemoryBudget.ts"
import { bytesIn, TextSize } from "./TextSize.ts"

/** The reason why a replica cannot continue. */
export type Failure = NodeFailed | ForeignCommand | UnsupportedEntry | Image.InvalidImage | Diverged

/** The parts that an applier works with. */
export interface Dependencies {
  readonly log: ReplicatedLogService
  readonly machine: StateMachine
  readonly budget: MemoryBudget
  /** `undefined` if the replica has no peers to compare itself with. */
  readonly checkpoints: Checkpoints | undefined
  readonly compactor: Compactor
  /** Finds the batch in a command, right before it is applied. Default: `toBatch`. */
  readonly read?: typeof toBatch
  /** Called for each applied batch. There are no answers if the batch was ignored. */
  readonly onApplied: (batch: Batch, answers: ReadonlyArray<Answer> | undefined) => void
  /** Called when a slot has been applied. */
  readonly onProgress: () => void
  /** Called when a snapshot has replaced the state. */
  readonly onRestored: () => void
}

/** How many slots, entries and due rows to apply before other work has a turn. */
const entriesAtOnce = 512

/**
 * The same while a node replays its log after a start. Its code is still cold, and it needs dozens of turns to connect to
 * its peers. Until then the cluster lacks its vote.
 */
const replayedAtOnce = 32

const mebibytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`

/** The node tries anyway, since the budget leaves a margin. But a process that runs out of memory cannot say why. */
const warnIfTooLong = ({ parts }: Snapshot, { own: { mostBytes } }: MemoryBudget): Effect.Effect<void> => {
  // The first part and the last are short.
  const bytes = (parts.length - 2) * maxPartLength
  return bytes <= mostBytes ? Effect.void : Effect.logWarning(
    `the snapshot has about ${mebibytes(bytes)} of data, and this node has room for ${
      mebibytes(mostBytes)
    }. It may run out ` +
      "of memory now: raise --max-old-space-size (docs/capacity.md)",
  )
}

/** Applies the log to the state machine. */
export class Applier {
  /** All slots below are applied. */
  end: Slot.Slot = Slot.Slot.make(0)
  private sincePause = 0
  /** It stays true after an entry that could not be applied. The machine may then hold half of a slot. */
  private isWithinSlot = false
  /** The slots below were decided before the start. */
  private replayEnd = 0
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Starts from the log's snapshot, if that is ahead. */
  get restore(): Effect.Effect<void, Image.InvalidImage> {
    return Effect.flatMap(this.with.log.snapshot, (snapshot) => {
      if (Option.isNone(snapshot) || snapshot.value.end <= this.end) return Effect.void
      const restore = Effect.mapError(inSlices(this.become(snapshot.value), rest), Image.toInvalid)
      return Effect.andThen(warnIfTooLong(snapshot.value, this.with.budget), restore)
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

  /** Begins a snapshot if one is due. */
  compactIfDue(): void {
    if (!this.isWithinSlot) this.with.compactor.compactIfDue(this.end)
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

  /** The machine stays as it is until the last step. */
  private *become(snapshot: Snapshot): Work<void> {
    const { checkpoints, compactor, machine, onProgress, onRestored } = this.with
    const size = new TextSize()
    yield* machine.restoring(yield* Image.reading(Iterator.from(snapshot.parts).map(size.count)))
    this.end = snapshot.end
    compactor.restored(snapshot.end, size)
    checkpoints?.restored(this.end)
    onRestored()
    onProgress()
  }

  private apply({ commands, slot }: DecidedSlot<unknown>): boolean {
    this.isWithinSlot = true
    for (const [index, command] of commands.entries()) this.applyBatch(command, slot, index)
    this.isWithinSlot = false
    this.end = Slot.advance(slot)
    this.with.checkpoints?.applied(this.end)
    // A snapshot would slow down the replay, and be out of date at its end.
    if (this.end >= this.replayEnd) this.compactIfDue()
    this.with.onProgress()
    if (++this.sincePause < (slot < this.replayEnd ? replayedAtOnce : entriesAtOnce)) return true
    this.sincePause = 0
    return false
  }

  private applyBatch(command: unknown, slot: Slot.Slot, index: number): void {
    const { budget, compactor, machine, onApplied, read = toBatch } = this.with
    const batch = read(command)
    if (Exit.isFailure(batch)) {
      const problem = `it is not a batch of client requests: ${Cause.prettyErrors(batch.cause)[0]?.message}`
      throw new ForeignCommand({ slot, index, problem })
    }
    const answers = machine.apply(batch.value)
    onApplied(batch.value, answers)
    const { bytes = bytesIn(command), entries } = batch.value
    compactor.applied(batch.value)
    if (answers !== undefined && machine.unique.hasChanged && machine.batches > 1) compactor.dropAll()
    this.sincePause += entries.length + (answers === undefined ? 0 : machine.handledRows)
    let calls = 0
    for (const { _tag } of entries) if (_tag === "Call") calls++
    budget.applied(bytes, calls)
  }
}
