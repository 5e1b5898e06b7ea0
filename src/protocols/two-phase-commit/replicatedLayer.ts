/**
 * Two-phase commit with a replicated coordinator. The roles are the same. The coordinator runs on the leader of a
 * replicated log, and that log is its disk. To the participants, a change of leader looks like a restart.
 *
 * @module
 */
import { Effect, Fiber, Layer, Option, Stream } from "effect"
import { Network } from "../../network/Network.ts"
import * as Node from "../../runtime/Node.ts"
import { Storage } from "../../storage/Storage.ts"
import { AtomicCommit } from "../AtomicCommit.ts"
import * as Commit from "../commit/layer.ts"
import { startNode } from "../commit/nodeLayer.ts"
import { sharedDisk } from "../commit/sharedDiskLayer.ts"
import type { Refused } from "../log/layer.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import type { Pace } from "../log/settings.ts"
import type { ReplicatedLogService } from "../ReplicatedLog.ts"
import { makeCoordinator } from "./Coordinator.ts"
import { ReplicatedDisk } from "./diskLayer.ts"
import { coordinator, shareNetwork } from "./networkLayer.ts"
import { makeParticipant } from "./Participant.ts"

/** The options of a node of two-phase commit with a replicated coordinator. */
export interface ReplicatedOptions extends Commit.FaultTolerantOptions {
  /** The protocol of the log that the coordinators run, such as `raft`. */
  readonly log: LogProtocol
  /** The timeouts of that log. */
  readonly pace?: Pace
}

/** Keeps this node's replica of the coordinator's disk, and runs the coordinator whenever this node leads the log. */
const coordinate = (
  options: Omit<Node.Options, "roles">,
  log: ReplicatedLogService,
  stepMs: number,
): Effect.Effect<never, Node.NodeFailed, Network> => {
  const disk = new ReplicatedDisk(log)
  const life = Node.make({ ...options, id: coordinator, roles: [makeCoordinator(stepMs)] }).pipe(
    Effect.flatMap(({ failure }) => failure),
    Effect.scoped,
    Effect.provideServiceEffect(Storage, Effect.sync(() => disk.open())),
    Effect.catchTag(
      "NodeFailed",
      ({ problem }) => Effect.logInfo(`the coordinator at ${options.id} stopped: ${problem}`),
    ),
    Effect.andThen(Effect.sleep(stepMs)),
  )
  return log.leaderChanges.pipe(
    Stream.map(Option.contains(options.id)),
    Stream.changes,
    Stream.switchMap((leads) => leads ? Stream.fromEffect(Effect.forever(life)) : Stream.empty),
    Stream.runDrain,
    Effect.andThen(Effect.never),
    Effect.raceFirst(disk.follow),
    Effect.mapError((error) =>
      error._tag === "NodeFailed" ? error : new Node.NodeFailed({ node: options.id, problem: error.message })
    ),
  )
}

/** Starts a node of two-phase commit. Transactions end as long as a majority of the coordinators is up and connected. */
export const layerReplicated = (
  { log: protocol, ...options }: ReplicatedOptions,
): Layer.Layer<AtomicCommit, Commit.Refused | Refused, Commit.Needs> =>
  Layer.effect(AtomicCommit)(Effect.gen(function* () {
    const { id, members } = options
    if (members.includes(coordinator)) {
      return yield* new Node.InvalidNode({
        node: id,
        problem: `the name "${coordinator}" is reserved; rename that member`,
      })
    }
    const replicas = yield* Commit.coordinatorsOf(options)
    const settings = yield* Commit.check(options, replicas)
    yield* Commit.claimDisk(id, `two-phase commit on ${protocol.name}`, replicas)
    const networkOf = yield* shareNetwork(id, replicas)
    const onDisk = Effect.provideService(Storage, yield* sharedDisk)

    const withCoordinator = { ...options, members: [...members, coordinator] }
    const roles = [makeParticipant(coordinator, settings.stepMs)]
    const { retirement, service: participant } = yield* startNode({ ...withCoordinator, roles }, settings)
      .pipe(onDisk, Effect.provideService(Network, networkOf("Participant")))
    if (!replicas.includes(id)) return participant

    const log = yield* protocol.make({ ...options, members: replicas, timeout: 5 * settings.stepMs })
      .pipe(onDisk, Effect.provideService(Network, networkOf("log")))
    const coordinating = yield* coordinate({ ...withCoordinator, retirement }, log, settings.stepMs)
      .pipe(Effect.provideService(Network, networkOf("Coordinator")), Effect.forkScoped)
    return { ...participant, failure: Effect.raceFirst(participant.failure, Fiber.join(coordinating)) }
  }))
