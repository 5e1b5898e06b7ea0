/**
 * When a leader sends entries or parts of a snapshot again: only once it knows that they were lost.
 *
 * Time cannot tell lost data from data on a slow link, but order can. The leader numbers its heartbeats, and followers
 * return the number. If a follower answers a heartbeat that left after the data, and still lacks the data, it was lost. On a
 * link that reorders messages this may be wrong, which costs one more copy per heartbeat at most.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import type { Situation } from "../../role/Step.ts"
import type { Action } from "./Action.ts"
import type { CatchUp, Confirmed } from "./messages.ts"
import { chooses, type Counting } from "./quorums.ts"
import type { ReplicaOptions } from "./ReplicaOptions.ts"
import { include, type Lead, type Leads, type Transfer } from "./state.ts"
import { nextPart } from "./transfer.ts"

/** The field `beat` of a message. It is absent until the leader has sent its first numbered heartbeat. */
export const numbered = (beat: number = 0): { readonly beat?: number } => beat === 0 ? {} : { beat }

/** The number of the next heartbeat. */
export const nextBeat = ({ beats }: Lead, { nonces }: ReplicaOptions): number => Math.min(beats + 1, nonces - 1)

/** Whether the follower asks for something that the leader has sent, and that may still arrive. */
export const isOnItsWay = (
  state: Leads,
  { beat = state.mode.beats, first, received }: Omit<CatchUp, "_tag">,
  { from }: Situation,
): boolean => {
  const sent = state.mode.transfers.find(({ node }) => node === from.node)
  if (sent === undefined || beat >= sent.beat || first >= sent.end) return false
  return sent.parts === null || sent.end === state.snapshot.end && nextPart(state, received) < sent.parts
}

/** Notes what the leader has just sent in reply to a follower. */
export const noteSent = <Leading extends Leads>(
  state: Leading,
  sent: Pick<Transfer, "end" | "parts">,
  { from: { node } }: Situation,
  options: ReplicaOptions,
): Leading => {
  const { mode } = state
  const beat = nextBeat(mode, options)
  // A small world has no numbers for heartbeats, so it tries every repetition.
  if (beat === mode.beats) return state
  const transfers = [...mode.transfers.filter((other) => other.node !== node), { node, beat, ...sent }]
  return { ...state, mode: { ...mode, transfers } }
}

/** Notes a member that has answered the heartbeat of the probe, or a later one. */
export const noteAnswer = <Leading extends Leads>(
  state: Leading,
  { beat = state.mode.beats }: Confirmed,
  { from, members }: Situation,
): Leading => {
  const { probe } = state.mode
  if (probe === null || beat < probe.beat) return state
  return { ...state, mode: { ...state.mode, probe: { ...probe, by: include(members, probe.by, from.node) } } }
}

/**
 * Call this just before a heartbeat. If a quorum has answered the probe and slots below `overdue` are still in flight, they
 * were lost: `resend` runs for each member that has answered. Then the coming heartbeat is the next probe.
 */
export function* resendLost<Leading extends Leads & { readonly mode: { readonly overdue: Slot.Slot } }, Own>(
  state: Leading,
  situation: Situation,
  options: ReplicaOptions & Counting,
  resend: (to: Address.Address) => Action<void, Own>,
): Action<Leading, Own> {
  const { self } = situation
  const { chosen, log, mode } = state
  const { overdue, probe, transfers } = mode
  if (probe !== null && chosen < overdue) {
    if (!chooses(probe.by, situation, options)) return state
    for (const member of probe.by) {
      // A member that still catches up would drop these slots.
      const isCatchingUp = transfers.some(({ beat, node }) => node === member && beat > probe.beat)
      if (member !== self.node && !isCatchingUp) yield* resend(Address.make(member, self.role, self.instance))
    }
  }
  const end = Slot.Slot.make(Log.endIndex(log))
  const next = chosen < end ? { beat: nextBeat(mode, options), by: [self.node] } : null
  return { ...state, mode: { ...mode, overdue: end, probe: next } }
}
