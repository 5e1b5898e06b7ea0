/**
 * A commit protocol as the subject of a campaign.
 *
 * @module
 */
import { Effect, Fiber, Layer } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { between, calm, oneOf } from "../chance.ts"
import { drawNodeCount } from "../nodeCount.ts"
import type { Minority, Stage, Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { names, watchedCluster, type Watcher } from "../watchedCluster.ts"
import { Clients, situations } from "./Clients.ts"
import { leftovers } from "./leftovers.ts"
import type { CommitProtocol } from "./protocols.ts"
import { Resources } from "./Resources.ts"

const stepTimeout = 200

/** Enough for two of a leader's longest waits in Paxos Commit, and for a few attempts at a new transaction. */
const boundMs = 80 * stepTimeout

/** Nodes keep running, however often their roles crash. */
const restarts = { max: Infinity, within: "1 second" } as const

const timedOut = "a participant that timed out in doubt"
const restarted = "a node that restarted with prepared work"

const watcherOf = ({ situations: { reached } }: Stage, resources: Resources): Watcher => ({
  observe: (event) => {
    if (event._tag === "TimerFired" && event.timer === "InDoubt") reached(timedOut)
  },
  loaded: (node, _, isFirst) => {
    if (isFirst && resources.preparedAt(node).length > 0) reached(restarted)
  },
})

const drawMix = Effect.fnUntraced(function* ({ isFaultTolerant }: CommitProtocol) {
  const nodes = yield* drawNodeCount([3, 5])
  const most = isFaultTolerant ? Math.floor((nodes - 1) / 2) : 0
  const minority = isFaultTolerant ? yield* oneOf<Minority>("recovers too", "is down", "is cut off") : "recovers too"
  return {
    nodes,
    minority,
    faults: minority === "recovers too" ? yield* between(0, most) : most,
    syncMs: yield* oneOf(0, 1, 10),
    resourceMs: yield* oneOf(0, 1, 20),
    defects: yield* oneOf(0, 0, 0.001),
    thinkMs: yield* oneOf(100, 300, 1000),
    maxDown: yield* oneOf(1, 2, nodes),
    maxDrift: yield* oneOf(0, 0.5),
  }
})

/** A commit protocol as a subject. `tampering` can plant a bug. */
export const ofCommit = (protocol: CommitProtocol, tampering?: Tampering): Subject => ({
  name: protocol.name,
  kind: "protocol",
  bears: protocol.bears,
  situations: [...situations, timedOut, restarted],
  draw: Effect.map(drawMix(protocol), (mix) => {
    const { defects, faults, maxDown, maxDrift, minority } = mix
    const members = names(mix.nodes)
    return {
      mix,
      nodes: members,
      // A participant's vote is on its own disk only.
      limits: { canLose: faults, canLoseDisks: false, maxDown, maxDrift },
      minority,
      boundMs,
      restoreMs: boundMs,
      start: Effect.fnUntraced(function* (stage) {
        const resources = new Resources(stage.violated)
        const layer = (id: NodeId) =>
          Layer.provide(
            protocol.layer({ id, members, faults, stepTimeout, restarts }),
            resources.layer(id, mix.resourceMs),
          )
        const options = { nodes: members, layer, links: calm, syncTime: mix.syncMs, defects }
        const cluster = yield* watchedCluster(options, watcherOf(stage, resources), tampering)
        const clients = new Clients(cluster, resources, stage.situations.reached)
        const load = yield* Effect.forkScoped(clients.load(mix.thinkMs))
        const collected = Effect.gen(function* () {
          const left = () => leftovers(cluster, clients.names)
          for (let ms = 0; ms < boundMs && left().length > 0; ms += stepTimeout) yield* Effect.sleep(stepTimeout)
          const [first, ...others] = left()
          if (first === undefined) return
          stage.violated(`records of ended transactions remain: ${first}, and ${others.length} more`, "liveness")
        })
        return {
          cluster,
          insist: (node) => clients.insist(node),
          rest: Fiber.interrupt(load),
          settle: clients.settle,
          // The resources report each violation when it happens.
          verdict: Effect.as(protocol.deletesRecords === true ? collected : Effect.void, []),
        }
      }),
    }
  }),
})
