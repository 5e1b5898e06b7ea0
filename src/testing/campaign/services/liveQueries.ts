/**
 * A client that follows the read-only procedures of any services, and notes what its live queries show.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import { liveQueries } from "../../../replicated/client/live/sources.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import { sleepAbout } from "../chance.ts"
import type { Journal } from "./audit/Journal.ts"
import type { LiveAnswers } from "./audit/LiveAnswers.ts"
import type { Input, RandomCaller } from "./randomCalls.ts"
import { providing } from "./Suite.ts"
import { timeoutMs } from "./Workload.ts"

/** How often the client looks at its queries before it opens others, and the least average pause between two looks. */
const looks = 6
const minPauseMs = 20

/** An open query. It shows nothing before its first answer, and after its end. */
interface Followed {
  readonly input: Input
  shown: messages.Exit | undefined
}

const open = Effect.fnUntraced(function* (input: Input) {
  const { live } = yield* ReplicatedClient
  const followed: Followed = { input, shown: undefined }
  const show = (exit: messages.Exit | undefined) =>
    Effect.sync(() => followed.shown = exit?._tag === "Success" ? exit : undefined)
  const answers = Stream.runForEach(live(providing(input.call, input.provided)), show)
  yield* Effect.forkScoped(Effect.andThen(Effect.ignore(answers), show(undefined)))
  return followed
})

/** One query of each read-only procedure, with the values that the calls use. */
const drawQueries = (caller: RandomCaller): ReadonlyArray<Input> => {
  const { dice, inputs } = caller.samples
  const reads = Map.groupBy(inputs.filter(({ procedure }) => procedure.isReadOnly), ({ procedure }) => procedure)
  return Array.from(reads.values(), (own) => caller.next(own[dice.below(own.length)]))
}

/** Opens queries, looks at them after each `pause`, and then opens others. It never ends. */
export const followAtRandom = (caller: RandomCaller, journal: Journal, answers: LiveAnswers) =>
  Effect.fnUntraced(
    function* (client: string, pause: Effect.Effect<void>) {
      const all = yield* Effect.forEach(drawQueries(caller), open)
      if (all.length === 0) return yield* Effect.never
      const { caughtUp } = yield* liveQueries
      for (let look = 0; look < looks; look++) {
        yield* Effect.andThen(sleepAbout(minPauseMs), pause)
        const answered = all.filter(({ shown }) => shown !== undefined)
        const from = journal.position
        if (!(yield* Effect.isSuccess(Effect.timeout(caughtUp, timeoutMs)))) continue
        for (const { input, shown } of answered) {
          if (shown === undefined) continue
          answers.add({ client, input, shown, from, to: journal.position, atMs: journal.nowMs })
        }
      }
    },
    Effect.scoped,
    (round) => Effect.forever(round),
  )
