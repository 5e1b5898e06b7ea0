/**
 * Replaces the applied part of the log with snapshots.
 *
 * @module
 */
import { Cause, Deferred, Effect } from "effect"
import { messageOf } from "../../../internal/messageOf.ts"
import { longRest } from "../../../internal/time/rest.ts"
import * as Slot from "../../../model/Slot.ts"
import type { Snapshot, SnapshotDraft } from "../../../protocols/ReplicatedLog.ts"
import { inCharge } from "../../machine/engines.ts"
import * as Image from "../../machine/snapshot/Image.ts"
import type { StateMachineImage } from "../../machine/snapshot/Image.ts"
import { finish, type Work } from "../../machine/snapshot/Work.ts"
import { type Core, inSlices } from "../core.ts"
import { type Mark, TextSize } from "./MemoryBudget.ts"
import type { RowKeeper } from "./RowKeeper.ts"

export interface CompactorParts extends Pick<Core, "log" | "machine" | "budget" | "onDefect" | "results" | "fork"> {
  /**
   * A snapshot is due after this many applied UTF-16 units, or after half the length of the last snapshot if that is more. A
   * restart takes about four times as long for a log as for a snapshot of the same length.
   */
  readonly compactAfterLength: number
  /** A random number from 0 to 1. It makes a snapshot up to half as early, so that not all replicas write theirs at once. */
  readonly draw: () => number
  readonly rows?: RowKeeper | undefined
}

/** Where nodes may lie: the length of log from one snapshot to the next while one is wanted soon. */
const soonLength = 4096

/** A changed row counts as at least this much log. Its patch may be short, but to replay that means to read and write the row. */
const lengthPerStoredRow = 448

/** A draft that keeps its parts until the log gets them all. */
const inMemory = (end: Slot.Slot): SnapshotDraft => {
  const rest: Array<string> = []
  return { add: (part) => rest.push(part), finish: (first) => ({ end, parts: [first, ...rest] }) }
}

/** Decides when a snapshot is due, and writes it while the machine goes on. */
export class Compactor {
  /** The end of the latest snapshot, and its length in UTF-16 units; 0 without a snapshot. */
  snapshotEnd: Slot.Slot = Slot.Slot.make(0)
  snapshotLength = 0
  /** Why it begins no more snapshots. */
  protected stopped: string | undefined
  private sinceSnapshot = 0
  private isCompacting = false
  /** Whether the next snapshot must leave no slot below it in the log. */
  private dropsAll = false
  /** The snapshots that operators wait for, each with its least end. */
  private readonly requests = new Map<Deferred.Deferred<number, string>, number>()
  private eagerness: number
  private readonly with: CompactorParts

  constructor(dependencies: CompactorParts) {
    this.with = dependencies
    this.eagerness = dependencies.draw()
  }

  /** Notes that a command of this length has been applied. */
  applied(length: number): void {
    this.sinceSnapshot += length
  }

  /** Makes a snapshot due, unless the latest one ends here. The effect waits for it, and fails if it cannot be written. */
  request(end: Slot.Slot): Effect.Effect<number, string> {
    if (this.stopped !== undefined) return Effect.fail(this.stopped)
    if (end <= this.snapshotEnd) return Effect.succeed(this.snapshotEnd)
    const stored = Deferred.makeUnsafe<number, string>()
    this.requests.set(stored, end)
    this.dropAll()
    return Deferred.await(stored)
  }

  /**
   * Makes a snapshot due that leaves no slot below it in the log. A node that lags then gets the snapshot, not those
   * slots.
   */
  dropAll(): void {
    this.dropsAll = true
    this.sinceSnapshot = Infinity
  }

  /** Whether a snapshot may be due although no slot has been applied since the last look. */
  get mayBeDue(): boolean {
    return this.dropsAll || this.sinceSnapshot === Infinity || this.with.budget.isUncertain
  }

  makeDue(): void {
    this.sinceSnapshot = Infinity
  }

  /** Keeps a state that is known to be wrong from replacing the log. */
  stop(why: string): void {
    this.stopped = why
  }

  /** Notes a snapshot that has replaced the state. */
  restored(end: Slot.Slot, size: TextSize): void {
    this.sinceSnapshot = 0
    this.note(end, size, this.with.budget.mark)
  }

  /** Begins a snapshot if one is due. The machine must have applied exactly the slots below `end`. */
  compactIfDue(end: Slot.Slot, log?: "busy"): void {
    const { budget, draw, fork } = this.with
    if (this.stopped !== undefined) return
    if (this.isCompacting || !this.isDue(end) || !this.prepareRows(end)) return
    if (!this.mayBegin(log)) return this.makeDue()
    this.sinceSnapshot = 0
    this.eagerness = draw()
    this.isCompacting = true
    const { dropsAll } = this
    this.dropsAll = false
    const { mark } = budget
    const size = new TextSize()
    fork(Effect.matchEffect(this.write(end, size), {
      onSuccess: (snapshot) => this.store(snapshot, dropsAll, size, mark),
      // The services continue. The log grows until a snapshot succeeds.
      onFailure: (defect) =>
        Effect.sync(() => {
          this.isCompacting = false
          this.dropsAll ||= dropsAll
          this.failed(defect)
        }),
    }))
  }

  /** Whether a snapshot that is due may begin now. If not, it stays due. */
  protected mayBegin(_log: "busy" | undefined): boolean {
    return true
  }

  /** Handles the failure of `write`. */
  protected failed(defect: unknown): void {
    this.answer(Infinity, Effect.fail(messageOf(defect)))
    this.with.onDefect("the snapshot", defect)
  }

  /** Returns whether the store is ready for a snapshot. If not, that stays due. */
  private prepareRows(end: Slot.Slot): boolean {
    const { machine, rows } = this.with
    if (rows === undefined) return true
    this.makeDue()
    return rows.prepareSnapshot() && (machine.tables === undefined || end > this.snapshotEnd)
  }

  /** Where nodes may lie, they must make their snapshots at the same slots, to vouch for each other's. */
  private isDue(end: Slot.Slot): boolean {
    const { budget: { isTight, isUncertain }, compactAfterLength, log: { byzantine }, machine } = this.with
    // With a store, a log takes longer to replay.
    const usual = Math.max(compactAfterLength / (machine.tables === undefined ? 1 : 2), this.snapshotLength / 2)
    const ofRows = machine.tables === undefined ? 0 : machine.tables.changed * lengthPerStoredRow
    const toReplay = Math.max(this.sinceSnapshot, ofRows)
    if (byzantine === undefined) return toReplay >= usual * (1 - this.eagerness / 2) || isTight || isUncertain
    const length = isUncertain ? soonLength : isTight ? Math.max(this.snapshotLength / 8, soonLength) : usual
    return this.dropsAll || byzantine.isSnapshotDue(end, Math.min(length, usual))
  }

  /** Takes the machine's image now, and returns the work that is left. */
  protected write(end: Slot.Slot, size: TextSize): Effect.Effect<Snapshot, unknown> {
    const { log: { draft = inMemory }, machine, rows } = this.with
    const into = function* ({ add, finish }: SnapshotDraft, image: StateMachineImage): Work<Snapshot> {
      const attachment = image.store && { name: image.store.name, parts: image.store.parts }
      return finish(size.count(yield* Image.writing(image, (part) => add(size.count(part)))), attachment)
    }
    if (rows !== undefined && machine.tables !== undefined) {
      return Effect.flatMap(
        rows.checkpoint(machine.tables, end),
        (image) => inSlices(into(draft(end), image), longRest),
      )
    }
    try {
      return inCharge(machine).isMutable === true
        ? Effect.succeed(finish(into(inMemory(end), this.image)))
        : inSlices(into(draft(end), this.image), longRest)
    } catch (defect) {
      return Effect.fail(defect)
    }
  }

  /** The image of a machine without a store. */
  protected get image(): StateMachineImage {
    return inCharge(this.with.machine).image
  }

  /** The log keeps its slots until it takes the snapshot. That takes long while another node copies the last one. */
  private store(snapshot: Snapshot, dropsAll: boolean, size: TextSize, mark: Mark): Effect.Effect<void> {
    const { budget, log, onDefect, rows } = this.with
    const plain = log.compact(snapshot, { dropsAll })
    const compact = rows !== undefined && snapshot.attachment !== undefined
      ? rows.spilling(plain, snapshot.end, (bytes) => budget.spilled(bytes))
      : plain
    return Effect.matchCause(rows === undefined ? compact : Effect.andThen(compact, rows.dropUnused), {
      onSuccess: () => {
        this.isCompacting = false
        // A later snapshot may have arrived meanwhile.
        if (snapshot.end >= this.snapshotEnd) this.note(snapshot.end, size, mark)
      },
      onFailure: (cause) => onDefect("the log, when it received a snapshot", Cause.squash(cause)),
    })
  }

  private note(end: Slot.Slot, { bytes, length }: TextSize, mark: Mark): void {
    this.snapshotEnd = end
    this.snapshotLength = length
    this.with.budget.compacted(bytes, mark)
    this.with.results?.dropBefore(end)
    this.answer(end, Effect.succeed(end))
  }

  /** Answers the operators who wait for a snapshot up to `end`. */
  protected answer(end: number, outcome: Effect.Effect<number, string>): void {
    for (const [stored, minEnd] of this.requests) {
      if (minEnd <= end && this.requests.delete(stored)) Deferred.doneUnsafe(stored, outcome)
    }
  }
}
