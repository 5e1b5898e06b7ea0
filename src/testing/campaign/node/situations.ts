/**
 * The situations that days of the deployed node should reach.
 *
 * @module
 */
import { Situations } from "../Situations.ts"
import type { Stage } from "../Subject.ts"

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
  "a call refused because a node was full",
  "a node that caught up over a slow link, under reads",
  "an old copy of a stopped node's disk that was refused",
  "an old copy of a running node's disk that was refused",
  "a stranger at a member's address that was refused",
  "a node of a second cluster with the same name and members that was refused",
  "a cluster that got its id after an upgrade from the last release",
] as const

/** One of them. */
export type NodeSituation = typeof nodeSituations[number]

/** A stage that ignores the situations which its subject has not declared, such as the rarer ones of views. */
export const ignoringUndeclared = (stage: Stage): Stage => {
  const declared = new Set(Object.keys(stage.situations.counts))
  const reached = (name: string) => declared.has(name) ? stage.situations.reached(name) : undefined
  return { situations: Object.assign(new Situations<string>([]), { reached }), violated: stage.violated }
}

/** The situations that the faults of a log should bring about. */
export const mishapSituations = [
  "a batch that was refused while later ones were under way",
  "a batch that was lost while later ones were under way",
  "a batch that later ones overtook",
  "a batch that was decided twice",
  "a batch that was decided after its leader had given it up",
  "a batch that was decided after its leader had resigned",
] as const
