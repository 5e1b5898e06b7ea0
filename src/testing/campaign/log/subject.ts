/**
 * The protocols for a replicated log as subjects of a campaign.
 *
 * @module
 */
import { Effect, Random } from "effect"
import { bearsLies } from "../../../protocols/Claims.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import * as MultiPaxos from "../../../protocols/multipaxos/layer.ts"
import * as Raft from "../../../protocols/raft/layer.ts"
import * as Viewstamped from "../../../protocols/viewstamped/layer.ts"
import { oneOf } from "../chance.ts"
import { logSituations as situations, reachable } from "../claims.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import * as LogClients from "./LogClients.ts"
import { drawFor, type Mix } from "./Mix.ts"
import * as Operator from "./operator.ts"
import { setupOf } from "./setup.ts"
import * as Statements from "./Statements.ts"
import { vocabularyOf } from "./vocabulary.ts"

/** Whether replicas can wait for their vote on an empty disk. Such replicas keep the field `whole` on disk. */
const canWaitForVote = (protocol: LogProtocol, { nodes, quorums }: Mix): Effect.Effect<boolean> =>
  Effect.map(
    Effect.orDie(settle(quorums)),
    (options) => protocol.disksThatMayBeLost(nodes) > 0 && protocol.makeReplica(options).durable.includes("whole"),
  )

const drawMix = Effect.fnUntraced(function* (protocol: LogProtocol) {
  const drawn = yield* drawFor(protocol)
  const habits = yield* Effect.all({
    compactEvery: oneOf(2, 5, 20, 1_000_000),
    partLength: oneOf(200, 2000),
    resignEveryMs: Operator.drawEveryMs,
  })
  // With one slot per message, a fault can come between any two slots. A long log would take too long to send that way.
  const isOneByOne = habits.compactEvery < 1_000_000 && (yield* Random.nextBoolean)
  const canWaitForOthers = Math.min(drawn.quorums.phase1, drawn.quorums.phase2) > 1
  return {
    ...drawn,
    ...habits,
    pace: isOneByOne ? { ...drawn.pace, maxTransfer: 1 } : drawn.pace,
    founds: canWaitForOthers && (yield* Random.nextBoolean) && (yield* canWaitForVote(protocol, drawn)),
    // Most mistakes in a recovery show only if a disk is lost while other nodes fail too.
    canLoseDisks: drawn.canLoseDisks || (canWaitForOthers && !bearsLies(protocol) && (yield* Random.nextBoolean)),
    maxDown: yield* oneOf(drawn.maxDown, drawn.nodes),
  }
})

/** Multi-Paxos as a subject. `tampering` can plant a bug. */
export const multiPaxos = (tampering?: Tampering): Subject => ofLog(MultiPaxos.multiPaxos, tampering)

/** Raft as a subject. `tampering` can plant a bug. */
export const raft = (tampering?: Tampering): Subject => ofLog(Raft.raft, tampering)

/** Viewstamped Replication as a subject. `tampering` can plant a bug. */
export const viewstamped = (tampering?: Tampering): Subject => ofLog(Viewstamped.viewstamped, tampering)

/** Any protocol for a log as a subject. `tampering` can plant a bug. */
export const ofLog = (protocol: LogProtocol, tampering?: Tampering): Subject => ({
  name: protocol.name,
  kind: "protocol",
  protocol,
  bears: protocol.bears,
  takesLiars: true,
  situations: reachable(protocol, [
    ...situations,
    ...LogClients.situations,
    ...vocabularyOf(protocol).signs ? Statements.situations : [],
  ]),
  draw: Effect.map(drawMix(protocol), (mix) => setupOf(protocol, mix, tampering)),
})
