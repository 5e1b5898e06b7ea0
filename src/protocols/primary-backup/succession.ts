/**
 * Which view follows which. The view service and the members that decide by Paxos apply the same rules.
 *
 * @module
 */
import type { Ping } from "./messages.ts"
import type { Roster } from "./Roster.ts"
import { includes, isSame, type View } from "./View.ts"

/** The settings by which the views of a group change. */
export interface Policy {
  /** How many backups a view has, if enough servers are alive. */
  readonly backups: number
  /** A server that misses this many pings in a row is taken for dead. */
  readonly missedPings: number
}

const highestFirst = ({ viewstamp: a }: Ping, { viewstamp: b }: Ping): number => b.view - a.view || b.slot - a.slot

/**
 * The view after `view`, if one is due and the sender of `ping` is to be its primary. Only the next primary's own ping
 * changes the view, because a view whose primary is dead before it begins can never be left.
 */
export const nextView = (view: View, ping: Ping, roster: Roster, wanted: number): View | undefined => {
  // The primary is in step once it has acknowledged the view, and a backup once that primary has given it the whole
  // state. So no view is left before it is acknowledged, and no backup is promoted while it copies.
  const isInStep = ({ viewstamp }: Ping) => viewstamp.view === view.number
  if (!isInStep(ping)) return undefined
  if (ping.leaves === true && !isSame(ping.server, view.primary)) return undefined
  if (view.primary === null) return { number: 1, primary: ping.server, backups: [] }

  const alive = roster.map((one) => one.ping)
  const primary = alive.filter(({ server }) => isSame(server, view.primary))
  const backups = view.backups.flatMap((backup) => alive.filter(({ server }) => isSame(server, backup)))
  const idle = alive.filter(({ server }) => !includes(view, server)).toSorted(highestFirst)

  // The primary goes on if it serves, or is about to. Otherwise the backup with the highest viewstamp takes over.
  // Without such a backup, the group waits until the primary is back.
  const [successor] = [
    ...primary.filter((last) => last.serves || !isInStep(last)),
    ...backups.filter((last) => isInStep(last) && last.leaves !== true).toSorted(highestFirst),
    ...primary,
  ]
  if (successor === undefined || !isSame(successor.server, ping.server)) return undefined

  const next = [...backups, ...idle, ...primary].filter((one) => one !== successor && one.leaves !== true).slice(
    0,
    wanted,
  )
  const isUnchanged = ping.serves && next.length === view.backups.length && next.every((one) => backups.includes(one))
  return isUnchanged
    ? undefined
    : { number: view.number + 1, primary: ping.server, backups: next.map(({ server }) => server) }
}
