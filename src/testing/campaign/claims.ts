/**
 * The situations that the subjects of logs and services should reach, by the claims of their protocol. It loads no
 * simulation, so a program can list its subjects cheaply.
 *
 * @module
 */
import { allPropose, type LogClaims } from "../../protocols/Claims.ts"
import { Situations } from "./Situations.ts"
import type { Stage, Subject } from "./Subject.ts"

/** The situations that a campaign of any protocol for a log should reach. */
export const logSituations = [
  "a new leader while slots are in flight",
  "a slot proposed again in a higher ballot",
  "a leader that steps down before another takes over",
  "a leader that hands over",
  "a snapshot installed by a replica that was behind",
  "a vote lost with a disk and regained",
] as const

/** The situations that a campaign of any service should reach on the client's side. */
const clientSituations = [
  "a call retried on another node",
  "a client that lost its connection to a node",
] as const

const losesDisks = ({ disksThatMayBeLost, sizes }: LogClaims): boolean =>
  disksThatMayBeLost(Math.min(Math.max(5, sizes.least), sizes.most)) > 0

const hasLeader = (claims: LogClaims): boolean => !allPropose(claims)

const hasSnapshots = ({ snapshots = true }: LogClaims): boolean => snapshots

/** The situations that only some protocols can reach. */
const needs: { readonly [situation: string]: (claims: LogClaims) => boolean } = {
  "a new leader while slots are in flight": hasLeader,
  "a slot proposed again in a higher ballot": hasLeader,
  "a leader that steps down before another takes over": hasLeader,
  "a proposal refused because there was no leader": hasLeader,
  "a batch that was decided after its leader had resigned": hasLeader,
  // Only a log with a leader has views.
  "a learner that became a member": hasLeader,
  "a change of protocol": hasLeader,
  "a change of members or protocol while a transaction was open": hasLeader,
  "a leader that was removed": hasLeader,
  "a command that was interrupted, and finished by itself": hasLeader,
  "a command that was corrected": hasLeader,
  "a member that moved to another address": (claims) => hasLeader(claims) && claims.failOver,
  "a cluster that got its id after an upgrade from the last release": hasLeader,
  // A log without a leader need not refuse any.
  "a proposal refused because too many were waiting": hasLeader,
  "a snapshot installed by a replica that was behind": (claims) =>
    hasSnapshots(claims) && (hasLeader(claims) || claims.failOver),
  "a reader that restarted from a snapshot": hasSnapshots,
  "a leader that hands over": ({ failOver, handOver }) => failOver && handOver,
  "a vote lost with a disk and regained": losesDisks,
  "an old copy of a stopped node's disk that was refused": losesDisks,
  "an old copy of a running node's disk that was refused": losesDisks,
  "a vote regained while no client called": losesDisks,
  "a read index given": ({ reads }) => reads !== "none",
}

/** The situations that a protocol with these claims can reach. */
export const reachable = (claims: LogClaims, situations: ReadonlyArray<string>): ReadonlyArray<string> =>
  situations.filter((situation) => needs[situation]?.(claims) ?? true)

/** The claims of a service that should also reach these situations. */
export const serviceClaims = (situations: ReadonlyArray<string>): Omit<Subject, "draw" | "name"> => ({
  kind: "service",
  bears: ["crash", "omission", "timing"],
  situations: [...logSituations, ...clientSituations, ...situations],
})

// ---------------------------------------------------------------------------------------------------------------------
// The situations that days of the deployed node should reach.

/** The situations that a campaign of any service should reach, besides those of its log and its clients. */
export const nodeSituations = [
  "a crash before the cluster was founded",
  "a call that a node passed on",
  "a vote regained while no client called",
  "a learner that became a member",
  "a change of protocol",
  "a leader that was removed",
  "a command that was interrupted, and finished by itself",
  "a command that was corrected",
  "a member that moved to another address",
  "a call refused because a node was full",
  "a node that caught up over a slow link, under reads",
  "an old copy of a stopped node's disk that was refused",
  "an old copy of a running node's disk that was refused",
  "a stranger at a member's address that was refused",
  "a node of a second cluster with the same name and members that was refused",
  "a cluster that got its id after an upgrade from the last release",
] as const

export type NodeSituation = typeof nodeSituations[number]

/** A stage that ignores the situations which its subject has not declared, such as the rarer ones of views. */
export const ignoringUndeclared = (stage: Stage): Stage => {
  const declared = new Set(Object.keys(stage.situations.counts))
  const reached = (name: string) => declared.has(name) ? stage.situations.reached(name) : undefined
  const { exceeded, violated } = stage
  return { situations: Object.assign(new Situations<string>([]), { reached }), violated, ...exceeded && { exceeded } }
}

/** The situations that the faults of a log should bring about. */
export const logFaultSituations = [
  "a batch that was refused while later ones were under way",
  "a batch that was lost while later ones were under way",
  "a batch that later ones overtook",
  "a batch that was decided twice",
  "a batch that was decided after its leader had given it up",
  "a batch that was decided after its leader had resigned",
] as const

/** The situations that every service has from the cluster under it. */
export const clusterSituations: ReadonlySet<string> = new Set([
  ...logSituations,
  ...clientSituations,
  ...nodeSituations,
  ...logFaultSituations,
])
