/**
 * A variant of Paxos in a few lines: Flexible Paxos (Howard, Malkhi and Spiegelman 2016) with weighted votes. Every quorum
 * of phase 1 intersects every quorum of phase 2, but two quorums of the same phase need not intersect. Is that safe?
 * Run it with `deno run examples/flexible-paxos.ts`.
 *
 * @module
 */
import process from "node:process"
import { Effect } from "effect"
import { Paxos } from "@synod/synod/protocols"
import { Quorum } from "@synod/synod/role"
import { Explore, Model, PaxosWorlds, printReport } from "@synod/synod/testing"

/** The last of three members has two votes. */
const haveVotes = (least: number) => (nodes: ReadonlyArray<string>, members: ReadonlyArray<string>) =>
  nodes.length + nodes.filter((node) => node === members.at(-1)).length >= least

/** Two votes make a quorum of phase 1, and `phase2` votes one of phase 2. */
export const weightedPaxos = (phase2: number) =>
  Paxos.variant({
    name: "weighted-paxos",
    sizes: { least: 3, most: 3 },
    flexibleQuorums: false,
    nodesThatMayFail: () => 0,
    rules: () => ({ elects: haveVotes(2), chooses: haveVotes(phase2) }),
  })

/** Two proposers and three acceptors. */
export const weighted = (phase2: number) => {
  const members = ["a1", "a2", "a3"]
  const roles = weightedPaxos(phase2).makeRoles({ size: 3, quorums: Quorum.majority(3), patience: Paxos.patience })
  const only = (name: string) => roles.filter((role) => role.name === name)
  const [proposers, acceptors] = [only("Proposer"), only("Acceptor")]
  return Model.make({
    name: `Of four votes, two to promise and ${phase2} to choose`,
    nodes: { p1: proposers, p2: proposers, a1: acceptors, a2: acceptors, a3: acceptors },
    members,
    network: "set",
    timers: { Retry: 0 },
    clients: ["p1", "p2"].flatMap((node) =>
      proposers.map((role) => Model.client(node, { node, role, message: Paxos.Propose({ value: node }) }))
    ),
    history: PaxosWorlds.acceptances,
    properties: PaxosWorlds.safety((nodes) => haveVotes(phase2)(nodes, members), ["p1", "p2"]),
  })
}

if (import.meta.main) {
  const reports = Effect.forEach([3, 2], (phase2) => Explore.check(weighted(phase2)))
  await Effect.runPromise(
    Effect.flatMap(reports, Effect.forEach((report) => printReport(report, process.argv.slice(2)))),
  )
}
