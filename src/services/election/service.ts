/**
 * Elections as a replicated service.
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
export const Campaign: Of<"Campaign"> = Rpc.make("Campaign", {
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
export const KeepAlive: Of<"KeepAlive"> = Rpc.make("KeepAlive", {
  payload: candidate,
  success: Claims.Standing,
  error: LeaseLost,
})

/** Ends a candidacy, whether it is the master's or still waiting. */
export const Resign: Of<"Resign"> = Rpc.make("Resign", {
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
export const masterOf = (holder: Claims.Holder | null): Master | null =>
  holder === null ? null : { candidate: holder.owner, term: holder.token }

/** The replicated service behind `Election`. */
export const service: ReplicatedService.ReplicatedService<Procedures, Claims.Claims, Claims.Change> = ReplicatedService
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
