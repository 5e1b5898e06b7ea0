/**
 * A server on a simulated machine, from its start until it fails or its machine crashes.
 *
 * @module
 */
import { Cause, Context, Deferred, Effect, Layer, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { Network } from "../../network/mod.ts"
import type { Admission } from "../../network/websocket/Admission.ts"
import { bearsLies } from "../../protocols/Claims.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import { ByzantineModule } from "../../serve/byzantine/module.ts"
import * as ByzantineNode from "../../serve/byzantine/node.ts"
import type { Reach } from "../../serve/membership/lookUp.ts"
import { Seat } from "../../serve/membership/Seat.ts"
import { MostBytes } from "../../serve/memory.ts"
import { Server, ServerDisk, ServerNetwork } from "../../serve/mod.ts"
import { OwnRoutes } from "../../serve/network/routes.ts"
import type { Settings } from "../../serve/settings/settings.ts"
import { Storage } from "../../storage/mod.ts"
import { NodeDown } from "../simulation/Cluster.ts"
import { ProcessDisk } from "./disk.ts"
import * as SimulatedKeys from "./keys.ts"
import * as Peers from "./peers.ts"

/** What a machine runs. */
export interface Program
  extends Pick<Server.Options, "protocols" | "services" | "singletons" | "routes" | "openRoutes"> {
  readonly node: NodeId
  /** The other settings, apart from the secret, the directory and the kind of disk. */
  readonly settings: Server.Settings
  /** Overrides references of the node, such as its memory. */
  readonly references: Context.Context<never>
  /** Stands between the node and its handshakes. */
  readonly admission?: (own: Admission) => Admission
}

/** What a node provides once it serves. */
export type Services = Replica | ReplicatedClient | ReplicatedLog

/** Why a process has ended by itself. */
export interface Failure {
  readonly error: Server.ServerFailed
  /** Whether the node had begun to serve. */
  readonly hadStarted: boolean
  /** Whether its disk had reported a failure to it. */
  readonly hasDiskFailed: boolean
}

/** The machine of a process, and its surroundings. */
export interface Host extends Pick<Peers.Party, "machine" | "isTwin" | "onHandshake"> {
  /** Whether the machine has lost an earlier disk. */
  readonly isReplaced: boolean
  readonly reach: Reach
  readonly switchboard: Peers.Switchboard
  readonly onFailure: (failure: Failure) => Effect.Effect<void>
}

/** The process of a machine. */
export interface ProcessService {
  /** Returns once the node serves. A node that joins waits for its cluster first. */
  readonly started: Effect.Effect<void, Server.ServerFailed>
  /** Runs an effect with the services of the node. Fails if the node does not serve, or ends first. */
  readonly run: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | NodeDown, Exclude<R, Services>>
}

/** The process of this machine. */
export class Process extends Context.Service<Process, ProcessService>()("@synod/synod/testing/Process") {}

/** The room of a node with the default heap. It is fixed, so that a test does the same on every machine. */
const mostBytes = 800 * 2 ** 20

/** Runs the server until it fails. It starts an empty disk as the manual says. */
const serve = Effect.fnUntraced(
  function* (program: Program, host: Host, own: ProcessDisk, serves: (services: Context.Context<Services>) => void) {
    const { admission = (same) => same, node, references, settings, ...options } = program
    const { isReplaced, reach, switchboard } = host
    const wire = yield* Network
    const { disk, isEmpty } = yield* own.mounted
    const kind: Settings["disk"] = !isEmpty || settings.join !== undefined
      ? "existing"
      : isReplaced
      ? "replaced"
      : "new"
    const failure = yield* Deferred.make<never, Server.ServerFailed>()
    const onFailure = (error: Server.ServerFailed) => Effect.asVoid(Deferred.fail(failure, error))
    const onDefect = (cause: unknown) => onFailure(new Server.ServerFailed({ cause }))
    const peersOf = ({ cluster }: Settings) =>
      Effect.flatMap(
        Seat,
        ({ admission: judge, book }) =>
          Peers.make({ ...host, node, cluster, book, admission: admission(judge), onDefect }, wire, switchboard),
      )
    const served = Effect.map(
      Effect.context<Services>(),
      Context.pick(Replica, ReplicatedClient, ReplicatedLog, OwnRoutes),
    )
    const clients = Layer.effectDiscard(Effect.map(served, serves))
    const portsOf = (checked: Settings) =>
      Effect.succeed({
        peers: Layer.effect(Network, peersOf(checked)),
        clients,
        reach,
        reachOther: () => Effect.succeed(reach),
        checkFree: () => Effect.void,
      })
    const isWary = options.protocols?.some((one) => one.name === settings.protocol && bearsLies(one)) === true
    const credentials = isWary ? { privateKey: "unused" } : { secret: "unused" }
    const all = { ...settings, ...credentials, node, directory: "unused", disk: kind }
    const keysOf = ({ members }: Settings) => SimulatedKeys.ofNode(node, members.map(({ id }) => id))
    const surroundings = Context.make(ServerDisk, disk).pipe(
      Context.add(ServerNetwork, { portsOf, keysOf }),
      Context.add(ByzantineModule, Effect.succeed(ByzantineNode)),
      Context.add(MostBytes, mostBytes),
      Context.merge(references),
    )
    yield* Effect.provideContext(Layer.build(Server.layer({ ...options, settings: all, onFailure })), surroundings)
    return yield* Deferred.await(failure)
  },
  Effect.scoped,
)

/** Starts a process in the background. Without a program, the machine is idle. */
export const start: (
  program: Program | undefined,
  host: Host,
) => Effect.Effect<ProcessService, never, Network | Storage | Scope.Scope> = Effect.fnUntraced(
  function* (program, host) {
    const started = yield* Deferred.make<void, Server.ServerFailed>()
    const ended = yield* Deferred.make<never, NodeDown>()
    const down = Effect.suspend(() => Effect.fail(new NodeDown({ node: host.machine })))
    const disk = new ProcessDisk(yield* Storage)
    let services: Context.Context<Services> | undefined
    const serves = (own: Context.Context<Services>) => {
      services = own
      Deferred.doneUnsafe(started, Effect.void)
    }
    const fail = Effect.fnUntraced(function* (cause: unknown) {
      const error = cause instanceof Server.ServerFailed ? cause : new Server.ServerFailed({ cause })
      services = undefined
      yield* Deferred.completeWith(ended, down)
      const hadStarted = !(yield* Deferred.fail(started, error))
      yield* host.onFailure({ error, hadStarted, hasDiskFailed: disk.hasFailed })
    })
    if (program !== undefined) {
      const life = serve(program, host, disk, serves)
      yield* Effect.forkScoped(
        Effect.catchCauseIf(life, (cause) => !Cause.hasInterruptsOnly(cause), (cause) => fail(Cause.squash(cause))),
      )
    }
    return {
      started: Deferred.await(started),
      run: (effect) =>
        Effect.suspend(() =>
          services === undefined
            ? down
            : Effect.raceFirst(Effect.provideContext(effect, services), Deferred.await(ended))
        ),
    }
  },
)
