/**
 * Shows and changes the members of a running cluster.
 *
 * @module
 */
import { Effect, Schema, Stream } from "effect"
import { markdownTable } from "markdown-table"
import { counted } from "../internal/counted.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import { majority } from "../model/Quorum.ts"
import { type Change, type Health, missingMajority, noMajority, type Roster } from "../model/Reconfiguration.ts"
import * as View from "../model/View.ts"
import * as Members from "../replicated/client/Members.ts"
import { print } from "./output.ts"

/** The members that seem to be away may be well, and serve without the node that says so. */
const cureOfNoMajority = "Start the members that are down. If they run, give their addresses by --nodes. " +
  "Only if their disks are lost, see synod members recover --help."

const roleOf = ({ leader, view }: Roster, { lag, node, votes }: Health): string => {
  const learner = View.find(view.learners, node)
  if (learner !== undefined) return learner.replaces === null ? "learner" : `learner, to replace ${learner.replaces}`
  if (node === leader) return "leader"
  return votes || lag === null ? "member" : "member, no vote yet"
}

/** The view, and how many failures the cluster can still take. */
export const summaryOf = (roster: Roster): string => {
  const { nodes, view: { members, number, protocol } } = roster
  const view = `View ${number} runs ${protocol}.`
  if (nodes.some(({ state }) => state === "not upgraded")) {
    return `${view} Until all nodes are upgraded, only synod status shows their health.`
  }
  const missing = missingMajority(roster)
  if (missing !== undefined) return `${view} No majority answers: ${missing}. ${cureOfNoMajority}`
  const voters = nodes.filter(({ node, votes }) => votes && View.find(members, node) !== undefined)
  const spare = voters.length - majority(members.length).phase2
  return `${view} The cluster can lose ${spare === 0 ? "no further member" : counted(spare, "member")} and still serve.`
}

/** Prints the members with their state. */
export const list = Effect.flatMap(Members.list, (roster) =>
  print(roster, ({ part }) => {
    const rows = roster.nodes.map((one) => [one.node, part(one.address), roleOf(roster, one), one.state])
    const problems = roster.nodes.flatMap(({ node, problem }) => problem === undefined ? [] : [`${node}: ${problem}`])
    const table = markdownTable([["node", "address", "role", "state"], ...rows])
    return [table, "", ...[...problems, summaryOf(roster)].map(part)].join("\n")
  }))

const NoMajorityBase: TaggedErrorClass<NoMajority, "NoMajority", { readonly problem: Schema.String }> = Schema
  .TaggedError<NoMajority>()("NoMajority", { problem: Schema.String })

/** A change found no majority that could decide it. */
export class NoMajority extends NoMajorityBase {
  override get message(): string {
    return `the change is not done, because there is ${this.problem}. ${cureOfNoMajority}`
  }
}

/** Carries out a change, and prints each stage. */
export const change = (asked: Change) =>
  Stream.runForEach(Members.progress(asked), (progress) => {
    const { isDone, note, view } = progress
    return print(progress, ({ part }) => isDone ? `done, in view ${view}: ${part(note)}` : part(note))
  }).pipe(
    Effect.mapError((error) =>
      error._tag === "Unavailable" && error.problem.startsWith(noMajority)
        ? new NoMajority({ problem: error.problem })
        : error
    ),
  )
