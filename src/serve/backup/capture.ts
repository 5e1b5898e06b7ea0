/**
 * Takes hold of everything that a running log has decided.
 *
 * @module
 */
import { Effect, Option, Stream } from "effect"
import { rest } from "../../internal/time/rest.ts"
import type { Attachment } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import type { Decided } from "../../protocols/log/restore.ts"
import type { NodeFailed, NotConfirmed, ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"

/** How many slots to collect between two rests. */
const slotsAtOnce = 8192

const noSnapshot: Decided["snapshot"] = { end: Slot.make(0), parts: [] }

/** Keeps a checkpoint for as long as a backup may need it, and returns a way to read its parts. */
export type Hold = (attachment: Attachment) => (index: number) => string

/** What a backup is made of. */
export interface Captured extends Decided {
  /** The parts of the snapshot's checkpoint. */
  readonly attached?: { readonly parts: number; readonly read: (index: number) => string }
}

const held = (log: ReplicatedLogService, hold: Hold | undefined): Effect.Effect<Omit<Captured, "slots">> =>
  Effect.map(log.snapshot, (latest) => {
    if (Option.isNone(latest)) return { snapshot: noSnapshot }
    const { attachment, ...snapshot } = latest.value
    if (attachment === undefined) return { snapshot }
    if (hold === undefined) throw new Error("a snapshot has a checkpoint, but its disk has no store of rows")
    return { snapshot, attached: { parts: attachment.parts, read: hold(attachment) } }
  })

/** The latest snapshot, and the slots from there up to `end`. It waits until the node has them. */
const upTo = (log: ReplicatedLogService, end: Slot, hold: Hold | undefined): Effect.Effect<Captured, NodeFailed> =>
  Effect.gen(function* () {
    const { snapshot, ...more } = yield* held(log, hold)
    const slots = yield* log.decidedSlots(snapshot.end).pipe(
      Stream.take(Math.max(0, end - snapshot.end)),
      Stream.map(({ commands }) => commands),
      Stream.grouped(slotsAtOnce),
      Stream.tap(({ length }) => length === slotsAtOnce ? rest : Effect.void),
      Stream.flattenIterable,
      Stream.runCollect,
    )
    return { snapshot, slots, ...more }
  }).pipe(
    // A later snapshot has replaced some of the slots meanwhile.
    Effect.catchTag("Compacted", () => upTo(log, end, hold)),
  )

/**
 * A snapshot and the slots after it, with every command that anybody knew to be decided before this call. Both never
 * change, so this copies only references, and the log may go on and compact while they are written out.
 */
export const capture = (log: ReplicatedLogService, hold?: Hold): Effect.Effect<Captured, NotConfirmed | NodeFailed> =>
  Effect.flatMap(log.readIndex, (end) => upTo(log, end, hold))
