/** Logs that mislead the services on them. */
import { Effect, type Schema } from "effect"
import type { ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import { toCommands, toPart, toWriteSet } from "../../src/replicated/machine/log/Chain.ts"
import * as Image from "../../src/replicated/machine/snapshot/Image.ts"

type Log = ReplicatedLogService

/** Snapshots whose sessions have lost their answers. */
export const forgetful = (log: Log): Log => ({
  ...log,
  compact: ({ parts, ...snapshot }) => {
    const { sessions, ...image } = Image.decode(parts)
    const forgotten = sessions.map((session) => ({ ...session, answers: [] }))
    return log.compact({ ...snapshot, parts: Image.encode({ ...image, sessions: forgotten }) })
  },
})

/** A read index covers only what its own node knows to be decided. */
export const unasked = (log: Log): Log => ({
  ...log,
  readIndex: Effect.map(log.status, ({ decided }) => decided),
})

const withoutAnswers = (command: Schema.Json): ReadonlyArray<Schema.Json> => {
  const part = toPart(command)
  if (part?.count !== 1) return [command]
  const writeSet = toWriteSet(part, part.text)
  return toCommands(
    { ...writeSet, clients: writeSet.clients.filter(({ _tag }) => _tag !== "Kept") },
    part.after,
    Infinity,
  )
}

/** Followers keep no answers. So when a client repeats a call at the next leader, it counts as two calls. */
export const undistinguished = (log: Log): Log => ({
  ...log,
  follow: (from, take) =>
    log.follow(from, ({ commands, slot }) => take({ slot, commands: commands.flatMap(withoutAnswers) })),
})
