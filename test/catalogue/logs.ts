/** Logs that mislead the services on them. */
import { Effect, type Schema } from "effect"
import type { ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import { toBatch, toCommand } from "../../src/replicated/machine/commands/packing.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"

type Log = ReplicatedLogService

/** Snapshots whose sessions have lost their answers. */
export const forgetful = (log: Log): Log => ({
  ...log,
  compact: ({ end, parts }) => {
    const { sessions, ...image } = Image.decode(parts)
    const forgotten = sessions.map((session) => ({ ...session, answers: [] }))
    return log.compact({ end, parts: Image.encode({ ...image, sessions: forgotten }) })
  },
})

/** A read index covers only what its own node knows to be decided. */
export const unasked = (log: Log): Log => ({
  ...log,
  readIndex: Effect.map(log.status, ({ decided }) => decided),
})

/** The most batches per slot, and the most entries per batch. */
const most = 1000

/** Numbers an entry by its position, so that no two look the same to a session. */
const renumber = (position: number, command: Schema.Json): Schema.Json => {
  const batch = Effect.runSync(toBatch(command))
  const entries = batch.entries.map((entry, index) => {
    const request = position * most + index
    return entry._tag === "Call" ? { ...entry, request, settled: request } : entry
  })
  return toCommand({ ...batch, entries })
}

/** When a client has repeated a call and both copies are in the log, they count as two calls. */
export const undistinguished = (log: Log): Log => ({
  ...log,
  follow: (from, take) =>
    log.follow(
      from,
      ({ commands, slot }) =>
        take({ slot, commands: commands.map((command, index) => renumber(slot * most + index, command)) }),
    ),
})
