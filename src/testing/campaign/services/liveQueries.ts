/**
 * A client that follows the read-only procedures of any services, and notes what its live queries show.
 *
 * @module
 */
import { Effect, type Scope, Stream } from "effect"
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
const looks = 4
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

/** Follows some queries, and looks at them each time that `meanwhile` has run. */
export type Follow = <E, R>(
  client: string,
  meanwhile: Effect.Effect<unknown, E, R>,
) => Effect.Effect<void, E, Exclude<R, Scope.Scope> | ReplicatedClient>

/** `undefined` if the services have nothing to read. */
export const followAtRandom = (caller: RandomCaller, journal: Journal, answers: LiveAnswers): Follow | undefined => {
  if (!caller.samples.inputs.some(({ procedure }) => procedure.isReadOnly)) return undefined
  const look = Effect.fnUntraced(function* (client: string, all: ReadonlyArray<Followed>) {
    const answered = all.filter(({ shown }) => shown !== undefined)
    const from = journal.position
    if (!(yield* Effect.isSuccess(Effect.timeout((yield* liveQueries).caughtUp, timeoutMs)))) return
    for (const { input, shown } of answered) {
      if (shown !== undefined) answers.add({ client, input, shown, from, to: journal.position, atMs: journal.nowMs })
    }
  })
  return (client, meanwhile) =>
    Effect.scoped(Effect.gen(function* () {
      const all = yield* Effect.forEach(drawQueries(caller), open)
      for (let count = 0; count < looks; count++) {
        yield* Effect.andThen(sleepAbout(minPauseMs), meanwhile)
        yield* look(client, all)
      }
    }))
}
