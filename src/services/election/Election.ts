/**
 * Elects a master, who stays in office while a scope is open and the cluster knows that it is alive.
 *
 * @module
 */
import { Duration, Effect, type Scope, Stream } from "effect"
import type { CallError, WatchError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedService } from "../../replicated/ReplicatedService.ts"
import { type Change, type Claims, ofThing } from "../claims/Claims.ts"
import type { LeaseLost } from "../claims/handlers.ts"
import { hold, type Holding, whileHolding } from "../claims/hold.ts"
import type { LimitExceeded } from "../LimitExceeded.ts"
import { type Master, masterOf, type Procedures, service } from "./service.ts"

/** The options of a candidate. */
export interface Options {
  /**
   * How long a dead master blocks the others. A live one renews its lease three times in this period. Default: 10
   * seconds.
   */
  readonly timeToLive?: Duration.Input
}

/** Why a candidate is not, or no longer, the master. */
export type ElectionError = LeaseLost | LimitExceeded | CallError | WatchError

/** Elections by name. */
export interface Election extends ReplicatedService<Procedures, Claims, Change> {
  /**
   * Waits until this candidate is the master, and keeps it in office until the scope closes. Watch `lost` yourself, or
   * use `campaign`. `token` is the term.
   */
  readonly office: (
    election: string,
    candidate: string,
    options?: Options,
  ) => Effect.Effect<Holding, ElectionError, ReplicatedClient | Scope.Scope>
  /**
   * Runs an effect while this candidate is the master. If it loses the office, the effect is interrupted and this fails
   * with `LeaseLost`.
   */
  readonly campaign: (election: string, candidate: string, options?: Options) => <A, E, R>(
    use: Effect.Effect<A, E, R> | ((office: Holding) => Effect.Effect<A, E, R>),
  ) => Effect.Effect<A, E | ElectionError, R | ReplicatedClient>
  /**
   * Streams the current master (`null` if there is none), and then each change. After a long disconnection, some
   * changes may be missing.
   */
  readonly observe: (
    election: string,
  ) => Stream.Stream<Master | null, CallError, ReplicatedClient>
}

const office: Election["office"] = Effect.fnUntraced(
  function* (election, candidate, { timeToLive = "10 seconds" } = {}) {
    const client = yield* service.client
    const asked = { election, candidate, timeToLiveMs: Duration.toMillis(timeToLive) }
    return yield* hold({
      name: election,
      timeToLive: Duration.fromInputUnsafe(timeToLive),
      join: ({ claim }) => client.Campaign({ ...asked, claim }),
      keepAlive: ({ claim }) => client.KeepAlive({ election, claim }),
      giveUp: ({ claim }) => client.Resign({ election, claim }),
      watch: service.watch,
    })
  },
)

const observe: Election["observe"] = (election) =>
  Stream.unwrap(Effect.gen(function* () {
    const { master, next } = yield* (yield* service.client).Observe({ election })
    const changes = service.watch({ from: next, topics: ofThing(election) }).pipe(
      Stream.map(({ changes }) => changes.map(({ holder }) => masterOf(holder))),
      Stream.flattenIterable,
    )
    return Stream.concat(Stream.succeed(master), changes)
  })).pipe(Stream.catchTag("ChangesCompacted", () => observe(election)))

/**
 * Elections by name. The master's term is a fencing token.
 *
 * @example
 * ```ts
 * import { Election } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * const lead = Election.campaign("scheduler", "10.0.0.1:8080")(({ token }) => Effect.log(`master in term ${token}`))
 * ```
 */
export const Election: Election = {
  ...service,
  office,
  observe,
  campaign: (election, candidate, options) => (use) => whileHolding(office(election, candidate, options), use),
}
