/**
 * Days of a service on a protocol that a deployed node refuses. They have no views, no operator and no accidents.
 *
 * @module
 */
import { Effect, Fiber, Layer } from "effect"
import { Timers } from "../../../internal/time/Timers.ts"
import { majority } from "../../../model/Quorum.ts"
import { votesAtOnce } from "../../../protocols/log/emptyDisk.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { settle } from "../../../protocols/log/settings.ts"
import { ReplicatedLog } from "../../../protocols/ReplicatedLog.ts"
import { Machine } from "../../../replicated/replica/Machine.ts"
import { Replica } from "../../../replicated/replica/Replica.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { transport } from "../../cluster/transport.ts"
import { oneOf } from "../chance.ts"
import { startCluster } from "../log/cluster.ts"
import { canLose, drawFor } from "../log/Mix.ts"
import * as Operator from "../log/operator.ts"
import type { Base } from "../node/software.ts"
import { neededOf, spareOf } from "../sizes.ts"
import type { Setup } from "../Subject.ts"
import { names } from "../watchedCluster.ts"
import { answerMs, loadOf } from "./load.ts"
import { begin } from "./Play.ts"
import type { Script } from "./Script.ts"

/** Whether the founders of a cluster wait for each other, as a deployed node requires. */
export const isDeployable = ({ engineOf }: LogProtocol): boolean => {
  const options = Effect.runSync(settle(majority(3), {}, { founds: true }))
  return !votesAtOnce(engineOf(options), names(3), NodeId.make("a"))
}

/** Draws the settings of clients and replicas. */
const drawHabits = Effect.all({
  clients: oneOf(1, 3, 5),
  compactAfterLength: oneOf(1000, 5000, 1_000_000),
  sessionTimeToLiveMs: oneOf(10_000, 60_000),
  resignEveryMs: Operator.drawEveryMs,
})

/** Draws a day. */
export const draw: (base: Base, script: Script, maxDrift: number) => Effect.Effect<Setup> = Effect
  .fnUntraced(function* ({ log, protocol, tampering }, script, maxDrift) {
    const drawn = yield* drawFor(protocol)
    const mix = { ...drawn, ...yield* drawHabits, maxDrift: Math.min(drawn.maxDrift, maxDrift) }
    const canLoseDisks = mix.canLoseDisks && protocol.disksThatMayBeLost(mix.nodes) > 0
    const needed = neededOf(protocol, names(mix.nodes))
    const { compactAfterLength, maxDown, minority, sessionTimeToLiveMs } = mix
    return {
      mix,
      nodes: names(mix.nodes),
      limits: { canLose: canLose(protocol, mix), canLoseDisks, maxDown, maxDrift: mix.maxDrift, needed },
      minority,
      away: spareOf(protocol, mix),
      boundMs: answerMs,
      restoreMs: answerMs,
      start: Effect.fnUntraced(function* (stage) {
        const play = yield* begin(script, stage)
        const cluster = yield* startCluster(
          protocol,
          mix,
          (id, own) =>
            Replica.layer({ id, services: script.services, compactAfterLength, limits: { sessionTimeToLiveMs } }).pipe(
              Layer.provideMerge(Layer.effect(ReplicatedLog, Effect.map(ReplicatedLog, log))),
              Layer.provide(own),
              Layer.provide(Layer.succeed(Machine, play.machine)),
            ),
          stage,
          tampering,
        )
        const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
        const transports = cluster.nodes.map((node) => transport(cluster, node, world))
        const route = () => ({ transports, transportTo: () => undefined })
        const { callers, insist, look } = loadOf(play, mix, route, stage, (own) => own)
        const operators = yield* Operator.start(cluster, mix.resignEveryMs)
        const calling = yield* Effect.forEach(callers, (caller) => Effect.forkScoped(caller))
        const rest = Fiber.interruptAll([...calling, ...operators])
        return { cluster, insist: () => insist, rest, settle: look, ...play.judges }
      }),
    }
  })
