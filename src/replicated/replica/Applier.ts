/**
 * Installs what the log has decided in the state machine, and restores it from snapshots.
 *
 * @module
 */
import { Cause, Effect, Exit, Option } from "effect"
import { violated } from "../../internal/invariant.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { rest } from "../../internal/time/rest.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { CureOfLoss } from "../../model/Membership.ts"
import * as Slot from "../../model/Slot.ts"
import { type DecidedSlot, ForeignCommand, type NodeFailed, type Snapshot } from "../../protocols/ReplicatedLog.ts"
import type { Batch } from "../machine/Batch.ts"
import { type LoggedPart, toPart, toWriteSet } from "../machine/Chain.ts"
import { toBatch } from "../machine/commands/packing.ts"
import * as Results from "../machine/commands/results.ts"
import type { Evaluation } from "../machine/Evaluator.ts"
import * as Image from "../machine/snapshot/Image.ts"
import { costOfRow, type Work } from "../machine/snapshot/Work.ts"
import { UnsupportedEntry } from "../machine/UnsupportedEntry.ts"
import type { WriteSet } from "../machine/WriteSet.ts"
import type { Compactor } from "./Compactor.ts"
import { type Core, inSlices } from "./core.ts"
import type { Checkpoints, Diverged } from "./divergence.ts"
import { bytesIn, type MemoryBudget, TextSize } from "./MemoryBudget.ts"
import type { Pipeline } from "./Pipeline.ts"
import type { RowKeeper } from "./RowKeeper.ts"

/** The reason why a replica cannot continue. */
export type Failure = NodeFailed | ForeignCommand | UnsupportedEntry | Image.InvalidImage | Diverged

/** The parts that hear of the write sets in the log. */
interface WriteSets {
  readonly pipeline: Pipeline
  /** `own` is the evaluation that made the write set, if this replica still has it. */
  readonly onInstalled: (writeSet: WriteSet, own: Evaluation | undefined) => void
}

interface Dependencies extends Pick<Core, "log" | "machine" | "budget" | "results"> {
  /** `undefined` if the replica has no peers to compare itself with. */
  readonly checkpoints: Checkpoints | undefined
  readonly compactor: Compactor
  readonly rows?: RowKeeper | undefined
  /** Finds the batch in a command, right before it is applied. Default: `toBatch`. */
  readonly read?: typeof toBatch
  /** Called for each batch of commands. There is no evaluation if it was ignored. */
  readonly onApplied: (batch: Batch, evaluation: Evaluation | undefined) => void
  /** Absent if the members may lie, so that nobody can take a write set on trust. */
  readonly writeSets?: WriteSets
  /** Runs an effect once the answers of this turn have left. */
  readonly forkSoon: (effect: Effect.Effect<void>) => void
  /** Runs before the applier fails at an entry. */
  readonly onRefusal?: (error: UnsupportedEntry) => Effect.Effect<void>
  /** Called when a slot has been applied. */
  readonly onProgress: () => void
  /** Called when a snapshot has replaced the state. */
  readonly onRestored: () => void
}

/** How many slots, entries and due rows to apply before other work has a turn. */
const entriesAtOnce = 512

/**
 * How many of them to apply at once while a node replays its log after a start. Its code is still cold, and it needs
 * dozens of turns to connect to its peers. Until then the cluster lacks its vote.
 */
const replayedAtOnce = 32

/** The length of an entry without its payload, roughly. */
const entryLength = 150

/** Digests and histories catch up after write sets of this length. */
const lengthPerCatchUp = 65_536

/** A short patch may change long rows. So the store catches up, and other work has a turn, after reading this much of them. */
const readPerCatchUp = 524_288

/** A snapshot with more parts takes seconds to read. */
const manyParts = 256

/** Ends the following of the log, so that the states can be converted before the next slot. */
const lastCommand = Symbol("the last command")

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

const writeSetAt = (last: LoggedPart, joined: string, slot: Slot.Slot, index: number): WriteSet => {
  try {
    return toWriteSet(last, joined)
  } catch (error) {
    throw new ForeignCommand({ slot, index, problem: `it is not a write set: ${messageOf(error)}` })
  }
}

/** Applies the log to the state machine. */
export class Applier {
  /** All slots below are applied. */
  end: Slot.Slot = Slot.Slot.make(0)
  private sincePause = 0
  private sinceCatchUp = 0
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
      const [{ attachment, end, parts }, { budget, rows }] = [snapshot.value, this.with]
      const mayBeLong = rows !== undefined && attachment === undefined && parts.length > manyParts
      return Effect.andThen(warnIfTooLong(snapshot.value, budget), mayBeLong ? rows.spilling(restore, end) : restore)
    })
  }

  /** Applies decided slots until it fails. */
  get run(): Effect.Effect<never, Failure> {
    const follow = Effect.suspend(() => this.with.log.follow(this.end, (decided) => this.apply(decided))).pipe(
      Effect.catchTag("Compacted", ({ first }) => this.skipTo(first)),
      // Any other defect is a bug in the state machine.
      Effect.catchDefect((defect) =>
        defect === lastCommand
          ? this.convert
          : defect instanceof ForeignCommand || defect instanceof UnsupportedEntry
          ? Effect.fail(defect)
          : Effect.die(defect)
      ),
      Effect.tapErrorTag("StrangeEntry", (error) => this.with.onRefusal?.(error) ?? Effect.void),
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
    const [size, parts] = [new TextSize(), Iterator.from(snapshot.parts)]
    const image = yield* Image.reading(parts.map(size.count), cureOfLoss)
    yield* machine.restoring(image, image.store && rows && (yield* rows.opening(snapshot, image.store, parts)))
    this.end = snapshot.end
    compactor.restored(snapshot.end, size)
    // Until then, the disk has the rows twice, and a restart would import them again.
    if (image.store !== undefined && snapshot.attachment === undefined) compactor.makeDue()
    checkpoints?.restored(this.end)
    onRestored()
    onProgress()
  }

  /** A snapshot follows, so that no node ever runs the commands again. */
  private get convert(): Effect.Effect<void> {
    return Effect.map(Effect.orDie(inSlices(this.with.machine.converting(), rest)), () => {
      this.with.compactor.dropAll()
      this.finish(this.end)
    })
  }

  /** Only `log.follow` calls it, with each decided slot once and in order. A gap or a repeat would corrupt the state. */
  private apply({ commands, slot }: DecidedSlot<unknown>): boolean {
    if (slot !== this.end) violated(`the log has delivered slot ${slot} in place of ${this.end}`)
    this.isWithinSlot = true
    const { machine, writeSets } = this.with
    for (const [index, command] of commands.entries()) {
      const part = writeSets && toPart(command)
      if (writeSets === undefined || part === undefined) this.applyBatch(command, slot, index)
      else this.installPart(part, slot, index, writeSets)
    }
    if (machine.mustConvert) throw lastCommand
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
    if (++this.sincePause < (slot < this.replayEnd ? replayedAtOnce : entriesAtOnce)) return true
    this.sincePause = 0
    return false
  }

  private installPart(part: LoggedPart, slot: Slot.Slot, index: number, { onInstalled, pipeline }: WriteSets): void {
    const { budget, compactor, machine } = this.with
    const link = machine.link(part)
    const length = JsonLength.ofAll(part.texts)
    compactor.applied(length)
    budget.applied(bytesIn(part.texts), 0)
    if (link._tag !== "Complete") return pipeline.passed(part, link)
    const own = pipeline.evaluationOf(part.id)
    const writeSet = own?.writeSet ?? writeSetAt(part, link.text, slot, index)
    machine.install(writeSet, own)
    onInstalled(writeSet, own)
    this.catchUpAfter(part.count * length)
    budget.applied(0, writeSet.services.length)
    this.sincePause += Math.max(writeSet.entries + writeSet.dueRows, part.count * length / costOfRow)
  }

  private catchUpAfter(length: number): void {
    const { forkSoon, machine, rows } = this.with
    this.sinceCatchUp += length
    if (machine.tables !== undefined && machine.tables.readLength > readPerCatchUp) this.sincePause = Infinity
    else if (this.sinceCatchUp < Math.min(lengthPerCatchUp, rows?.lengthPerLook ?? Infinity)) return
    const { sinceCatchUp } = this
    this.sinceCatchUp = 0
    forkSoon(Effect.sync(() => rows === undefined ? machine.catchUp() : rows.installed(sinceCatchUp)))
  }

  private applyBatch(command: unknown, slot: Slot.Slot, index: number): void {
    const { budget, compactor, machine, onApplied, read = toBatch, results } = this.with
    const batch = read(command)
    if (Exit.isFailure(batch)) {
      const problem = `it is not a batch of client requests: ${Cause.prettyErrors(batch.cause)[0]?.message}`
      throw new ForeignCommand({ slot, index, problem })
    }
    const evaluation = machine.apply(
      batch.value,
      results && ((...made) => Results.check(results, slot, batch.value, ...made)),
    )
    onApplied(batch.value, evaluation)
    const { bytes = bytesIn(command), entries, length } = batch.value
    compactor.applied(length + entryLength * (1 + entries.length))
    if (evaluation !== undefined && machine.commands?.unique.hasChanged && machine.batches > 1) compactor.dropAll()
    this.sincePause += entries.length + (evaluation === undefined ? 0 : evaluation.writeSet.dueRows)
    let calls = 0
    for (const { _tag } of entries) if (_tag === "Call") calls++
    budget.applied(bytes, calls)
  }
}
