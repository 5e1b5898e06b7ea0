/**
 * Shows and changes the members of a running cluster.
 *
 * @module
 */
import { Effect, Stream } from "effect"
import { markdownTable } from "markdown-table"
import { counted } from "../internal/counted.ts"
import { majority } from "../model/Quorum.ts"
import type { Change, Health, Roster } from "../model/Reconfiguration.ts"
import * as View from "../model/View.ts"
import * as Members from "../replicated/client/Members.ts"
import { print } from "./output.ts"

const roleOf = ({ leader, view }: Roster, { lag, node, votes }: Health): string => {
  const learner = View.find(view.learners, node)
  if (learner !== undefined) return learner.replaces === null ? "learner" : `learner, to replace ${learner.replaces}`
  if (node === leader) return "leader"
  return votes || lag === null ? "member" : "member, no vote yet"
}

/** The view, and how many failures the cluster can still take. */
export const summaryOf = ({ nodes, view: { members, number, protocol } }: Roster): string => {
  if (nodes.some(({ state }) => state === "not upgraded")) {
    return `View ${number} runs ${protocol}. Until all nodes are upgraded, only synod status shows their health.`
  }
  const spare = nodes.filter(({ votes }) => votes).length - majority(members.length).phase2
  const margin = spare < 0
    ? "No majority answers: start the members that are away, or see synod members recover --help."
    : `The cluster can lose ${spare === 0 ? "no further member" : counted(spare, "member")} and still serve.`
  return `View ${number} runs ${protocol}. ${margin}`
}

/** Prints the members with their state. */
export const list = Effect.flatMap(Members.list, (roster) =>
  print(roster, ({ part }) => {
    const rows = roster.nodes.map((one) => [one.node, part(one.address), roleOf(roster, one), one.state])
    return `${markdownTable([["node", "address", "role", "state"], ...rows])}\n\n${part(summaryOf(roster))}`
  }))

/** Carries out a change, and prints each stage. */
export const change = (asked: Change) =>
  Stream.runForEach(Members.progress(asked), (progress) => {
    const { isDone, note, view } = progress
    return print(progress, ({ part }) => isDone ? `done, in view ${view}: ${part(note)}` : part(note))
  })
