/**
 * The cost of the commit protocols, beside figure 4 of "Consensus on Transaction Commit" (Gray and Lamport 2006).
 *
 * @module
 */
import { Effect } from "effect"
import { multiPaxos } from "../../src/protocols/multipaxos/mod.ts"
import {
  type CommitProtocol,
  paxos,
  threePhase,
  twoPhase,
  twoPhaseOn,
} from "../../src/testing/campaign/commitProtocols.ts"
import { type Cost, costOf } from "../atomic-commit/cost.ts"
import type { Suite } from "../harness/Suite.ts"

interface Candidate {
  readonly protocol: CommitProtocol
  readonly faults: number
  /** The paper's figures for `n` participants, without co-location. */
  readonly published?: (n: number) => Pick<Cost, "delays" | "messages" | "syncs">
}

const candidates: ReadonlyArray<Candidate> = [
  { protocol: twoPhase, faults: 0, published: (n) => ({ delays: 4, messages: 3 * n - 1, syncs: n + 1 }) },
  ...[1, 2].map((f): Candidate => ({
    protocol: paxos,
    faults: f,
    published: (n) => ({ delays: 5, messages: (n + 1) * (f + 3) - 4, syncs: n + f + 1 }),
  })),
  { protocol: twoPhaseOn(multiPaxos), faults: 1 },
  { protocol: threePhase, faults: 0 },
]

const rowOf = ({ faults, protocol, published }: Candidate, n: number) =>
  Effect.map(costOf(protocol, faults, n), (cost) => [
    protocol.isFaultTolerant ? `${protocol.name}, F = ${faults}` : protocol.name,
    n,
    ...(["delays", "messages", "syncs"] as const).flatMap((figure) => [cost[figure], published?.(n)[figure] ?? null]),
    cost.syncDelays,
    cost.allMessages,
    cost.allSyncs,
  ])

const figures = [
  "N",
  "delays",
  "paper",
  "messages",
  "paper",
  "syncs",
  "paper",
  "syncs in a row",
  "all messages",
  "all syncs",
]

/** Runs in virtual time, so the figures are the same on every machine. */
export const atomicCommit: Suite = {
  name: "atomic-commit",
  title: "Atomic commitment",
  description: "Message delays, messages and syncs of the commit protocols",
  run: Effect.map(Effect.all(candidates.flatMap((one) => [2, 3, 5].map((n) => rowOf(one, n)))), (rows) => ({
    sections: [{
      title: "One commit among N participants",
      measured:
        "Counted on running nodes in virtual time, from the call until the last participant receives the outcome. " +
        "The last two columns add what follows: recording the outcome, acknowledging it and forgetting it. F " +
        "coordinators may fail. Each has its own node, except in three-phase commit, where the initiator coordinates. " +
        "The paper is that of Gray and Lamport.",
      table: { columns: [{ title: "protocol" }, ...figures.map((title) => ({ title, digits: 0 }))], rows },
      notes: [
        "The paper has 2 syncs in a row if all participants prepare at once, and 3 if the initiator prepares first, as here.",
      ],
    }],
  })),
}
