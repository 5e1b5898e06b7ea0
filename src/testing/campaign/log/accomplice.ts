/**
 * The client of a lying node. It proposes and makes snapshots, so that the node and its twin have something to lie about.
 * Nobody judges what it gets.
 *
 * @module
 */
import { Effect, Layer, Option, Random, Stream } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Slot from "../../../model/Slot.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { between } from "../chance.ts"
import * as Applied from "./Applied.ts"
import type { Habits } from "./LogClients.ts"

const propose = Effect.fnUntraced(function* (log: ReplicatedLogService, node: NodeId, { thinkMs }: Habits) {
  yield* Effect.sleep(yield* Random.nextBetween(0, 4 * thinkMs))
  yield* Effect.forkChild(log.propose(`${node}-${yield* between(0, 1_000_000)}`))
})

/** Reads until the log has dropped the next slot. */
const read = Effect.fnUntraced(function* (log: ReplicatedLogService, habits: Habits) {
  const snapshot = Option.getOrUndefined(yield* log.snapshot)
  let applied = snapshot === undefined ? Applied.nothing : Applied.fromParts(snapshot.parts)
  let compacted = snapshot?.end ?? Slot.Slot.make(0)
  yield* Stream.runForEach(log.decidedSlots(compacted), ({ commands, slot }) => {
    for (const [index, command] of commands.entries()) {
      applied = Applied.after(applied, { slot, index, command: String(command) })
    }
    if (!Applied.isDue(log, habits, compacted, Slot.advance(slot))) return Effect.void
    compacted = Slot.advance(slot)
    return log.compact({ end: compacted, parts: Applied.toParts(applied, habits) })
  })
})

/** Runs on a node for as long as its log does. */
export const accomplice = (node: NodeId, habits: Habits): Layer.Layer<never, never, ReplicatedLog> =>
  Layer.effectDiscard(Effect.gen(function* () {
    const log = yield* ReplicatedLog
    yield* Effect.forkScoped(Effect.forever(propose(log, node, habits)))
    yield* Effect.forkScoped(Effect.forever(Effect.catchTag(read(log, habits), "Compacted", () => Effect.sleep(1))))
  }))
