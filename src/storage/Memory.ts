/**
 * A disk in memory. It survives its node, but a crash of the node loses all writes that were not synced.
 *
 * @module
 */
import { type Duration, Effect } from "effect"
import * as Log from "../model/Log.ts"
import type { Contents, StorageError, StorageService, Write } from "./contract.ts"

/** A disk in memory. */
export interface MemoryDisk {
  readonly storage: StorageService
  /** Loses all unsynced writes, like a crash of the node. A sync that is under way never returns. */
  readonly crash: Effect.Effect<void>
}

type ChangeLog = Extract<Write, { readonly _tag: "ChangeLog" }>

/** Cuts the log to the bounds of the change. If the log now begins earlier, adds the new entries in front. */
const withBoundsOf = (log: Log.Log<unknown>, { endIndex, firstIndex, writes }: ChangeLog): Log.Log<unknown> => {
  const kept = Log.truncateFrom(log, endIndex)
  if (Log.isEmpty(kept)) return Log.empty(firstIndex)
  const head = writes.filter(({ index }) => index < Log.firstIndex(kept)).map(({ value }) => value)
  return head.length > 0 ? Log.fromIterable([...head, ...kept], firstIndex) : Log.dropBefore(kept, firstIndex)
}

const change = (log: Log.Log<unknown>, write: ChangeLog): Log.Log<unknown> =>
  write.writes.reduce(
    (changed, { index, value }) =>
      index < Log.endIndex(changed) ? Log.set(changed, index, value) : Log.append(changed, value),
    withBoundsOf(log, write),
  )

/** The durable contents of a disk. */
class Platter {
  private readonly cells = new Map<string, unknown>()
  private readonly logs = new Map<string, Log.Log<unknown>>()

  apply(write: Write): void {
    if (write._tag === "ChangeLog") this.logs.set(write.log, change(this.logs.get(write.log) ?? Log.empty(), write))
    else if (write.value === undefined) this.cells.delete(write.cell)
    else this.cells.set(write.cell, write.value)
  }

  contents(): Contents {
    const logs = Array.from(
      this.logs,
      ([name, log]) => [name, { firstIndex: Log.firstIndex(log), entries: Array.from(log) }] as const,
    )
    return { cells: new Map(this.cells), logs: new Map(logs) }
  }
}

/** The behaviour of a disk, which may have faults. */
export interface Behaviour {
  /** Every sync waits for this. */
  readonly wait: Effect.Effect<void>
  /** Decides the outcome of a sync. */
  readonly settle: (writes: ReadonlyArray<Write>) => Settled
}

/** The outcome of a sync. */
export interface Settled {
  /** The writes that have become durable. */
  readonly durable: ReadonlyArray<Write>
  /** The result that the caller gets. */
  readonly told: Effect.Effect<void, StorageError>
}

/** A disk with a given behaviour. */
export interface BehavingDisk {
  readonly storage: StorageService
  /** The durable contents. */
  readonly contents: () => Contents
  /** Loses all unsynced writes, like a crash of the node. A sync that is under way never returns. */
  readonly crash: () => void
}

/** Makes an empty disk with this behaviour. */
export const diskThat = ({ settle, wait }: Behaviour): BehavingDisk => {
  const platter = new Platter()
  const waiting: Array<Write> = []
  /** How many writes no longer wait, because they are durable or a crash has lost them. */
  let gone = 0
  let crashes = 0
  const takeUpTo = (count: number): ReadonlyArray<Write> => {
    const taken = waiting.splice(0, count - gone)
    gone += taken.length
    return taken
  }
  return {
    contents: () => platter.contents(),
    storage: {
      load: Effect.sync(() => platter.contents()),
      write: (writes) => {
        for (const write of writes) waiting.push(write)
      },
      sync: Effect.suspend(() => {
        const upTo = gone + waiting.length
        const life = crashes
        return Effect.flatMap(wait, () => {
          if (life !== crashes) return Effect.never
          const { durable, told } = settle(takeUpTo(upTo))
          for (const write of durable) platter.apply(write)
          return told
        })
      }),
      deletesCells: true,
    },
    crash: () => {
      crashes++
      takeUpTo(Infinity)
    },
  }
}

/** Makes an empty disk. Each sync takes `syncTime` (default: no time). */
export const makeDisk = (options?: { readonly syncTime?: Duration.Input }): MemoryDisk => {
  const wait = options?.syncTime === undefined ? Effect.void : Effect.sleep(options.syncTime)
  const { crash, storage } = diskThat({ wait, settle: (writes) => ({ durable: writes, told: Effect.void }) })
  return { storage, crash: Effect.sync(crash) }
}
