/**
 * How a full partition slows down one actor of another partition, and not the whole channel.
 *
 * A message that finds no room is taken all the same, as *overflow*, so the letters behind it arrive. The receiver answers with
 * a *hold* on the account that was full. The sender then keeps further messages of that account in their lanes, until the
 * overflow has drained.
 *
 * A hold covers one step of a chain. Overflow only leads to later steps, so two partitions do not wait for each other.
 *
 * @module
 */
import { knobs } from "../internal/knobs.ts"
import * as Table from "../model/Table.ts"
import type { Hold } from "../services/partitions/letters.ts"
import * as limits from "./limits.ts"
import * as Outbox from "./Outbox.ts"
import { fitsCommonRoom, inWords, Tier, tierOf } from "./Room.ts"

const overflowOf = (hops: number): string => `overflow ${hops}`

/** What an outbox holds, as a multiple of its common room. */
const fillOf = (outbox: Outbox.Outbox): number => Table.weight(Table.unlocked(outbox)) / knobs.outboxWeight

/** A message from another partition, as it is to be stored, and what its sender must hold back from now on. */
export interface Admitted {
  readonly draft: Outbox.Draft
  readonly hold?: Hold
}

/** Returns `undefined` if even the overflow has no room. A partition of an older version ignores holds, and can cause that. */
export const admit = (type: string, outbox: Outbox.Outbox, sent: Outbox.Draft): Admitted | undefined => {
  if (fitsCommonRoom(outbox, sent)) return { draft: sent }
  const { hops } = sent
  const draft = { ...sent, origin: Outbox.originOf(type, sent), tier: tierOf(hops, false) }
  const full = new Tier(outbox, draft.tier).take(draft)
  if (full === undefined) return { draft }
  if (fillOf(outbox) >= limits.maxFillForOverflow) return undefined
  const account = full === "type" ? "origin" : full
  return { draft: { ...draft, tier: overflowOf(hops) }, hold: { account, name: Outbox.accounts[account](draft), hops } }
}

/** Whether the receiver no longer needs a hold. */
export const isOver = (outbox: Outbox.Outbox, { account, hops, name }: Hold): boolean =>
  fillOf(outbox) < 1 || new Tier(outbox, overflowOf(hops)).heldBy(account, name) === 0

export const isSame = (one: Hold, other: Hold): boolean =>
  one.account === other.account && one.name === other.name && one.hops === other.hops

/** Why a message must stay in its lane, if one of these holds covers it. */
export const reasonFor = (type: string, entry: Outbox.Entry, holds: ReadonlyArray<Hold>): string | undefined => {
  const charged = { ...entry, origin: Outbox.originOf(type, entry), tier: overflowOf(entry.hops) }
  const hold = holds.find(({ account, hops, name }) =>
    hops === entry.hops && name === Outbox.accounts[account](charged)
  )
  return hold &&
    `too many messages ${inWords(hold.account, charged)} wait in another partition; it follows when they have drained`
}
