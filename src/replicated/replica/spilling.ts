/**
 * Keeps the log out of the heap while a snapshot is copied. That can take minutes, in which neither its sender nor its receiver can
 * drop a slot. The protocol and its readers share each slot's list of commands, so a getter in that list frees a command for all.
 *
 * @module
 */
import { Effect, type Schema } from "effect"
import type { RowStores } from "../../model/RowStore.ts"
import type { Slot } from "../../model/Slot.ts"
import type { Source } from "../../model/Text.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { bytesIn } from "./TextSize.ts"

/** Most snapshots are stored or read sooner. */
const delayMs = 2000

/** A getter takes about half of this. */
const minBytes = 1024

const getterOf = (read: Source) => (): Schema.Json => JSON.parse(read())

/** Returns the bytes that it has freed. The list of a user's protocol may be frozen. */
const spill = (commands: ReadonlyArray<unknown>, at: number, stores: RowStores): number => {
  const { value, writable } = { ...Object.getOwnPropertyDescriptor(commands, at) }
  const bytes = writable === true && Array.isArray(value) ? bytesIn(value.slice(1)) : 0
  if (bytes < minBytes) return 0
  Object.defineProperty(commands, at, { get: getterOf(stores.spill(JSON.stringify(value))) })
  return bytes
}

/** Does some work. If that takes long, the write sets from a slot on go to the disk until it ends. */
export const spillingDuring = <A, E>(
  work: Effect.Effect<A, E>,
  from: Slot,
  { log, stores }: { readonly log: ReplicatedLogService; readonly stores: RowStores },
  onFreed: (bytes: number) => void,
): Effect.Effect<A, E> => {
  const follow = log.follow(from, ({ commands }) => {
    for (const at of commands.keys()) onFreed(spill(commands, at, stores))
    return false
  })
  // If the slots are gone, nothing is left to free. If the node has failed, the applier reports it.
  return Effect.raceFirst(work, Effect.catch(Effect.delay(follow, delayMs), () => Effect.never))
}
