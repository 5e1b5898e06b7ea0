/**
 * Replaces the applied part of the log with snapshots.
 *
 * @module
 */
import { Cause, Effect } from "effect"
import * as Slot from "../../model/Slot.ts"
import type { ReplicatedLogService, Snapshot } from "../../protocols/ReplicatedLog.ts"
import type { Batch } from "../machine/Batch.ts"
import type { OnDefect } from "../machine/Procedure.ts"
import * as Image from "../machine/snapshot/Image.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import { inSlices } from "./inSlices.ts"
import type { MemoryBudget } from "./MemoryBudget.ts"

/** The parts that a compactor works with. */
export interface Dependencies {
  readonly log: ReplicatedLogService
  readonly machine: StateMachine
  readonly budget: MemoryBudget
  /**
   * A snapshot is due after this many applied UTF-16 units, or after the length of the last snapshot if that is more.
   */
  readonly compactAfterLength: number
  /** A random number from 0 to 1. It makes a snapshot up to half as early, so that not all replicas write theirs at once. */
  readonly draw: () => number
  readonly fork: (effect: Effect.Effect<void>) => void
  readonly onDefect: OnDefect
}

/** The length of an entry without its payload, roughly. */
const entryLength = 150

/** Decides when a snapshot is due, and writes it while the machine goes on. */
export class Compactor {
  /** The end of the latest snapshot, and its length in UTF-16 units; 0 without a snapshot. */
  snapshotEnd: Slot.Slot = Slot.Slot.make(0)
  snapshotLength = 0
  private sinceSnapshot = 0
  private isCompacting = false
  private eagerness: number
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.eagerness = dependencies.draw()
  }

  /** Notes a batch that has been applied. */
  applied({ entries, length }: Batch): void {
    this.sinceSnapshot += length + entryLength * (1 + entries.length)
  }

  /** Notes a snapshot that has replaced the state. */
  restored(snapshot: Snapshot): void {
    this.with.budget.compacted(snapshot.parts)
    this.sinceSnapshot = 0
    this.note(snapshot)
  }

  /** Begins a snapshot if one is due. The machine must have applied exactly the slots below `end`. */
  compactIfDue(end: Slot.Slot): void {
    const { budget, compactAfterLength, draw, fork, onDefect } = this.with
    const dueLength = Math.max(compactAfterLength, this.snapshotLength) * (1 - this.eagerness / 2)
    if (this.isCompacting || this.sinceSnapshot < dueLength && !budget.isUncertain) return
    this.sinceSnapshot = 0
    this.eagerness = draw()
    this.isCompacting = true
    const { mark } = budget
    fork(Effect.matchEffect(this.write(), {
      onSuccess: (parts) => {
        // A later snapshot may have arrived meanwhile.
        if (end >= this.snapshotEnd) budget.compacted(parts, mark)
        return this.store({ end, parts })
      },
      // The services continue. The log grows until a snapshot succeeds.
      onFailure: (defect) =>
        Effect.sync(() => {
          this.isCompacting = false
          onDefect("the snapshot", defect)
        }),
    }))
  }

  /** Takes the machine's image now, and returns the work that is left. */
  private write(): Effect.Effect<Snapshot["parts"], unknown> {
    const { machine } = this.with
    try {
      return machine.isFrozen ? inSlices(Image.writing(machine.image)) : Effect.succeed(Image.encode(machine.image))
    } catch (defect) {
      return Effect.fail(defect)
    }
  }

  private store(snapshot: Snapshot): Effect.Effect<void> {
    const { log, onDefect } = this.with
    return Effect.matchCause(log.compact(snapshot), {
      onSuccess: () => {
        this.isCompacting = false
        if (snapshot.end > this.snapshotEnd) this.note(snapshot)
      },
      onFailure: (cause) => onDefect("the log, when it received a snapshot", Cause.squash(cause)),
    })
  }

  private note({ end, parts }: Snapshot): void {
    this.snapshotEnd = end
    this.snapshotLength = parts.reduce((sum, { length }) => sum + length, 0)
  }
}
