/**
 * Passes what the log has decided to an engine, slot by slot, and restores the state machine from snapshots.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { violated } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import { rest } from "../../internal/time/rest.ts"
import { CureOfLoss } from "../../model/Membership.ts"
import * as Slot from "../../model/Slot.ts"
import { type DecidedSlot, ForeignCommand, type NodeFailed, type Snapshot } from "../../protocols/ReplicatedLog.ts"
import { restoring } from "../machine/engines.ts"
import * as Image from "../machine/snapshot/Image.ts"
import type { Work } from "../machine/snapshot/Work.ts"
import { UnsupportedEntry } from "../machine/log/UnsupportedEntry.ts"
import type { Compactor } from "./space/Compactor.ts"
import { type Core, inSlices } from "./core.ts"
import type { Checkpoints, Diverged } from "./peers/divergence.ts"
import type { Interpreter } from "./Engine.ts"
import { type MemoryBudget, TextSize } from "./space/MemoryBudget.ts"
import type { RowKeeper } from "./space/RowKeeper.ts"

/** The reason why a replica cannot continue. */
export type Failure = NodeFailed | ForeignCommand | UnsupportedEntry | Image.InvalidImage | Diverged

interface Dependencies extends Pick<Core, "log" | "machine" | "budget"> {
  readonly engine: Interpreter
  /** `undefined` if the replica has no peers to compare itself with. */
  readonly checkpoints: Checkpoints | undefined
  readonly compactor: Compactor
  readonly rows?: RowKeeper | undefined
  /** Called when a slot has been applied. */
  readonly onProgress: () => void
  /** Called when a snapshot has replaced the state. */
  readonly onRestored: (image: Image.StateMachineImage) => void
}

/**
 * How many of them to apply at once while a node replays its log after a start. Its code is still cold, and it needs
 * dozens of turns to connect to its peers. Until then the cluster lacks its vote.
 */
const replayedAtOnce = 32

/** Ends the following of the log, so that the engine can complete a slot. */
class Incomplete {
  readonly completion: Effect.Effect<void>

  constructor(completion: Effect.Effect<void>) {
    this.completion = completion
  }
}

const mebibytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`

/** The node tries anyway, since the budget leaves a margin. But a process that runs out of memory cannot say why. */
const warnIfTooLong = ({ parts }: Snapshot, { own: { mostBytes } }: MemoryBudget): Effect.Effect<void> => {
  const bytes = Image.lengthIn(parts[0])
  return bytes === undefined || bytes <= mostBytes ? Effect.void : Effect.logWarning(
    `the snapshot has about ${mebibytes(bytes)} of data, and this node has room for ${
      mebibytes(mostBytes)
    }. It may run out ` +
      "of memory now: raise --max-old-space-size (docs/limits.md#memory)",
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
  private replayEnd = Infinity
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Starts from the log's snapshot, if that is ahead. */
  get restore(): Effect.Effect<void, Image.InvalidImage> {
    return Effect.flatMap(Effect.zip(this.with.log.snapshot, CureOfLoss), ([snapshot, cureOfLoss]) => {
      if (Option.isNone(snapshot) || snapshot.value.end <= this.end) return Effect.void
      const restore = Effect.mapError(inSlices(this.restoring(snapshot.value, cureOfLoss), rest), Image.toInvalid)
      const { budget, rows } = this.with
      return Effect.andThen(warnIfTooLong(snapshot.value, budget), rows?.restoring(snapshot.value, restore) ?? restore)
    })
  }

  /** Applies decided slots until it fails. */
  get run(): Effect.Effect<never, Failure> {
    const follow = Effect.suspend(() => this.with.log.follow(this.end, (decided) => this.apply(decided))).pipe(
      Effect.catchTag("Compacted", ({ first }) => this.skipTo(first)),
      // Any other defect is a bug in the state machine.
      Effect.catchDefect((defect) =>
        defect instanceof Incomplete
          ? Effect.map(defect.completion, () => void this.finish(this.end))
          : defect instanceof ForeignCommand || defect instanceof UnsupportedEntry
          ? Effect.fail(defect)
          : Effect.die(defect)
      ),
    )
    return Effect.flatMap(this.with.log.status, ({ decided }) => {
      this.replayEnd = decided
      return Effect.forever(follow)
    })
  }

  /** Whether it has applied what was decided before the start. */
  get hasReplayed(): boolean {
    return this.end >= this.replayEnd
  }

  /** Replaces the log with a snapshot. Returns its end, once it is on the disk. */
  get snapshot(): Effect.Effect<number, string> {
    return Effect.suspend(() => {
      const stored = this.with.compactor.request(this.end)
      this.compactIfDue()
      return stored
    })
  }

  /** Begins a snapshot if one is due. */
  compactIfDue(): void {
    if (!this.isWithinSlot) this.with.compactor.compactIfDue(this.end)
  }

  /** Continues from a snapshot if the log no longer has the next slot. */
  private skipTo(first: Slot.Slot): Effect.Effect<void, Image.InvalidImage> {
    const problem = `the log begins at slot ${first}, and no snapshot replaces the slots before it`
    return Effect.andThen(this.restore, Effect.suspend(() => this.end >= first ? Effect.void : violated(problem)))
  }

  /** The machine stays as it is until the last step. */
  private *restoring(snapshot: Snapshot, cureOfLoss: string | undefined): Work<void> {
    const { checkpoints, compactor, machine, onProgress, onRestored, rows } = this.with
    const size = new TextSize()
    const parts = Iterator.from(snapshot.parts)
    const image = yield* Image.reading(parts.map(size.count), cureOfLoss)
    yield* restoring(machine, image, image.store && rows && (yield* rows.opening(snapshot, image.store, parts)))
    this.end = snapshot.end
    compactor.restored(snapshot.end, size)
    // Until then, the disk has the rows twice, and a restart would import them again.
    if (image.store !== undefined && snapshot.attachment === undefined) compactor.makeDue()
    checkpoints?.restored(this.end)
    onRestored(image)
    onProgress()
  }

  /** Only `log.follow` calls it, with each decided slot once and in order. A gap or a repeat would corrupt the state. */
  private apply({ commands, slot }: DecidedSlot<unknown>): boolean {
    if (slot !== this.end) violated(`the log has delivered slot ${slot} in place of ${this.end}`)
    this.isWithinSlot = true
    const { checkpoints, engine } = this.with
    checkpoints?.applying()
    commands.forEach((command, index) => this.sincePause += engine.apply(command, slot, index))
    const completion = engine.completion?.()
    if (completion !== undefined) throw new Incomplete(completion)
    return this.finish(slot)
  }

  /** Returns whether the next slot may follow in the same turn. */
  private finish(slot: Slot.Slot): boolean {
    this.end = Slot.advance(slot)
    this.with.checkpoints?.applied(this.end)
    this.isWithinSlot = false
    // A snapshot would slow down the replay, and be out of date at its end.
    if (this.end >= this.replayEnd) this.with.compactor.compactIfDue(this.end, "busy")
    this.with.onProgress()
    if (++this.sincePause < (slot < this.replayEnd ? replayedAtOnce : knobs.entriesAtOnce)) return true
    this.sincePause = 0
    return false
  }
}
