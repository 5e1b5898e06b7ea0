/**
 * What the subjects of all protocols without a log share: a cluster, and faults that are drawn by the claims.
 *
 * @module
 */
import { Effect, Fiber, type Layer } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Network } from "../../../network/Network.ts"
import type { Protocol } from "../../../protocols/Protocol.ts"
import type { Options } from "../../../protocols/Roles.ts"
import type { Storage } from "../../../storage/Storage.ts"
import type { Cluster } from "../../simulation/mod.ts"
import { calm } from "../chance.ts"
import { neededOf, spareOf } from "../sizes.ts"
import type { ClientOperations, Stage, Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import type { Judged } from "../Verdict.ts"
import { names, together, unplannedCrash, watchedCluster, type Watcher } from "../watchedCluster.ts"
import { boundMs, clientTimeoutMs, draw, type Mix, patience, restoreMs } from "./Mix.ts"

/** The clients of a day, and what they have observed. */
export interface Clients {
  /** Makes calls at a node from time to time, over all the node's lives. */
  client(node: NodeId): Effect.Effect<never>
  /** Returns once a new call has completed at a node. */
  insist(node: NodeId): Effect.Effect<void>
  /** Returns once a node has answered for all instances of the day. */
  insistOnAll(node: NodeId): Effect.Effect<void>
  faultsEnded?(): void
  verdict(): ReadonlyArray<string>
  judged(): Judged
  told?(): ClientOperations
}

/** Checks on what the roles do, and what those checks judge. */
export interface Checks {
  readonly watchers: ReadonlyArray<Watcher>
  readonly judged: Judged
}

/** How the protocols behind one interface are used and judged. */
export interface Usage<R> {
  readonly layer: (options: Options) => Layer.Layer<R, unknown, Network | Storage>
  readonly situations: ReadonlyArray<string>
  readonly clients: (
    cluster: Cluster.Cluster<R, unknown>,
    mix: Mix,
    stage: Stage,
    liars: ReadonlyArray<NodeId>,
  ) => Clients
  readonly checks?: (mix: Mix, stage: Stage, liars: ReadonlyArray<NodeId>) => Checks
}

/** Nodes keep running, however often their roles crash. */
const restarts = { max: Infinity, within: "1 second" } as const

/** Reports a role that crashes by its own fault. */
const crashes = (stage: Stage): Watcher => ({
  observe: (event) => {
    const crash = unplannedCrash(event)
    if (crash !== undefined) stage.violated(crash)
  },
  loaded: () => {},
})

/** A protocol without a log as a subject. */
export const ofRoles = <R>(
  protocol: Protocol,
  usage: Usage<R>,
  tampering: Tampering | undefined,
): Subject => ({
  name: protocol.name,
  kind: "protocol",
  protocol,
  bears: protocol.bears,
  situations: usage.situations,
  takesLiars: true,
  draw: Effect.map(draw(protocol), (mix) => {
    const { canLoseDisks, defects, maxDown, maxDrift, minority, quorums, syncMs: syncTime } = mix
    const members = names(mix.nodes)
    const spare = spareOf(protocol, mix)
    const losses = { canLose: canLoseDisks ? 1 : spare, canLoseForEver: spare > 0, canLoseDisks }
    return {
      mix,
      nodes: members,
      limits: { ...losses, maxDown, maxDrift, needed: neededOf(protocol, members) },
      minority,
      away: spare,
      boundMs,
      restoreMs,
      start: Effect.fnUntraced(function* (stage, liars = []) {
        const correct = members.filter((node) => !liars.includes(node))
        const layer = (id: NodeId) =>
          usage.layer({ id, members, quorums, patience, timeout: clientTimeoutMs, restarts })
        const checks = usage.checks?.(mix, stage, liars) ?? { watchers: [], judged: {} }
        const cluster = yield* watchedCluster(
          { nodes: members, layer, links: calm, syncTime, defects, liars },
          together(crashes(stage), ...checks.watchers),
          tampering,
        )
        const clients = usage.clients(cluster, mix, stage, liars)
        const fibers = yield* Effect.forEach(correct, (node) => Effect.forkScoped(clients.client(node)))
        return {
          cluster,
          faultsEnded: () => clients.faultsEnded?.(),
          insist: (node) => clients.insist(node),
          rest: Fiber.interruptAll(fibers),
          settle: Effect.forEach(correct, (node) => clients.insistOnAll(node), {
            concurrency: "unbounded",
            discard: true,
          }),
          verdict: Effect.sync(() => clients.verdict()),
          judged: () => ({ ...clients.judged(), ...checks.judged }),
          told: () => clients.told?.() ?? { operations: [], wrong: [] },
        }
      }),
    }
  }),
})
