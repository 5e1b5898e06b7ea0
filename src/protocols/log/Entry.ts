/**
 * The entries of a log, one per slot.
 *
 * @module
 */
import { Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import * as Ballot from "../../model/Ballot.ts"
import { CheckedJson } from "../../model/Json.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import * as Log from "../../model/Log.ts"
import type { Slot } from "../../model/Slot.ts"
import type { ReplicaOptions } from "./settings.ts"

/** The commands in a slot, in order, and the leadership in which they were proposed. A no-op has no commands. */
export const Entry = Schema.Struct({ ballot: Ballot.Ballot, commands: Schema.Array(CheckedJson) })
export type Entry = typeof Entry.Type

/** The entry in a slot that the log must hold. */
export const entryAt = (log: Log.Log<Entry>, slot: number): Entry =>
  Log.get(log, slot) ??
    violated(`the log lacks slot ${slot}: it begins at ${Log.firstIndex(log)} and ends at ${Log.endIndex(log)}`)

/** Whether both hold the same commands, as a disk or the network would carry them. */
export const hasSameCommands = (one: Pick<Entry, "commands">, other: Pick<Entry, "commands">): boolean =>
  one.commands === other.commands || JSON.stringify(one.commands) === JSON.stringify(other.commands)

/** The length of an entry as `JsonLength` counts, with its ballot. */
export const lengthOf = ({ commands }: Pick<Entry, "commands">): number => 32 + JsonLength.ofAll(commands)

/** The entries of [first, end) that fit into one message. At least one, if the log holds any. */
export const fitting = (
  log: Log.Log<Entry>,
  first: Slot,
  end: number,
  { maxMessageLength, maxTransfer }: Pick<ReplicaOptions, "maxMessageLength" | "maxTransfer">,
): ReadonlyArray<Entry> => {
  const entries = Log.slice(log, first, Math.min(end, first + maxTransfer))
  return entries.slice(0, JsonLength.fitting(entries, lengthOf, maxMessageLength))
}
