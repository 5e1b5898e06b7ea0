/**
 * Paxos as the subject of a campaign, used as consensus on one value per instance.
 *
 * @module
 */
import { Effect, Fiber } from "effect"
import { ConsensusHistory } from "../../checking/mod.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Paxos from "../../../protocols/paxos/mod.ts"
import { calm } from "../chance.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { names, watchedCluster } from "../watchedCluster.ts"
import { boundMs, clientTimeoutMs, draw, patience, restoreMs } from "./Mix.ts"
import { situations, Watch } from "./Watch.ts"
import * as ConsensusClients from "./ConsensusClients.ts"

/** Nodes keep running, however often their roles crash. */
const restarts = { max: Infinity, within: "1 second" } as const

/** Paxos as a subject. `tampering` can plant a bug. */
export const paxos = (tampering?: Tampering): Subject => ({
  name: "paxos",
  kind: "protocol",
  bears: ["crash", "omission", "timing"],
  situations: [...situations, ...ConsensusClients.situations],
  draw: Effect.map(draw, (mix) => {
    const { defects, maxDown, maxDrift, minority, quorums, syncMs: syncTime } = mix
    const members = names(mix.nodes)
    return {
      mix,
      nodes: members,
      // A lost disk forgets its promises, and Paxos cannot recover them.
      limits: { canLose: mix.nodes - Math.max(quorums.phase1, quorums.phase2), canLoseDisks: false, maxDown, maxDrift },
      minority,
      boundMs,
      restoreMs,
      start: Effect.fnUntraced(function* (stage) {
        const layer = (id: NodeId) =>
          Paxos.layer({ id, members, quorums, patience, timeout: clientTimeoutMs, restarts })
        const cluster = yield* watchedCluster(
          { nodes: members, layer, links: calm, syncTime, defects },
          new Watch(stage, quorums.phase2),
          tampering,
        )
        const consensusClients = new ConsensusClients.ConsensusClients(cluster, mix, stage)
        const clients = yield* Effect.forEach(members, (node) => Effect.forkScoped(consensusClients.client(node)))
        const learnAll = Effect.forEach(members, (node) => consensusClients.insistOnAll(node), {
          concurrency: "unbounded",
        })
        return {
          cluster,
          insist: (node) => consensusClients.insist(node),
          rest: Fiber.interruptAll(clients),
          settle: Effect.asVoid(learnAll),
          verdict: Effect.sync(() => ConsensusHistory.violations(consensusClients)),
        }
      }),
    }
  }),
})
