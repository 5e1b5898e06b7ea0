/**
 * What locks and elections share as services: their state, and the handlers that make, keep and give up a claim.
 *
 * @module
 */
import { Clock, Schema } from "effect"
import * as Table from "../../model/Table.ts"
import type { Call, Deadlines, OnDue, Outcome, Program } from "../../replicated/ReplicatedService.ts"
import { freshId } from "../Leases.ts"
import { check, type LimitExceeded } from "../LimitExceeded.ts"
import { claimsOfName, lengthOfClaims, nameLength, ownerLength, timeToLive } from "../limits.ts"
import * as Claims from "./Claims.ts"

/**
 * A claim has ended, because its lease expired or it was given up. Or the cluster could not confirm in time that it
 * still holds.
 */
export class LeaseLost extends Schema.TaggedError<LeaseLost>()("LeaseLost", {
  on: Schema.String,
  claim: Schema.String,
}) {
  override get message(): string {
    return `the claim on "${this.on}" has ended or was not confirmed in time: stop the work that depends on it, and claim again`
  }
}

/** The error for a claim that has ended. */
export const lostLease = ({ claim, name }: Claims.Claimed): LeaseLost => new LeaseLost({ on: name, claim })

/** A request to claim a thing. */
interface Asked {
  readonly name: string
  readonly owner: string
  readonly timeToLiveMs: number
  /**
   * A random id that the caller has drawn for the claim. If the claim exists, it is kept alive instead of made again.
   */
  readonly claim?: string | undefined
}

/** Claims a thing, behind earlier claims. */
export function* enter(
  claims: Claims.Claims,
  { name, owner, timeToLiveMs, claim: drawn }: Asked,
  { index }: Call,
): Program<Outcome<Claims.Claims, Claims.Standing, Claims.Change>, LimitExceeded> {
  yield* check(nameLength, name.length)
  yield* check(ownerLength, owner.length)
  yield* check(timeToLive, timeToLiveMs)
  const claim = drawn ?? (yield* freshId)
  yield* check(nameLength, claim.length)
  const nowMs = yield* Clock.currentTimeMillis
  const known = Claims.standing(claims, { name, claim }, index)
  if (known !== undefined) return [Claims.keepAlive(claims, { name, claim }, nowMs), known]
  const line = Claims.on(claims, name).length
  yield* check(claimsOfName, line + 1)
  yield* check(lengthOfClaims, Table.weight(claims.lines) + Claims.lengthOf(name, { claim, owner }))
  const [joined, changes] = Claims.join(claims, { name, claim, owner }, timeToLiveMs, nowMs, index)
  return [joined, { claim, token: line === 0 ? index : null, ahead: line, next: index }, changes]
}

/** Restarts the lease of a claim, and returns its position. */
export function* renew(
  claims: Claims.Claims,
  claimed: Claims.Claimed,
  { index }: Call,
): Program<Outcome<Claims.Claims, Claims.Standing, Claims.Change>, LeaseLost> {
  const standing = Claims.standing(claims, claimed, index)
  if (standing === undefined) return yield* lostLease(claimed)
  return [Claims.keepAlive(claims, claimed, yield* Clock.currentTimeMillis), standing]
}

/** Gives up a claim, whether it holds its thing or still waits. */
export function* giveUp(
  claims: Claims.Claims,
  claimed: Claims.Claimed,
  { index }: Call,
): Program<Outcome<Claims.Claims, void, Claims.Change>, LeaseLost> {
  if (Claims.standing(claims, claimed, index) === undefined) return yield* lostLease(claimed)
  const [left, changes] = Claims.leave(claims, claimed, index)
  return [left, undefined, changes]
}

/** Removes claims when their leases expire. */
const onDue: OnDue<Claims.Claims, Claims.Change> = {
  *leases(claims, { holds }, { index }) {
    return Claims.expire(claims, holds.name, yield* Clock.currentTimeMillis, index)
  },
}

/** Removes expired claims in entries under older rules, which removed all at once. */
const deadlines: Deadlines<Claims.Claims, Claims.Change> = {
  isReplaced: true,
  next: ({ leases }) => Table.nextDueMs(leases),
  *onDue(claims, { index }) {
    return Claims.expireAll(claims, yield* Clock.currentTimeMillis, index)
  },
}

/** A service with claims, apart from its procedures. */
export const definition = {
  state: Claims.Claims,
  initial: Claims.none,
  changes: Claims.Change,
  topics: Claims.topicsOf,
  onDue,
  deadlines,
}
