/**
 * Elects a master, who stays in office while a scope is open and the cluster knows that it is alive.
 *
 * @module
 */
import { Duration, Effect, Schema, type Scope, Stream } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type { CallError, WatchError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { NonTransactional } from "../../replicated/machine/annotations.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import * as Claims from "../claims/Claims.ts"
import { type Change, ofThing } from "../claims/Claims.ts"
import { deadlines, enter, giveUp, LeaseLost, onDue, renew } from "../claims/handlers.ts"
import { hold, type Holding, whileHolding } from "../claims/hold.ts"
import { LimitExceeded, noRoom } from "../LimitExceeded.ts"
import type { Procedure } from "../Procedure.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Elections as a replicated service.

/** A request to stand for election. */
export interface Candidacy {
  readonly election: string
  /** What others should know about this candidate, such as its address. */
  readonly candidate: string
  /** How long the candidacy lasts unless it is kept alive: 100 to 2,592,000,000 ms (30 days). */
  readonly timeToLiveMs: number
  /** A random id for the candidacy, so that the request can be repeated safely. By default, the service draws one. */
  readonly claim?: string | undefined
}

/** The name of an election, and of a candidacy in it. */
export interface Candidate {
  readonly election: string
  readonly claim: string
}

/** The current master, and the index from which to watch later changes. */
export interface Observed {
  readonly master: Master | null
  readonly next: number
}

/** The procedures of the election service. */
export type Procedures =
  | Procedure<"Campaign", Candidacy, Claims.Standing, LimitExceeded>
  | Procedure<"KeepAlive", Candidate, Claims.Standing, LeaseLost>
  | Procedure<"Resign", Candidate, void, LeaseLost>
  | Procedure<"Observe", { readonly election: string }, Observed>

type Of<Tag extends Procedures["_tag"]> = Extract<Procedures, { readonly _tag: Tag }>

/** Stands for election. The first candidate is the master, and the others wait in line. */
const Campaign: Of<"Campaign"> = Rpc.make("Campaign", {
  payload: {
    election: Schema.String,
    candidate: Schema.String,
    timeToLiveMs: Schema.Int,
    claim: Schema.optional(Schema.String),
  },
  success: Claims.Standing,
  error: LimitExceeded,
})

const candidate = { election: Schema.String, claim: Schema.String }

/** Restarts the lease of a candidacy, and returns its position. */
const KeepAlive: Of<"KeepAlive"> = Rpc.make("KeepAlive", {
  payload: candidate,
  success: Claims.Standing,
  error: LeaseLost,
})

/** Ends a candidacy, whether it is the master's or still waiting. */
const Resign: Of<"Resign"> = Rpc.make("Resign", {
  payload: candidate,
  error: LeaseLost,
})

/** The master and its term. */
export const Master = Schema.Struct({
  candidate: Schema.String,
  /** Rises with each new master. It is a fencing token. */
  term: Schema.Natural,
}).annotate({ identifier: "Master" })
export type Master = typeof Master.Type

/** Returns the current master. */
export const Observe: Of<"Observe"> = Rpc.make("Observe", {
  payload: { election: Schema.String },
  success: Schema.Struct({ master: Schema.NullOr(Master), next: Schema.Natural }),
}).annotate(ReplicatedService.ReadOnly, true)

/** The holder of an election's claim is its master, and the token is the term. */
const masterOf = (holder: Claims.Holder | null): Master | null =>
  holder === null ? null : { candidate: holder.owner, term: holder.token }

/** The replicated service behind `Election`. */
const service: ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> = ReplicatedService
  .make("Election", {
    rpcs: RpcGroup.make(Campaign, KeepAlive, Resign, Observe).annotateRpcs(NonTransactional, true),
    state: Claims.Claims,
    initial: Claims.none,
    changes: Claims.Change,
    topics: Claims.topicsOf,
    onDue,
    deadlines,
    whenFull: {
      Campaign: (_, full) => noRoom(full),
      KeepAlive: () => undefined,
      Resign: () => undefined,
    },
    handlers: {
      *Campaign(claims, { candidate, claim, election, timeToLiveMs }, { index }) {
        return yield* enter(claims, { name: election, owner: candidate, claim, timeToLiveMs }, index)
      },
      *KeepAlive(claims, { claim, election }, { index }) {
        return yield* renew(claims, { name: election, claim }, index)
      },
      *Resign(claims, { claim, election }, { index }) {
        return yield* giveUp(claims, { name: election, claim }, index)
      },
      *Observe(claims, { election }, { index }) {
        return [claims, { master: masterOf(Claims.holder(claims, election)), next: index }]
      },
    },
  })

// ---------------------------------------------------------------------------------------------------------------------
// Elects a master, who stays in office while a scope is open and the cluster knows that it is alive.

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
export interface Election extends ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Change> {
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
