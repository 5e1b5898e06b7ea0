/**
 * The endpoints for locks and elections.
 *
 * @module
 */
import { Schema } from "effect"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as OpenApi from "effect/http-api/OpenApi"
import { Standing } from "../claims/Claims.ts"
import { Master, Observe } from "../election/service.ts"
import { Inspect } from "../lock/service.ts"
import { Ended } from "./events.ts"
import { leaseLost, limitExceeded, lockBusy, ofCalls, ofCluster } from "./problems.ts"

const lock = { name: Schema.String }
const claimOnLock = { ...lock, claim: Schema.String }
const election = { election: Schema.String }
const candidacy = { ...election, claim: Schema.String }
const optional = Schema.optional(Schema.String)

const described = (summary: string, description: string) => OpenApi.annotations({ summary, description })

export const LocksGroup = HttpApiGroup.make("locks").add(
  HttpApiEndpoint.get("inspect", "/v1/locks/:name", {
    params: lock,
    success: Inspect.successSchema,
    error: ofCluster,
  }).annotateMerge(described("Inspect a lock", "Returns the holder of a lock, and how many claims wait for it.")),
  HttpApiEndpoint.post("acquire", "/v1/locks/:name/claims", {
    params: lock,
    payload: Schema.Struct({
      timeToLiveMs: Schema.Int,
      wait: Schema.optional(Schema.Boolean),
      owner: optional,
      claim: optional,
    }),
    success: Standing,
    error: [lockBusy, limitExceeded, ...ofCalls],
  }).annotateMerge(
    described(
      "Claim a lock",
      "Claims a lock. The holder gets a `token`. If you have to wait, keep the claim alive until it has a token. " +
        "With `wait: false`, the request fails instead of waiting. To repeat a request safely, choose its `claim` yourself.",
    ),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/locks/:name/claims/:claim/keepalive", {
    params: claimOnLock,
    success: Standing,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(described("Keep a claim alive", "Restarts the lease of a claim, and returns its position.")),
  HttpApiEndpoint.delete("release", "/v1/locks/:name/claims/:claim", {
    params: claimOnLock,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(described("Release a lock", "Gives up a claim, whether it holds the lock or still waits.")),
).annotateMerge(OpenApi.annotations({ title: "Locks" }))

/** The events of an election: the current master, then each change. */
export const Observed = Schema.Union([
  Schema.Struct({ event: Schema.Literal("master"), data: Schema.fromJsonString(Schema.NullOr(Master)) }),
  Ended,
])

export const ElectionsGroup = HttpApiGroup.make("elections").add(
  HttpApiEndpoint.get("inspect", "/v1/elections/:election", {
    params: election,
    success: Observe.successSchema,
    error: ofCluster,
  }).annotateMerge(described("Get the master", "Returns the current master.")),
  HttpApiEndpoint.get("observe", "/v1/elections/:election/watch", {
    params: election,
    success: HttpApiSchema.StreamSse({ events: Observed }),
  }).annotateMerge(
    described("Watch the master", "Streams the current master, and then each change."),
  ),
  HttpApiEndpoint.post("campaign", "/v1/elections/:election/candidates", {
    params: election,
    payload: Schema.Struct({ candidate: Schema.String, timeToLiveMs: Schema.Int, claim: optional }),
    success: Standing,
    error: [limitExceeded, ...ofCalls],
  }).annotateMerge(
    described(
      "Stand for election",
      "Stands for election. The master gets a `token`, which is its term. The others wait in line.",
    ),
  ),
  HttpApiEndpoint.post("keepAlive", "/v1/elections/:election/candidates/:claim/keepalive", {
    params: candidacy,
    success: Standing,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(described("Keep a candidacy alive", "Restarts the lease of a candidacy, and returns its position.")),
  HttpApiEndpoint.delete("resign", "/v1/elections/:election/candidates/:claim", {
    params: candidacy,
    error: [leaseLost, ...ofCalls],
  }).annotateMerge(described("Resign", "Ends a candidacy, whether it is the master's or still waiting.")),
).annotateMerge(OpenApi.annotations({ title: "Elections" }))
