/**
 * How a full partition slows down one actor of another partition, and not the whole channel.
 *
 * A message that finds no room is taken all the same, as *overflow*, so the letters behind it arrive. The receiver answers with
 * a *hold* on the account that was full. The sender then keeps further messages of that account in their lanes, until the
 * overflow has drained.
 *
 * A hold covers one step of a chain. Overflow only leads to later steps, so two partitions do not wait for each other.
 *
 * Overflow that has failed never drains by itself. If it came from calls, the sender gets a hold that *refuses* new calls, and still
 * passes on the messages that it has accepted.
 *
 * @module
 */
import { knobs } from "../internal/knobs.ts"
import * as Table from "../model/Table.ts"
import type { Hold } from "../partitions/letters.ts"
import * as limits from "./limits.ts"
import * as Outbox from "./Outbox.ts"
import { fitsCommonRoom, inWords, Tier, tierOf } from "./Room.ts"

const overflowOf = (hops: number): string => `overflow ${hops}`

const ofFailedOverflow = "failed overflow"

/** A message whose handler has failed, as it is to be set aside. */
export const afterFailure = (entry: Outbox.Entry): Outbox.Entry =>
  entry.tier === overflowOf(0) ? { ...entry, tier: ofFailedOverflow } : entry

const hasFailedOverflow = (outbox: Outbox.Outbox, { account, hops, name }: Hold): boolean =>
  hops === 0 && new Tier(outbox, ofFailedOverflow).heldBy(account, name) > 0

/** What an outbox holds, as a multiple of its common room. */
const fillOf = (outbox: Outbox.Outbox): number => Table.weight(Table.unlocked(outbox)) / knobs.outboxWeight

/** A message from another partition, as it is to be stored, and what its sender must hold back from now on. */
export interface Admitted {
  readonly draft: Outbox.Draft
  readonly holds: ReadonlyArray<Hold>
}

/** Returns `undefined` if even the overflow has no room. A partition of an older version ignores holds, and can cause that. */
export const admit = (type: string, outbox: Outbox.Outbox, sent: Outbox.Draft): Admitted | undefined => {
  if (fitsCommonRoom(outbox, sent)) return { draft: sent, holds: [] }
  const { hops } = sent
  const draft = { ...sent, origin: Outbox.originOf(type, sent), tier: tierOf(hops, false) }
  const full = new Tier(outbox, draft.tier).take(draft)
  if (full === undefined) return { draft, holds: [] }
  if (fillOf(outbox) >= limits.maxFillForOverflow) return undefined
  const account = full === "type" ? "origin" : full
  const hold = { account, name: Outbox.accounts[account](draft), hops }
  const holds = hasFailedOverflow(outbox, hold) ? [hold, { ...hold, refuses: true } as const] : [hold]
  return { draft: { ...draft, tier: overflowOf(hops) }, holds }
}

/** Whether the receiver no longer needs a hold. */
export const isOver = (outbox: Outbox.Outbox, hold: Hold): boolean => {
  const fill = fillOf(outbox)
  if (fill < 1) return true
  if (hold.refuses) return !hasFailedOverflow(outbox, hold)
  if (fill >= limits.maxFillForFailures && hasFailedOverflow(outbox, hold)) return false
  return new Tier(outbox, overflowOf(hold.hops)).heldBy(hold.account, hold.name) === 0
}

export const isSame = (one: Hold, other: Hold): boolean =>
  one.account === other.account && one.name === other.name && one.hops === other.hops && one.refuses === other.refuses

/** Completes "too many messages …", if one of these holds covers a message. */
const coveredBy = (type: string, draft: Outbox.Draft, holds: ReadonlyArray<Hold>): string | undefined => {
  const charged = { ...draft, origin: Outbox.originOf(type, draft), tier: overflowOf(draft.hops) }
  const hold = holds.find(({ account, hops, name }) =>
    hops === draft.hops && name === Outbox.accounts[account](charged)
  )
  return hold && inWords(hold.account, charged)
}

/** Why a message must stay in its lane, if it must. */
export const reasonFor = (type: string, entry: Outbox.Entry, holds: ReadonlyArray<Hold>): string | undefined => {
  const whose = coveredBy(type, entry, holds.filter(({ refuses }) => !refuses))
  const cure = "it follows when they have drained, or an operator has discarded them"
  return whose && `too many messages ${whose} wait or are set aside in another partition; ${cure}`
}

/** Why a call cannot send a message, if it cannot. */
export const lackFor = (type: string, draft: Outbox.Draft, holds: ReadonlyArray<Hold>): string | undefined => {
  const whose = coveredBy(type, draft, holds.filter(({ refuses }) => refuses))
  return whose && `too many messages ${whose} are set aside in another partition`
}
