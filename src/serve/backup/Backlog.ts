/**
 * The decided slots that an archive still lacks. They stay here when a snapshot replaces them in the log.
 *
 * @module
 */
import { Effect } from "effect"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Log from "../../model/Log.ts"
import { Slot } from "../../model/Slot.ts"
import type { NodeFailed, ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import type { Commands } from "./format.ts"

/** About the memory that a slot takes. */
export const lengthOf = (commands: Commands): number => 128 + JsonLength.ofAll(commands)

/** How many slots to take before other work has a turn. */
const slotsAtOnce = 256

/** Beyond its limit, it drops the oldest slots. So all backlogs of a node share their commands with the longest one. */
export class Backlog {
  private slots: Log.Log<{ readonly commands: Commands; readonly lengthBefore: number }> = Log.empty()
  /** The length of all slots that it has ever taken. */
  private taken = 0
  private readonly maxLength: number

  constructor(maxLength: number) {
    this.maxLength = maxLength
  }

  /** Takes the slots of a log as they are decided. */
  follow(log: ReplicatedLogService): Effect.Effect<never, NodeFailed> {
    const take = Effect.suspend(() =>
      log.follow(Slot.make(Log.endIndex(this.slots)), ({ commands, slot }) => {
        if (slot === Log.endIndex(this.slots)) this.add(commands)
        return slot % slotsAtOnce !== 0
      })
    )
    return Effect.forever(Effect.catchTag(take, "Compacted", ({ first }) => Effect.sync(() => this.dropBefore(first))))
  }

  dropBefore(slot: number): void {
    this.slots = Log.dropBefore(this.slots, Math.max(slot, Log.firstIndex(this.slots)))
  }

  /** The slots [from, to), as far as it has them; `undefined` if it lacks the first. */
  slice(from: number, to: number): ReadonlyArray<Commands> | undefined {
    return Log.get(this.slots, from) && Log.slice(this.slots, from, to).map(({ commands }) => commands)
  }

  private get length(): number {
    const oldest = Log.get(this.slots, Log.firstIndex(this.slots))
    return oldest === undefined ? 0 : this.taken - oldest.lengthBefore
  }

  private add(commands: Commands): void {
    this.slots = Log.append(this.slots, { commands, lengthBefore: this.taken })
    this.taken += lengthOf(commands)
    while (this.length > this.maxLength) this.dropBefore(Log.firstIndex(this.slots) + 1)
  }
}
