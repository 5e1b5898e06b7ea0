/**
 * Locks: the replicated service, and a client that holds a lock while a scope is open.
 *
 * @module
 */
import { Duration, Effect, Schema, type Scope } from "effect"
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

/** Others held the lock for as long as the caller was willing to wait. */
export class LockBusy extends Schema.TaggedError<LockBusy>()("LockBusy", { lock: Schema.String }) {
  override get message(): string {
    return `somebody else holds the lock "${this.lock}": wait longer, or try again later`
  }
}

const Acquisition = Schema.Struct({
  name: Schema.String,
  /** How long the claim lasts unless it is kept alive: 100 to 2,592,000,000 ms (30 days). */
  timeToLiveMs: Schema.Int,
  /**
   * Whether to wait in line if somebody else holds the lock. If false, the request fails with `LockBusy`. Default:
   * true.
   */
  wait: Schema.optional(Schema.Boolean),
  /** A description of the owner, for people to read. */
  owner: Schema.optional(Schema.String),
  /** A random id for the claim, so that the request can be repeated safely. By default, the service draws one. */
  claim: Schema.optional(Schema.String),
})
/** A request for a lock. */
export type Acquisition = typeof Acquisition.Type

/** The holder of a lock, and how many claims wait for it. */
export const Held = Schema.Struct({ holder: Schema.NullOr(Claims.Holder), waiting: Schema.Natural })
export type Held = typeof Held.Type

const Procedures = RpcGroup.make(
  Rpc.make("Acquire", {
    payload: Acquisition,
    success: Claims.Standing,
    error: Schema.Union([LockBusy, LimitExceeded]),
  }),
  Rpc.make("KeepAlive", { payload: Claims.Claimed, success: Claims.Standing, error: LeaseLost }),
  Rpc.make("Release", { payload: Claims.Claimed, success: Schema.Void, error: LeaseLost }),
  Rpc.make("Inspect", { payload: { name: Schema.String }, success: Held }).annotate(ReplicatedService.ReadOnly, true),
).annotateRpcs(NonTransactional, true)
/** The procedures of the lock service. */
export type Procedures = RpcGroup.Rpcs<typeof Procedures>

/** The replicated service behind `LockServer`. */
const service: ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> = ReplicatedService
  .make("LockServer", {
    ...definition,
    rpcs: Procedures,
    whenFull: { Acquire: (_, full) => noRoom(full), KeepAlive: () => undefined, Release: () => undefined },
    handlers: {
      *Acquire(claims, { owner = "", wait = true, ...asked }, call) {
        const holder = Claims.holder(claims, asked.name)
        if (!wait && holder !== null && holder.claim !== asked.claim) return yield* new LockBusy({ lock: asked.name })
        return yield* enter(claims, { ...asked, owner }, call)
      },
      KeepAlive: renew,
      Release: giveUp,
      *Inspect(claims, { name }) {
        const all = Claims.on(claims, name).length
        return [claims, { holder: Claims.holder(claims, name), waiting: Math.max(0, all - 1) }]
      },
    },
  })

// ---------------------------------------------------------------------------------------------------------------------
// The client.

/** The options for waiting for a lock and holding it. */
export interface Options {
  /**
   * How long a dead holder blocks the others. A live one renews its lease three times in this period. With a short
   * period, the lock is lost sooner when the cluster cannot be reached. Default: 10 seconds.
   */
  readonly timeToLive?: Duration.Input
  /** How long to wait before failing with `LockBusy`. With 0, does not wait. Default: forever. */
  readonly wait?: Duration.Input
  /** A description of the holder, for people to read. */
  readonly owner?: string
}

/** Why a lock is not, or no longer, held. */
export type LockError = LockBusy | LeaseLost | LimitExceeded | CallError | WatchError

/** The procedures of the lock service, and locks with a scope. */
export interface LockServer extends ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> {
  /**
   * Takes a lock and holds it until the scope closes. Requests are served in order. Watch `lost` yourself, or use
   * `withLock`.
   */
  readonly lock: (name: string, options?: Options) => Effect.Effect<Holding, LockError, ReplicatedClient | Scope.Scope>
  /**
   * Runs an effect while holding a lock. If the lock is lost, the effect is interrupted and this fails with
   * `LeaseLost`.
   */
  readonly withLock: (name: string, options?: Options) => <A, E, R>(
    use: Effect.Effect<A, E, R> | ((lock: Holding) => Effect.Effect<A, E, R>),
  ) => Effect.Effect<A, E | LockError, R | ReplicatedClient>
}

const lock: LockServer["lock"] = Effect.fnUntraced(
  function* (name, options = {}) {
    checkOptions("LockServer.lock", options, { timeToLive: "duration", wait: "duration", owner: "string" })
    const { owner, timeToLive = "10 seconds", wait = Duration.infinity } = options
    const client = yield* service.client
    const waits = Duration.toMillis(wait) > 0
    const asked = { name, timeToLiveMs: Duration.toMillis(timeToLive), wait: waits, owner }
    return yield* hold({
      name,
      timeToLive: Duration.fromInputUnsafe(timeToLive),
      join: ({ claim }) => client.Acquire({ ...asked, claim }),
      keepAlive: client.KeepAlive,
      giveUp: client.Release,
      watch: service.watch,
    }).pipe(Effect.timeoutOrElse({
      duration: waits ? wait : Duration.infinity,
      orElse: () => Effect.fail(new LockBusy({ lock: name })),
    }))
  },
)

/**
 * Replicated locks by name.
 *
 * @example
 * ```ts
 * import { LockServer } from "@synod/synod"
 * import { Effect } from "effect"
 *
 * const report = LockServer.withLock("report", { wait: "5 seconds" })(({ token }) =>
 *   Effect.log(`writing the report with fencing token ${token}`)
 * )
 * ```
 */
export const LockServer: LockServer = {
  ...service,
  lock,
  withLock: (name, options) => (use) => whileHolding(lock(name, options), use),
}
