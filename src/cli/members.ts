/**
 * Shows and changes the members of a running cluster.
 *
 * @module
 */
import { Effect, Schema, Stream } from "effect"
import { counted } from "../internal/counted.ts"
import { majority } from "../model/Quorum.ts"
import {
  Change,
  ChangeRefused,
  type Health,
  missingMajority,
  quorumOf,
  type Roster,
  Shortage,
  shortageOf,
} from "../model/Reconfiguration.ts"
import * as View from "../model/View.ts"
import * as Members from "../replicated/client/Members.ts"
import { logs } from "./lazyLogs.ts"
import { print } from "./output.ts"
import { tableOf } from "./table.ts"

const cures: Record<Shortage, string> = {
  // The members that seem to be away may be well, and serve without the node that says so.
  members: "Start the members that are down. If they run, give their addresses by --nodes. " +
    "Only if their disks are lost, see synod members recover --help.",
  votes: "All members run: synod status says what they wait for.",
}

const roleOf = ({ leader, view }: Roster, { lag, node, votes }: Health): string => {
  const learner = View.find(view.learners, node)
  if (learner !== undefined) return learner.replaces === null ? "learner" : `learner, to replace ${learner.replaces}`
  if (node === leader) return "leader"
  return votes || lag === null ? "member" : "member, no vote yet"
}

/** The view, and how many failures the cluster can still take. */
export const summaryOf = (roster: Roster): string => {
  const { nodes, tolerance, view: { members, number, protocol } } = roster
  const view = `View ${number} runs ${protocol}.`
  if (nodes.some(({ state }) => state === "not upgraded")) {
    return `${view} Until all nodes are upgraded, only synod status shows their health.`
  }
  const missing = missingMajority(roster)
  if (missing !== undefined) {
    return `${view} No ${quorumOf(roster)} answers: ${missing}. ${cures[shortageOf(roster)]}`
  }
  if (roster.leader === null) {
    return `${view} No leader is known, so nothing is served. If this lasts, synod status says why.`
  }
  const voters = nodes.filter(({ node, votes }) => votes && View.find(members, node) !== undefined)
  const needed = tolerance === undefined ? majority(members.length).phase2 : members.length - tolerance.failures
  const spare = voters.length - needed
  if (tolerance !== undefined && spare <= 0) {
    const further = voters.length < members.length ? "a further member" : "a member"
    return `${view} It serves with ${voters.length} of ${counted(members.length, "member")}. ` +
      `The protocol does not promise to serve if ${further} is lost.`
  }
  const lost = spare === 0 ? "no further member" : counted(spare, "member")
  const but = tolerance?.failOver === false ? ", but not its leader," : ""
  return `${view} The cluster can lose ${lost}${but} and still serve.`
}

/** Prints the members with their state. */
export const list = Effect.flatMap(Members.list, (roster) =>
  print(roster, ({ part }) => {
    const rows = roster.nodes.map((one) => [one.node, one.address, roleOf(roster, one), one.state])
    const problems = roster.nodes.flatMap(({ node, problem }) => problem === undefined ? [] : [`${node}: ${problem}`])
    const table = tableOf([["node", "address", "role", "state"], ...rows], part)
    return [table, "", ...[...problems, summaryOf(roster)].map(part)].join("\n")
  }))

const howToUndo = (change: Change): string => {
  switch (change._tag) {
    case "Add":
      return `run synod members remove ${change.node}`
    case "Remove":
      return `keep node ${change.node} running, and run synod members add ${change.node}=ADDRESS`
    case "Replace":
      return `keep node ${change.old} running, and see "Correct a command" in docs/members.md`
    case "Move":
      return `move ${change.node} back to its old address`
    case "Protocol":
      return "run synod protocol with the old name"
  }
}

/** A node may have proposed a change, but no majority has confirmed it in time. */
export class ChangeUnconfirmed extends Schema.TaggedError<ChangeUnconfirmed>()("ChangeUnconfirmed", {
  change: Change,
  problem: Schema.String,
  shortage: Schema.optional(Shortage),
}) {
  override get message(): string {
    const { change, problem, shortage } = this
    const cause = shortage !== undefined
      ? `For now ${problem}. ${cures[shortage]}`
      : `The cluster has not answered in time (${problem}).`
    return `the change is not confirmed, but may still take effect. ${cause} Once the cluster answers, synod members ` +
      `shows whether it has. To finish it, repeat the command. To undo it, ${howToUndo(change)}.`
  }
}

/** Carries out a change, and prints each stage. */
export const change = (asked: Change) =>
  Stream.runForEach(Members.progress(asked), (progress) => {
    const { isDone, note, view } = progress
    return print(progress, [isDone ? `done, in view ${view}: ${note}` : note])
  }).pipe(
    Effect.mapError((error) =>
      error._tag === "Unavailable" && error.mayTakeEffect === true
        ? new ChangeUnconfirmed({ change: asked, problem: error.problem, shortage: error.shortage })
        : error
    ),
  )

/** Adds what this program knows about a protocol that some nodes do not know. */
const explain = Effect.fnUntraced(function* (protocol: string, refusal: ChangeRefused) {
  const { successorNamed } = yield* logs
  yield* Effect.catchTag(successorNamed(protocol), "UnknownProtocol", () => refusal)
  const cure = `For ${protocol}, each node needs this program and the setting variants = "all"`
  return yield* new ChangeRefused({ ...refusal, problem: `${refusal.problem}. ${cure}` })
})

/** Changes the protocol. The cluster decides which names there are. */
export const changeProtocol = (protocol: string) =>
  Effect.catchTag(
    change({ _tag: "Protocol", protocol }),
    "ChangeRefused",
    (refusal) => refusal.code === "NoProtocol" ? explain(protocol, refusal) : refusal,
  )
