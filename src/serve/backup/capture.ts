/**
 * Takes hold of everything that a running log has decided.
 *
 * @module
 */
import { Effect, Option, Stream } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { Slot } from "../../model/Slot.ts"
import type { Decided } from "../../protocols/log/restore.ts"
import type { NodeFailed, NotConfirmed, ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"

/** How many slots to collect between two rests. */
const slotsAtOnce = 8192

const noSnapshot: Decided["snapshot"] = { end: Slot.make(0), parts: [] }

/** The latest snapshot, and the slots from there up to `end`. It waits until the node has them. */
const upTo = (log: ReplicatedLogService, end: Slot): Effect.Effect<Decided, NodeFailed> =>
  Effect.gen(function* () {
    const snapshot = Option.getOrElse(yield* log.snapshot, () => noSnapshot)
    const slots = yield* log.decidedSlots(snapshot.end).pipe(
      Stream.take(Math.max(0, end - snapshot.end)),
      Stream.map(({ commands }) => commands),
      Stream.grouped(slotsAtOnce),
      Stream.tap(({ length }) => length === slotsAtOnce ? rest : Effect.void),
      Stream.flattenIterable,
      Stream.runCollect,
    )
    return { snapshot, slots }
  }).pipe(
    // A later snapshot has replaced some of the slots meanwhile.
    Effect.catchTag("Compacted", () => upTo(log, end)),
  )

/**
 * A snapshot and the slots after it, with every command that anybody knew to be decided before this call. Both never
 * change, so this copies only references, and the log may go on and compact while they are written out.
 */
export const capture = (log: ReplicatedLogService): Effect.Effect<Decided, NotConfirmed | NodeFailed> =>
  Effect.flatMap(log.readIndex, (end) => upTo(log, end))
