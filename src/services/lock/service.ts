/**
 * Locks as a replicated service.
 *
 * @module
 */
import { Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { NonTransactional } from "../../replicated/machine/NonTransactional.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import * as Claims from "../claims/Claims.ts"
import { deadlines, enter, giveUp, LeaseLost, onDue, renew } from "../claims/handlers.ts"
import { LimitExceeded, noRoom } from "../LimitExceeded.ts"
import type { Procedure } from "../Procedure.ts"

/** Others held the lock for as long as the caller was willing to wait. */
export class LockBusy extends Schema.TaggedError<LockBusy>()("LockBusy", { lock: Schema.String }) {
  override get message(): string {
    return `somebody else holds the lock "${this.lock}": wait longer, or try again later`
  }
}

/** A request for a lock. */
export interface Acquisition {
  readonly name: string
  /** How long the claim lasts unless it is kept alive: 100 to 2,592,000,000 ms (30 days). */
  readonly timeToLiveMs: number
  /**
   * Whether to wait in line if somebody else holds the lock. If false, the request fails with `LockBusy`. Default:
   * true.
   */
  readonly wait?: boolean | undefined
  /** A description of the owner, for people to read. */
  readonly owner?: string | undefined
  /** A random id for the claim, so that the request can be repeated safely. By default, the service draws one. */
  readonly claim?: string | undefined
}

/** The holder of a lock, and how many claims wait for it. */
export interface Held {
  readonly holder: Claims.Holder | null
  readonly waiting: number
}

/** The procedures of the lock service. */
export type Procedures =
  | Procedure<"Acquire", Acquisition, Claims.Standing, LockBusy | LimitExceeded>
  | Procedure<"KeepAlive", Claims.Claimed, Claims.Standing, LeaseLost>
  | Procedure<"Release", Claims.Claimed, void, LeaseLost>
  | Procedure<"Inspect", { readonly name: string }, Held>

type Of<Tag extends Procedures["_tag"]> = Extract<Procedures, { readonly _tag: Tag }>

/** Claims a lock. */
export const Acquire: Of<"Acquire"> = Rpc.make("Acquire", {
  payload: {
    name: Schema.String,
    timeToLiveMs: Schema.Int,
    wait: Schema.optional(Schema.Boolean),
    owner: Schema.optional(Schema.String),
    claim: Schema.optional(Schema.String),
  },
  success: Claims.Standing,
  error: Schema.Union([LockBusy, LimitExceeded]),
})

const claimed = { name: Schema.String, claim: Schema.String }

/** Restarts the lease of a claim, and returns its position. */
export const KeepAlive: Of<"KeepAlive"> = Rpc.make("KeepAlive", {
  payload: claimed,
  success: Claims.Standing,
  error: LeaseLost,
})

/** Gives up a claim, whether it holds the lock or still waits. */
export const Release: Of<"Release"> = Rpc.make("Release", {
  payload: claimed,
  error: LeaseLost,
})

/** Returns the holder of a lock. */
export const Inspect: Of<"Inspect"> = Rpc.make("Inspect", {
  payload: { name: Schema.String },
  success: Schema.Struct({ holder: Schema.NullOr(Claims.Holder), waiting: Schema.Natural }),
}).annotate(ReplicatedService.ReadOnly, true)

/** The replicated service behind `LockServer`. */
export const service: ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> = ReplicatedService
  .make("LockServer", {
    rpcs: RpcGroup.make(Acquire, KeepAlive, Release, Inspect).annotateRpcs(NonTransactional, true),
    state: Claims.Claims,
    initial: Claims.none,
    changes: Claims.Change,
    topics: Claims.topicsOf,
    onDue,
    deadlines,
    whenFull: {
      Acquire: (_, full) => noRoom(full),
      KeepAlive: () => undefined,
      Release: () => undefined,
    },
    handlers: {
      *Acquire(claims, { owner = "", wait = true, ...asked }, { index }) {
        const holder = Claims.holder(claims, asked.name)
        if (!wait && holder !== null && holder.claim !== asked.claim) return yield* new LockBusy({ lock: asked.name })
        return yield* enter(claims, { ...asked, owner }, index)
      },
      *KeepAlive(claims, claimed, { index }) {
        return yield* renew(claims, claimed, index)
      },
      *Release(claims, claimed, { index }) {
        return yield* giveUp(claims, claimed, index)
      },
      *Inspect(claims, { name }) {
        const all = Claims.on(claims, name).length
        return [claims, { holder: Claims.holder(claims, name), waiting: Math.max(0, all - 1) }]
      },
    },
  })
