/**
 * The command that ends a view and names the next one ("Stoppable Paxos", Lamport, Malkhi and Zhou 2008).
 *
 * The log decides it like any other command. The first seal that it decides for the next view counts, so all nodes
 * agree on one successor. Later slots of that log are void. Readers of the log never see a seal.
 *
 * @module
 */
import { Option, Predicate, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import type { LogState } from "../log/state.ts"

/** The key that marks a command as a seal. */
export const key = "synod/seal"

const Seal = Schema.toCodecJson(Schema.Struct({ [key]: View.Proposal }))
const encode = Schema.encodeSync(Seal)
const decode = Schema.decodeOption(Seal)

/** The command that proposes this view. */
export const make = (next: View.Proposal): Schema.Json => encode({ [key]: next })

/** Whether a command is a seal. */
export const is = (command: Schema.Json): boolean => Predicate.hasProperty(command, key)

/** The commands of a slot, as readers see them. */
export const hide = (commands: ReadonlyArray<Schema.Json>): ReadonlyArray<Schema.Json> =>
  commands.some(is) ? commands.filter((command) => !is(command)) : commands

/** The commands of a slot that the log has to hold, seals included. */
export const commandsAt = ({ log }: Pick<LogState, "log">, slot: number): ReadonlyArray<Schema.Json> =>
  Log.get(log, slot)?.commands ?? violated(`the log has no entry at slot ${slot}`)

/** The view that follows this one, if a decided slot from `from` on has sealed it. */
export const successorOf = (view: View.View, { chosen, log }: LogState, from: number): View.View | undefined => {
  for (let slot = Math.max(from, view.start, Log.firstIndex(log)); slot < chosen; slot++) {
    for (const command of commandsAt({ log }, slot)) {
      const next = is(command) ? Option.getOrUndefined(decode(command))?.[key] : undefined
      // A seal that lost a race may be decided in a later view. It has no effect there.
      if (next?.number === view.number + 1) return { ...next, start: Slot.Slot.make(slot + 1) }
    }
  }
}
