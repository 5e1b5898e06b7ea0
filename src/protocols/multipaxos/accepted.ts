/**
 * The entries that a replica has accepted. Slots may be accepted in any order, so a log may have holes.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { invariant } from "../../role/invariant.ts"
import { type Entry, hasSameCommands } from "../log/Entry.ts"
import type { LogState } from "../log/state.ts"

/** Stands in a slot in which nothing was accepted, below one in which something was. */
export const hole: Entry = { ballot: Ballot.zero, commands: [] }

/** The log with `entry` at `slot`, and with holes in the slots between its old end and there. */
export const put = (log: Log.Log<Entry>, slot: Slot.Slot, entry: Entry): Log.Log<Entry> => {
  if (slot < Log.endIndex(log)) return Log.set(log, slot, entry)
  let filled = log
  while (Log.endIndex(filled) < slot) filled = Log.append(filled, hole)
  return Log.append(filled, entry)
}

/**
 * The log after the replica has accepted an entry. A ballot proposes one thing per slot, and every ballot proposes again what is
 * chosen (PMS 2.2, P2b). That includes the slots which a snapshot has replaced.
 */
export const withAccepted = (
  { chosen, log }: Pick<LogState, "chosen" | "log">,
  slot: Slot.Slot,
  entry: Entry,
): Log.Log<Entry> => {
  if (slot < Log.firstIndex(log)) return log
  const held = Log.get(log, slot)
  if (held === undefined) return put(log, slot, entry)
  const proposes = () => `ballot ${Ballot.format(entry.ballot)} proposes`
  if (Ballot.equals(held.ballot, entry.ballot)) {
    invariant(hasSameCommands(held, entry), () => `${proposes()} two different things for slot ${slot}`)
    return log
  }
  invariant(
    slot >= chosen || hasSameCommands(held, entry),
    () => `slot ${slot} is decided, but ${proposes()} something else`,
  )
  return put(log, slot, entry)
}

/** Whether one entry was accepted in a higher ballot than another. */
export const isHigher = (one: Entry, other: Entry): boolean => Ballot.isLessThan(other.ballot, one.ballot)

/** The log with each of these entries, the first at slot `first`, that outranks the entry there. */
export const putHighest = (
  log: Log.Log<Entry>,
  first: Slot.Slot,
  entries: ReadonlyArray<Entry>,
  outranks: typeof isHigher = isHigher,
): Log.Log<Entry> => {
  let highest = log
  for (const [offset, entry] of entries.entries()) {
    const slot = Slot.advance(first, offset)
    if (slot < Log.firstIndex(log)) continue
    const held = Log.get(highest, slot)
    if (held === undefined || outranks(entry, held)) highest = put(highest, slot, entry)
  }
  return highest
}
