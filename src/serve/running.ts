/**
 * Watches a started node until it fails or is stopped.
 *
 * @module
 */
import { Effect, Option, Stream } from "effect"
import { ReplicatedLog } from "../protocols/ReplicatedLog.ts"
import { Replica } from "../replicated/mod.ts"
import { Seat } from "./membership/Seat.ts"
import type { Protocols } from "./protocols.ts"
import type { Settings } from "./settings/settings.ts"

/** Logs the leader, and each change. */
const logLeaders = Effect.fnUntraced(function* ({ node }: Settings) {
  const log = yield* ReplicatedLog
  yield* Stream.runForEach(
    log.leaderChanges,
    (leader) =>
      Effect.flatMap(log.status, ({ reign }) =>
        Effect.logInfo(Option.match(leader, {
          onNone: () => "no leader",
          onSome: (leader) => leader === node ? `leads, ${reign}` : `follows ${leader}, ${reign}`,
        }))),
  )
})

/** Logs what a started node does, until it fails. When interrupted, a leader hands over first, if its protocol can. */
export const run = Effect.fnUntraced(function* (settings: Settings, protocols: Protocols) {
  const { failure } = yield* Replica
  const { book, conflict, noteViolation } = yield* Seat
  const { leader, resign } = yield* ReplicatedLog
  // A leader that is stopped hands over before it disconnects its clients.
  const handOver = Effect.gen(function* () {
    const { members, protocol } = book.view
    if (!protocols.some(({ handOver, name }) => name === protocol && handOver)) return
    if (members.length === 1 || !Option.contains(yield* leader, settings.node)) return
    // Logging fails if the terminal has been closed.
    yield* Effect.ignoreCause(Effect.logInfo("stops, and hands over to another leader"))
    yield* resign
  })
  return yield* Effect.raceAllFirst([failure, conflict, logLeaders(settings)]).pipe(
    Effect.tapErrorTag(
      "NodeFailed",
      ({ violation }) => violation === undefined ? Effect.void : noteViolation(violation),
    ),
    Effect.onInterrupt(() => handOver),
  )
})
