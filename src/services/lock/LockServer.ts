/**
 * Locks that are held while a scope is open.
 *
 * @module
 */
import { Duration, Effect, type Scope } from "effect"
import type { CallError, WatchError } from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedService } from "../../replicated/ReplicatedService.ts"
import type { Change, Claims } from "../claims/Claims.ts"
import type { LeaseLost } from "../claims/handlers.ts"
import { hold, type Holding, whileHolding } from "../claims/hold.ts"
import type { LimitExceeded } from "../LimitExceeded.ts"
import { LockBusy, type Procedures, service } from "./service.ts"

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
export interface LockServer extends ReplicatedService<Procedures, Claims, Change> {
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
  function* (name, { owner, timeToLive = "10 seconds", wait = Duration.infinity } = {}) {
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
