/**
 * Claims on named things, such as locks. The first claim on a thing holds it, and the others wait in order of arrival.
 * Each claim has its own lease, so that neither a dead holder nor a dead waiter blocks the others.
 *
 * Each new holder gets a fencing token: the service's index at that change, which is higher than the token of any
 * earlier holder. A resource that the claim protects must reject tokens lower than the highest that it has seen.
 *
 * @module
 */
import { Option, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import { unchecked } from "../../model/storable/Storable.ts"
import * as Table from "../../model/Table.ts"
import * as Leases from "../Leases.ts"
import { claimOverhead } from "../limits.ts"

const Claim = Schema.Struct({ claim: Schema.String, owner: Schema.String })
/** A claim, and a description of its owner. */
export type Claim = typeof Claim.Type

const Line = Schema.Struct({
  name: Schema.String,
  /** The fencing token of the first claim. */
  token: Schema.Natural,
  claims: Schema.Array(Claim),
})
/** The claims on one thing. There is at least one, and the first holds the thing. */
export type Line = typeof Line.Type

/** The name of a thing, and of a claim on it. */
export const Claimed = Schema.Struct({ name: Schema.String, claim: Schema.String })
export type Claimed = typeof Claimed.Type

/** How much a claim adds to the weight of its line. Its lease contains the names of the thing and the claim twice. */
export const lengthOf = (name: string, { claim, owner }: Claim): number =>
  3 * (name.length + claim.length) + owner.length + claimOverhead

const Lines = Table.schema(Line, {
  key: ({ name }) => name,
  weight: ({ claims, name }) => claims.reduce((sum, claim) => sum + lengthOf(name, claim), 0),
  protected: true,
})
const Granted = Leases.schema(Claimed)

/**
 * All claims.
 *
 * It is `unchecked`, since its contents have passed the Schemas of payloads, and no handler mutates them.
 */
export const Claims = Schema.Struct({
  /** The weight of the lines is about the size of all claims in a snapshot, in UTF-16 units, if no character needs escaping. */
  lines: Lines,
  leases: Granted,
}).annotate(unchecked)
export type Claims = typeof Claims.Type

/** No claims. */
export const none: Claims = { lines: Table.empty(Lines), leases: Table.empty(Granted) }

/** The claim that holds a thing, with its fencing token. */
export const Holder = Schema.Struct({ ...Claim.fields, token: Schema.Natural }).annotate({ identifier: "Holder" })
export type Holder = typeof Holder.Type

/** A thing has a new holder, or none. */
export const Change = Schema.Struct({ name: Schema.String, holder: Schema.NullOr(Holder) })
export type Change = typeof Change.Type

/** The topic of changes to a thing's holder. */
export const ofThing = (name: string): string => `thing ${name}`

/** The topic of the change that makes a claim the holder. */
export const ofClaim = (claim: string): string => `claim ${claim}`

export const topicsOf = ({ holder, name }: Change): ReadonlyArray<string> =>
  holder === null ? [ofThing(name)] : [ofThing(name), ofClaim(holder.claim)]

/** The current position of a claim. */
export const Standing = Schema.Struct({
  claim: Schema.String,
  /** The fencing token if the claim holds the thing, or `null` while it waits. */
  token: Schema.NullOr(Schema.Natural),
  /** The number of claims ahead of it. */
  ahead: Schema.Natural,
  /** Watch from this index to see all later changes. */
  next: Schema.Natural,
}).annotate({ identifier: "Standing" })
export type Standing = typeof Standing.Type

/** The claims after an event, with the changes. */
export type Settled = readonly [claims: Claims, changes: ReadonlyArray<Change>]

const leaseOf = ({ claim, name }: Claimed): string => JSON.stringify([name, claim])

const lineOf = ({ lines }: Claims, name: string): Line | undefined => Option.getOrUndefined(Table.get(lines, name))

/** The claims on a thing, in order. */
export const on = (all: Claims, name: string): ReadonlyArray<Claim> => lineOf(all, name)?.claims ?? []

export const holder = (all: Claims, name: string): Holder | null => {
  const line = lineOf(all, name)
  if (line === undefined) return null
  return { ...line.claims[0] ?? violated("a line without claims was kept"), token: line.token }
}

/** The position of a claim, or `undefined` if it does not exist or has ended. */
export const standing = (all: Claims, { claim, name }: Claimed, next: number): Standing | undefined => {
  const line = lineOf(all, name)
  const ahead = line?.claims.findIndex((one) => one.claim === claim) ?? -1
  if (line === undefined || ahead === -1) return
  return { claim, token: ahead === 0 ? line.token : null, ahead, next }
}

/** Replaces the claims on a thing. If the first claim is a new one, it becomes the holder. */
const settle = (all: Claims, name: string, claims: ReadonlyArray<Claim>, index: number): Settled => {
  const { lines } = all
  const before = lineOf(all, name)
  const [first] = claims
  if (first === undefined) return [{ ...all, lines: Table.remove(lines, name) }, [{ name, holder: null }]]
  const isSame = before?.claims[0]?.claim === first.claim
  const token = isSame ? before.token : index
  const after = { ...all, lines: Table.set(lines, { name, token, claims }) }
  return [after, isSame ? [] : [{ name, holder: { ...first, token } }]]
}

/** Adds a claim at the end of the line, with a lease of this length. */
export const join = (
  all: Claims,
  { claim, name, owner }: Claim & Claimed,
  timeToLiveMs: number,
  nowMs: number,
  index: number,
): Settled => {
  const leases = Leases.grant(all.leases, leaseOf({ name, claim }), timeToLiveMs, nowMs, { name, claim })
  return settle({ ...all, leases }, name, [...on(all, name), { claim, owner }], index)
}

/** Restarts the lease of a claim. */
export const keepAlive = (all: Claims, claimed: Claimed, nowMs: number): Claims => ({
  ...all,
  leases: Leases.keepAlive(all.leases, leaseOf(claimed), nowMs),
})

/** Removes claims on one thing. */
const withdraw = (all: Claims, name: string, gone: ReadonlySet<string>, index: number): Settled => {
  const leases = Table.removeMany(all.leases, Array.from(gone, (claim) => leaseOf({ name, claim })))
  return settle({ ...all, leases }, name, on(all, name).filter(({ claim }) => !gone.has(claim)), index)
}

export const leave = (all: Claims, { claim, name }: Claimed, index: number): Settled =>
  withdraw(all, name, new Set([claim]), index)

/** Removes the expired claims on a thing, and only then chooses a new holder among the rest. */
export const expire = (all: Claims, name: string, nowMs: number, index: number): Settled => {
  const isOver = (claim: string) =>
    Option.exists(Table.get(all.leases, leaseOf({ name, claim })), ({ expiresAtMs }) => expiresAtMs <= nowMs)
  return withdraw(all, name, new Set(on(all, name).map(({ claim }) => claim).filter(isOver)), index)
}

/** Removes the expired claims on all things, in the order in which their first claims have expired. */
export const expireAll = (all: Claims, nowMs: number, index: number): Settled => {
  const names = new Set(Array.from(Table.range(all.leases, { index: "due", lte: nowMs }), ({ holds }) => holds.name))
  const changes: Array<Change> = []
  let left = all
  for (const name of names) {
    const [settled, made] = expire(left, name, nowMs, index)
    left = settled
    changes.push(...made)
  }
  return [left, changes]
}
