/**
 * Live queries over several partitions. Each runs at its owner, and follows its actor when that moves. Only the answers of
 * one partition are of one moment.
 *
 * @module
 */
import { Array as Arr, Deferred, Effect, Stream } from "effect"
import { violated } from "../../internal/invariant.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Exit } from "../../replicated/wire/calls.ts"
import type { Procedure } from "../../replicated/client/calls.ts"
import type { QueryError } from "../../replicated/client/errors.ts"
import { afterTurn } from "../../replicated/client/live/turn.ts"
import type { Follow } from "../../replicated/client/live/View.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import { maxHints, type Router } from "./Router.ts"

type Answers = Stream.Stream<ReadonlyArray<Exit>, QueryError>

const queriesOf = ({ liveQueries }: Client) => liveQueries ?? violated("the client of a partition has no live queries")

/** The latest answers to queries, each from the client at the same position. */
const zipped = (procedures: ReadonlyArray<Procedure>, clients: ReadonlyArray<Client>): Answers => {
  const streams = Array.from(new Set(clients), (client) => {
    const own = procedures.filter((_, at) => clients[at] === client)
    return Stream.map(queriesOf(client).all((follow) => follow(own)), (exits) => Arr.zip(own, exits))
  })
  return Stream.zipLatestAll(...streams).pipe(
    Stream.map((groups) => new Map(groups.flat())),
    Stream.map((exits) => procedures.map((one) => exits.get(one) ?? violated("a query has no answer"))),
    Stream.buffer({ capacity: 1, strategy: "sliding" }),
  )
}

/** The queries behind one stream. */
interface Wanted {
  procedures: ReadonlyArray<Procedure>
  onChange: Follow | undefined
  last: ReadonlyArray<Exit> | undefined
  /** How many hints have come since the last answer. */
  hints: number
}

/** The live queries of a client. */
export class RoutedQueries {
  /** How often a stream has begun again elsewhere. */
  private moves = 0
  private readonly router: Router
  private readonly turn: Effect.Effect<void>

  constructor(router: Router, after: Timers["after"]) {
    this.router = router
    this.turn = Effect.callback((resume) => Effect.sync(afterTurn(after, () => resume(Effect.void))))
  }

  readonly all = (begin: (follow: Follow) => void): Answers =>
    Stream.suspend(() => {
      const wanted: Wanted = { procedures: [], onChange: undefined, last: undefined, hints: 0 }
      begin((procedures) => {
        wanted.procedures = procedures
        wanted.last = undefined
        wanted.onChange?.(procedures)
      })
      return Stream.filter(this.answersTo(wanted), (exits) => {
        // A new owner begins with the present answers, which the reader may have already.
        const isRepeated = wanted.hints > 0 && JSON.stringify(exits) === JSON.stringify(wanted.last)
        wanted.hints = 0
        wanted.last = exits
        return !isRepeated
      })
    })

  /** A query that has moved meanwhile has yet to catch up at its new owner. */
  readonly caughtUp: Effect.Effect<void> = Effect.suspend(() => {
    const { moves, router } = this
    const all = Effect.forEach(router.clients, (client) => queriesOf(client).caughtUp, { concurrency: "unbounded" })
    const again = Effect.suspend(() => this.moves === moves ? Effect.void : this.caughtUp)
    return Effect.flatMap(all, () => router.directory.length === 0 ? Effect.void : Effect.andThen(this.turn, again))
  })

  private answersTo(wanted: Wanted): Answers {
    const [{ router }, { procedures }] = [this, wanted]
    const clients = Effect.forEach(procedures, (procedure) => router.clientFor(procedure))
    const answers = Effect.map(
      clients,
      (all) =>
        new Set(all).size > 1
          ? this.fromSeveral(wanted, procedures, all)
          : queriesOf(all[0] ?? router.first).all((follow) => (wanted.onChange = follow)(wanted.procedures)),
    )
    const follows = (error: QueryError) =>
      wanted.hints++ < maxHints && router.follows(error, procedures.length === 1 ? procedures[0] : undefined)
    return Stream.catchIf(Stream.unwrap(answers), follows, (error) => {
      this.moves++
      return Stream.unwrap(Effect.map(this.locate(procedures, error), () => this.answersTo(wanted)))
    })
  }

  /** A hint does not say which query it is for. If this program gives none of them its bucket, each is asked by itself. */
  private locate(procedures: Wanted["procedures"], error: QueryError): Effect.Effect<void, QueryError> {
    const { router } = this
    const bucket = error._tag === "Unavailable" ? error.moved?.bucket : undefined
    if (typeof bucket !== "number" || procedures.some((one) => router.bucketOf(one) === bucket)) return Effect.void
    const ask = (one: Procedure) => router.send(one, (client) => client.query(one, "linearizable"))
    return Effect.forEach(procedures, ask, { concurrency: "unbounded", discard: true })
  }

  /** Other queries may have other owners, so any change begins anew. */
  private fromSeveral(wanted: Wanted, procedures: Wanted["procedures"], clients: ReadonlyArray<Client>): Answers {
    const changed = Deferred.makeUnsafe<void>()
    wanted.onChange = () => void Deferred.doneUnsafe(changed, Effect.void)
    return zipped(procedures, clients).pipe(
      Stream.interruptWhen(Deferred.await(changed)),
      Stream.takeWhile(() => wanted.procedures === procedures),
      Stream.concat(Stream.suspend(() => this.answersTo(wanted))),
    )
  }
}
