/**
 * A client that follows the read-only procedures of any services, and notes what its live queries show.
 *
 * @module
 */
import { Effect, type Scope, Stream } from "effect"
import { liveQueries } from "../../../replicated/client/live/sources.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { propsOf } from "../../../replicated/machine/service/annotations.ts"
import type * as messages from "../../../replicated/wire/messages.ts"
import { sleepAbout } from "../chance.ts"
import type { Calls } from "./audit/Calls.ts"
import type { Journal } from "./audit/Journal.ts"
import type { LiveAnswers, Query } from "./audit/LiveAnswers.ts"
import type { Input, RandomCaller } from "./randomCalls.ts"
import { providing, readsOf, type Suite } from "./Suite.ts"
import { timeoutMs } from "./Workload.ts"

/** How often the client looks at its queries before it opens others, and the least average pause between two looks. */
const looks = 4
const minPauseMs = 20

/** An open query. It shows nothing before its first answer, and after its end. */
interface Followed {
  readonly query: Query
  shown: messages.Exit | undefined
}

const open = Effect.fnUntraced(function* (query: Query) {
  const { live } = yield* ReplicatedClient
  const followed: Followed = { query, shown: undefined }
  const show = (exit: messages.Exit | undefined) =>
    Effect.sync(() => followed.shown = exit?._tag === "Success" ? exit : undefined)
  const answers = Stream.runForEach(live(providing(query.call, query.provided)), show)
  yield* Effect.forkScoped(Effect.andThen(Effect.ignore(answers), show(undefined)))
  return followed
})

/** One query of each read-only procedure, with the values that the calls use. */
const drawQueries = ({ followed }: Suite, caller: RandomCaller): ReadonlyArray<Query> => {
  const { dice, inputs } = caller.samples
  const isFollowed = ({ procedure, service }: Input) =>
    procedure.isReadOnly && followed.some(({ name }) => name === service.name)
  const reads = Map.groupBy(inputs.filter(isFollowed), ({ procedure }) => procedure)
  return Array.from(reads.values(), (own) => caller.next(own[dice.below(own.length)]))
}

/** The latest reads of a workload. Its middleware runs, and may change an answer, so those with any are left out. */
const repeatQueries = ({ followed }: Suite, { latestReads }: Calls): ReadonlyArray<Query> =>
  followed.flatMap((service) =>
    [...service.rpcs.requests.values()]
      .filter((rpc) => readsOf(service).includes(rpc._tag) && propsOf(rpc).middlewares.size === 0)
      .flatMap(({ _tag }) => latestReads.get(`${service.name}.${_tag}`) ?? [])
      .map((call) => ({ call, provided: undefined }))
  )

/** What a day records. */
export interface Records {
  readonly calls: Calls
  readonly journal: Journal
  readonly liveAnswers: LiveAnswers
}

/** Follows some queries, and looks at them each time that `meanwhile` has run. */
export type Follow = <E, R>(
  client: string,
  meanwhile: Effect.Effect<unknown, E, R>,
) => Effect.Effect<void, E, Exclude<R, Scope.Scope> | ReplicatedClient>

/** Follows what `caller` draws, or else what the workload reads. `undefined` if the services have nothing to read. */
export const followOf = (suite: Suite, caller: RandomCaller | undefined, records: Records): Follow | undefined => {
  const { calls, journal, liveAnswers } = records
  if (suite.followed.flatMap(readsOf).length === 0) return undefined
  const choose = () => caller === undefined ? repeatQueries(suite, calls) : drawQueries(suite, caller)
  const look = Effect.fnUntraced(function* (client: string, all: ReadonlyArray<Followed>) {
    const answered = all.filter(({ shown }) => shown !== undefined)
    const from = journal.position
    if (!(yield* Effect.isSuccess(Effect.timeout((yield* liveQueries).caughtUp, timeoutMs)))) return
    for (const { query, shown } of answered) {
      if (shown !== undefined) {
        liveAnswers.add({ client, query, shown, from, to: journal.position, atMs: journal.nowMs })
      }
    }
  })
  return (client, meanwhile) =>
    Effect.scoped(Effect.gen(function* () {
      const all = yield* Effect.forEach(choose(), open)
      for (let count = 0; count < looks; count++) {
        yield* Effect.andThen(sleepAbout(minPauseMs), meanwhile)
        yield* look(client, all)
      }
    }))
}
