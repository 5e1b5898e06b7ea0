/**
 * Elections: the replicated service, and a client that stays the master while a scope is open and the cluster knows
 * that it is alive. The first candidate is the master, and the others wait in line.
 *
 * @module
 */
import { Duration, Effect, Schema, type Scope, Stream } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { checkOptions } from "../../internal/options.ts"
import type { CallError, WatchError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { NonTransactional } from "../../replicated/machine/service/annotations.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import * as Claims from "../claims/Claims.ts"
import { definition, enter, giveUp, LeaseLost, renew } from "../claims/handlers.ts"
import { hold, type Holding, whileHolding } from "../claims/hold.ts"
import { LimitExceeded, noRoom } from "../LimitExceeded.ts"

const Candidacy = Schema.Struct({
  election: Schema.String,
  /** What others should know about this candidate, such as its address. */
  candidate: Schema.String,
  /** How long the candidacy lasts unless it is kept alive: 100 to 2,592,000,000 ms (30 days). */
  timeToLiveMs: Schema.Int,
  /** A random id for the candidacy, so that the request can be repeated safely. By default, the service draws one. */
  claim: Schema.optional(Schema.String),
})
/** A request to stand for election. */
export type Candidacy = typeof Candidacy.Type

const Candidate = Schema.Struct({ election: Schema.String, claim: Schema.String })
/** The name of an election, and of a candidacy in it. */
export type Candidate = typeof Candidate.Type

/** The master and its term. */
export const Master = Schema.Struct({
  candidate: Schema.String,
  /** Rises with each new master. It is a fencing token. */
  term: Schema.Natural,
}).annotate({ identifier: "Master" })
export type Master = typeof Master.Type

/** The current master, and the index from which to watch later changes. */
export const Observed = Schema.Struct({ master: Schema.NullOr(Master), next: Schema.Natural })
export type Observed = typeof Observed.Type

const Procedures = RpcGroup.make(
  Rpc.make("Campaign", { payload: Candidacy, success: Claims.Standing, error: LimitExceeded }),
  Rpc.make("KeepAlive", { payload: Candidate, success: Claims.Standing, error: LeaseLost }),
  Rpc.make("Resign", { payload: Candidate, success: Schema.Void, error: LeaseLost }),
  Rpc.make("Observe", { payload: { election: Schema.String }, success: Observed })
    .annotate(ReplicatedService.ReadOnly, true),
).annotateRpcs(NonTransactional, true)
/** The procedures of the election service. */
export type Procedures = RpcGroup.Rpcs<typeof Procedures>

/** The holder of an election's claim is its master, and the token is the term. */
const masterOf = (holder: Claims.Holder | null): Master | null =>
  holder === null ? null : { candidate: holder.owner, term: holder.token }

/** The replicated service behind `Election`. */
const service: ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> = ReplicatedService
  .make("Election", {
    ...definition,
    rpcs: Procedures,
    whenFull: { Campaign: (_, full) => noRoom(full), KeepAlive: () => undefined, Resign: () => undefined },
    handlers: {
      Campaign: (claims, { candidate, claim, election, timeToLiveMs }, call) =>
        enter(claims, { name: election, owner: candidate, claim, timeToLiveMs }, call),
      KeepAlive: (claims, { claim, election }, call) => renew(claims, { name: election, claim }, call),
      Resign: (claims, { claim, election }, call) => giveUp(claims, { name: election, claim }, call),
      *Observe(claims, { election }, { index }) {
        return [claims, { master: masterOf(Claims.holder(claims, election)), next: index }]
      },
    },
  })

// ---------------------------------------------------------------------------------------------------------------------
// The client.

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
export interface Election extends ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> {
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
  function* (election, candidate, options = {}) {
    checkOptions("Election", options, { timeToLive: "duration" })
    const { timeToLive = "10 seconds" } = options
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
    const changes = service.watch({ from: next, topics: Claims.ofThing(election) }).pipe(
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
