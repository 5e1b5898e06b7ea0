/**
 * Simulated machines that run the node that you deploy: their disks, their processes, and the connections of clients. A
 * host name leads to the machine of that name, unless the address was given to another one.
 *
 * @module
 */
import {
  Cause,
  Context,
  Deferred,
  Effect,
  type Fiber,
  Layer,
  Queue,
  Random,
  Scheduler,
  Schema,
  type Scope,
  Semaphore,
} from "effect"
import { invariant } from "../../internal/invariant.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Membership } from "../../model/Membership.ts"
import { NodeId } from "../../model/NodeId.ts"
import { withoutTwin } from "../../model/twin.ts"
import { Network } from "../../network/mod.ts"
import type { Admission } from "../../network/websocket/settings.ts"
import { toleratesByzantine } from "../../protocols/Claims.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { watchSilence } from "../../connect/sockets/silence.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { Replica, ReplicatedClient } from "../../replicated/mod.ts"
import { AskStatus, type Request, type Status } from "../../replicated/wire/messages.ts"
import { ByzantineModule } from "../../serve/byzantine/module.ts"
import * as ByzantineNode from "../../serve/byzantine/node.ts"
import { MaxMemoryBytes } from "../../serve/limits.ts"
import type { Reach } from "../../serve/membership/lookUp.ts"
import { NodeIdentity } from "../../serve/membership/Members.ts"
import { Server, ServerDisk, ServerNetwork } from "../../serve/mod.ts"
import { OwnRoutes } from "../../serve/network/routes.ts"
import { PartitionsModule, RouterModule } from "../../serve/node.ts"
import * as OwnRouter from "../../serve/ownRouter.ts"
import * as Partitions from "../../partitions/node/parts.ts"
import type { ServerDiskService } from "../../serve/ServerDisk.ts"
import type { Settings } from "../../serve/settings/settings.ts"
import * as Fingerprints from "../../partitions/keys/fingerprint.ts"
import { FingerprintModule } from "../../partitions/keys/pinning.ts"
import { type Contents, Storage, StorageError, type StorageService } from "../../storage/mod.ts"
import { SqliteDisk } from "../../storage/sqlite/serve.ts"
import { NodeDown } from "../simulation/Cluster.ts"
import { Gate } from "../simulation/Hardware.ts"
import { Cluster } from "../simulation/mod.ts"
import { OwnProcessor, type RunCost } from "../simulation/Processor.ts"
import { connectWithinLimit } from "./answerLimit.ts"
import * as SimulatedKeys from "./keys.ts"
import * as Peers from "./peers.ts"
import type { Outcome, PeerPort, PortRegistry } from "./peers.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A simulated machine's disk as the disk of a server.

/** What a disk records about itself. It is a cell, so it is synced, damaged and copied with the rest. */
const Label = Schema.Struct({ isReplaced: Schema.Boolean, membership: Schema.optionalKey(Membership) })
type Label = typeof Label.Type
const labelCell = "label"
const [decode, encode] = [Schema.decodeUnknownSync(Label), Schema.encodeSync(Label)]

/** The record of the cluster on a disk with these contents; `undefined` if it has none yet. */
export const membershipOn = ({ cells }: Contents): Membership | undefined =>
  cells.has(labelCell) ? decode(cells.get(labelCell)).membership : undefined

const newId = Effect.map(Random.nextInt, (drawn) => Math.abs(drawn).toString(36))

/**
 * The disk of one process. As with a real one, one sync runs at a time, and every operation fails after the first
 * failure.
 */
export class ProcessDisk {
  #failure: StorageError | undefined
  readonly #storage: StorageService

  constructor({ load, rows, sync, write }: StorageService) {
    const guarded = <A>(operation: Effect.Effect<A, StorageError>) =>
      Effect.suspend(() =>
        this.#failure === undefined
          ? Effect.tapError(operation, (error) => Effect.sync(() => this.#failure = error))
          : Effect.fail(this.#failure)
      )
    this.#storage = { load: guarded(load), sync: Semaphore.makeUnsafe(1).withPermit(guarded(sync)), write, rows }
  }

  /** Whether the hardware has reported a failure to this process. */
  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /** Reads the disk. Returns whether it is empty, and the disk for a server. */
  get mounted(): Effect.Effect<{ readonly isEmpty: boolean; readonly disk: ServerDiskService }, StorageError> {
    return Effect.map(this.#cell(labelCell), (cell) => {
      const label = cell === undefined ? undefined : decode(cell)
      const exists = () => Effect.succeed(label !== undefined)
      const open = ({ disk }: Settings) => Layer.unwrap(this.#open(label, disk))
      return {
        isEmpty: label === undefined,
        disk: {
          format: 0,
          exists,
          newId,
          open,
          results: () => Effect.undefined,
          freeBytes: () => Effect.succeed(Infinity),
        },
      }
    })
  }

  #cell(name: string): Effect.Effect<unknown, StorageError> {
    return Effect.map(this.#storage.load, ({ cells }) => cells.get(name))
  }

  readonly #open = Effect.fnUntraced({ self: this }, function* (found: Label | undefined, kind: Settings["disk"]) {
    if ((found === undefined) === (kind === "existing")) {
      const problem = `the disk is ${found === undefined ? "" : "not "}empty, and the node was started as "${kind}"`
      return yield* new StorageError({ operation: "load", problem })
    }
    const { load, rows, sync, write } = this.#storage
    let label = found ?? { isReplaced: kind === "replaced" }
    const keep = (change: Partial<Label>) =>
      Effect.suspend(() => {
        label = { ...label, ...change }
        write([{ _tag: "SetCell", cell: labelCell, value: encode(label) }])
        return sync
      })
    if (found === undefined) yield* keep({})
    const unlabelled = Effect.map(load, ({ cells, logs }) => ({
      cells: new Map([...cells].filter(([name]) => name !== labelCell)),
      logs,
    }))
    return Layer.merge(
      Layer.succeed(Storage, { load: unlabelled, sync, write, rows, deletesCells: true }),
      Layer.succeed(SqliteDisk, {
        isReplaced: Effect.sync(() => label.isReplaced),
        markWhole: keep({ isReplaced: false }),
        membership: Effect.sync(() => label.membership),
        keepMembership: (membership) => keep({ membership }),
        cell: (name) => this.#cell(name),
        sizeBytes: Effect.succeed(0),
      }),
    )
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// A server on a simulated machine, from its start until it fails or its machine crashes.

/** What a machine runs. */
export interface Program
  extends Pick<Server.Options, "protocols" | "services" | "singletons" | "routes" | "openRoutes"> {
  readonly node: NodeId
  /** The other settings, apart from the secret, the directory and the kind of disk. */
  readonly settings: Server.Settings
  /** Overrides references of the node, such as its memory. */
  readonly references: Context.Context<never>
  /** Whether the node queues its reads and runs handlers under time limits, as a real one does. Default: false. */
  readonly timeLimits?: boolean
  /** The time that those handlers take. Default: only what they pass to `busyFor`. */
  readonly runCost?: RunCost | undefined
  /** Stands between the node and its handshakes. */
  readonly admission?: (own: Admission) => Admission
}

/** What a node provides once it serves. */
type Services = Replica | ReplicatedClient | ReplicatedLog

/** Why a process has ended by itself. */
export interface Failure {
  readonly error: Server.ServerFailed
  /** Whether the node had begun to serve. */
  readonly hadStarted: boolean
  /** Whether its disk had reported a failure to it. */
  readonly hasDiskFailed: boolean
}

/** The machine of a process, and its surroundings. */
interface Host extends Pick<Peers.LocalNode, "machine" | "isTwin" | "onHandshake"> {
  /** Whether the machine has lost an earlier disk. */
  readonly isReplaced: boolean
  readonly reach: Reach
  readonly registry: PortRegistry
  readonly onFailure: (failure: Failure) => Effect.Effect<void>
}

interface ProcessService {
  /** Returns once the node serves. A node that joins waits for its cluster first. */
  readonly started: Effect.Effect<void, Server.ServerFailed>
  /** Runs an effect with the services of the node. Fails if the node does not serve, or ends first. */
  readonly run: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | NodeDown, Exclude<R, Services>>
}

/** The process of this machine. */
class Process extends Context.Service<Process, ProcessService>()("@synod/synod/testing/Process") {}

/** The room of a node with the default heap. It is fixed, so that a test does the same on every machine. */
const maxBytes = 800 * 2 ** 20

/** The connections that a process opens. They carry no request once its machine has crashed. */
const untilCrash = (reach: Reach, gate: Gate): Reach => (address) => ({
  address,
  connect: (listener) =>
    reach(address).connect({
      ...listener,
      opened: (node, send, cluster) =>
        listener.opened(
          node,
          (request) => gate.hasCrashed ? undefined : gate.processor.emit(() => send(request)),
          cluster,
        ),
    }),
})

/** The timers of a node, with all that a real host's have. */
const withTimeLimits = ({ after }: Timers, { processor }: Gate): Timers => ({
  after,
  within: processor.within,
  soon: (task) => after(0, task),
})

/** Runs the server until it fails. It starts an empty disk as the manual says. */
const serve = Effect.fnUntraced(
  function* (program: Program, host: Host, own: ProcessDisk, serves: (services: Context.Context<Services>) => void) {
    const { admission = (same) => same, node, references, runCost, settings, timeLimits = false, ...options } = program
    const { isReplaced, registry } = host
    const machine = yield* Effect.context<Network>()
    const [wire, gate] = [Context.get(machine, Network), Context.get(machine, Scheduler.Scheduler)]
    invariant(gate instanceof Gate, "a process runs on simulated hardware")
    const reach = untilCrash(host.reach, gate)
    const timers = Context.get(machine, Timers)
    gate.processor.runCost = runCost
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
        NodeIdentity,
        ({ admission: judge, book }) =>
          Peers.make({ ...host, node, cluster, book, admission: admission(judge), onDefect }, wire, registry),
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
    const isByzantine =
      options.protocols?.some((one) => one.name === settings.protocol && toleratesByzantine(one)) === true
    const credentials = isByzantine ? { privateKey: "unused" } : { secret: "unused" }
    const all = { ...settings, ...credentials, node, directory: "unused", disk: kind }
    const keysOf = ({ members }: Settings) => SimulatedKeys.ofNode(node, members.map(({ id }) => id))
    const surroundings = Context.make(ServerDisk, disk).pipe(
      Context.add(ServerNetwork, { portsOf, keysOf }),
      Context.add(ByzantineModule, Effect.succeed(ByzantineNode)),
      Context.add(RouterModule, Effect.succeed(OwnRouter)),
      Context.add(PartitionsModule, Effect.succeed(Partitions)),
      Context.add(FingerprintModule, Effect.succeed(Fingerprints)),
      Context.add(MaxMemoryBytes, maxBytes),
      Context.add(Timers, timeLimits ? withTimeLimits(timers, gate) : timers),
      Context.merge(references),
    )
    yield* Effect.provideContext(Layer.build(Server.layer({ ...options, settings: all, onFailure })), surroundings)
    return yield* Deferred.await(failure)
  },
  Effect.scoped,
)

/** Starts a process in the background. Without a program, the machine is idle. */
const startProcess: (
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

// ---------------------------------------------------------------------------------------------------------------------
// The connection from a client to a simulated node. It breaks when the node stops or stays silent.

/** A request, or a heartbeat that the node returns. */
type Sent = Request | "ping"

/** What a connection needs from the simulated world. */
interface World {
  readonly timers: Timers
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
}

/** A transport to an address that no host has. */
export const unreachable = (address: string): Transport => ({
  address,
  connect: ({ lost }) => {
    lost("there is no such host")
    return () => {}
  },
})

/** A transport to one node. */
export const transport = (
  { on }: Pick<Cluster.Cluster<Replica, unknown>, "on">,
  node: NodeId,
  { fork, timers }: World,
): Transport => ({
  address: node,
  connect: (listener) => {
    const { lost, opened, responded } = listener
    // Created on the node once it listens, so that the node's own fiber reads it.
    let sent: Queue.Queue<Sent> | undefined
    const send = (what: Sent): void => {
      if (sent !== undefined) Queue.offerUnsafe(sent, what)
    }
    let isOver = false
    const end = () => {
      isOver = true
      heartbeat.stop()
    }
    const lose = (problem: string) => {
      if (isOver) return
      end()
      lost(problem)
    }
    const heartbeat = watchSilence(timers, listener, {
      ping: () => send("ping"),
      giveUp: () => {
        lose("it has fallen silent")
        fiber.interruptUnsafe()
      },
    })
    // Runs on the node, so a paused node reads nothing.
    const talk = Effect.gen(function* () {
      const services = yield* Effect.context<Replica>()
      const { connect, identity } = Context.get(services, Replica)
      const processor = Context.get(services, OwnProcessor)
      invariant(processor !== undefined, "a replica runs on simulated hardware")
      const queue = yield* Queue.unbounded<Sent>()
      sent = queue
      const connection = yield* Effect.acquireRelease(
        Effect.sync(() =>
          connectWithinLimit(connect, (response) => processor.emit(() => isOver ? undefined : responded(response)))
        ),
        ({ close }) => Effect.sync(close),
      )
      // As the welcome on a WebSocket does. The first ping has left before anybody could hear it.
      heartbeat.heard()
      if (!isOver) opened(node, send, identity?.())
      while (true) {
        const next = yield* Queue.take(queue)
        if (next === "ping") heartbeat.heard()
        else connection.request(next)
      }
    })
    const down = Effect.sync(() => lose("it is down"))
    const fiber = fork(Effect.catchCause(on(node)(Effect.scoped(talk)), () => down))
    return () => {
      end()
      fiber.interruptUnsafe()
    }
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// The machines together.

/** The machines, and what they run. */
export interface Options extends Omit<Cluster.Options<Process, never>, "layer"> {
  /** Called each time that a machine starts. `undefined` leaves it idle. */
  readonly programOf: (machine: NodeId, isReplaced: boolean) => Program | undefined
  /** Called when a process has ended by itself. Nothing restarts it. */
  readonly onFailure: (machine: NodeId, failure: Failure) => Effect.Effect<void>
  /** The host name of a machine. Default: the machine's name. */
  readonly hostOf?: (machine: NodeId) => string
  /** Reaches the hosts of other sites; `undefined` for an address that none of them has. */
  readonly elsewhere?: (address: string) => Transport | undefined
  /** Called when the nodes of two machines have judged each other. */
  readonly onHandshake?: (from: NodeId, to: NodeId, outcome: Outcome) => void
}

/** Running machines. `restart` returns before the node serves, and `on` fails until it does. */
export interface Site extends Cluster.Cluster<Services, never> {
  /** Returns once the node of a machine serves. */
  readonly started: (machine: NodeId) => Effect.Effect<void, Server.ServerFailed | NodeDown>
  /** The status of a machine's node; `undefined` if it does not serve, or does not answer within a second. */
  readonly statusOf: (machine: NodeId) => Effect.Effect<Status | undefined>
  /** Returns once the status of each of these machines is right. The list may change meanwhile. */
  readonly until: (machines: () => ReadonlyArray<NodeId>, isRight: (status: Status) => boolean) => Effect.Effect<void>
  /** Reaches the port for clients at `HOST:PORT`. Faults of the network do not touch these connections. */
  readonly reach: Reach
  /** Lets a host name lead to this machine, or to none. Open connections stay as they are. */
  readonly assign: (host: string, machine: NodeId | undefined) => void
}

type Machines = Cluster.Cluster<Process, never>

/** Starts simulated machines. */
export type Boot = (options: Cluster.Options<Process, never>) => Effect.Effect<Machines, NodeDown, Scope.Scope>

/** The address of a node on this host, as settings and views write it. */
export const addressOf = (host: string): string => `${host}:1:2`

/** Its port for clients. */
export const clientPortOf = (host: string): string => `${host}:2`

/** The setting `members`, given the host of each node. */
export const membersOf = (nodes: ReadonlyArray<NodeId>, hostOf = (node: NodeId): string => node): string =>
  nodes.map((node) => `${node}=${addressOf(hostOf(node))}`).join()

/** How often to look at a status that is not right yet. */
const pollMs = 100

/** Asks the replica of this node for its status. */
const ownStatus = Effect.scoped(Effect.gen(function* () {
  const { connect } = yield* Replica
  const status = yield* Deferred.make<Status | undefined>()
  const connection = yield* Effect.acquireRelease(
    Effect.sync(() =>
      connect((response) =>
        Deferred.doneUnsafe(status, Effect.succeed(response._tag === "Status" ? response : undefined))
      )
    ),
    (connection) => Effect.sync(() => connection.close()),
  )
  connection.request(AskStatus({ id: 1 }))
  return yield* Deferred.await(status)
}))

/** Whether a node has voted in its cluster's first election. From then on, it needs only a majority after a restart. */
export const isFounded = ({ decided, votes }: Status): boolean => votes && decided > 0

const portRegistryOf = (hosts: ReadonlyMap<string, NodeId>): PortRegistry => {
  const ports = new Map<NodeId | undefined, PeerPort>()
  let packets = 0
  return {
    portAt: (host) => ports.get(hosts.get(host)),
    listen: (port) =>
      Effect.asVoid(Effect.acquireRelease(
        Effect.sync(() => ports.set(port.machine, port)),
        () => Effect.sync(() => ports.delete(port.machine)),
      )),
    nextPacket: () => ++packets,
  }
}

/** Starts the machines. They stop when the scope closes. */
export const make: (options: Options, boot?: Boot) => Effect.Effect<Site, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ elsewhere, hostOf = String, onFailure, onHandshake, programOf, ...options }, boot = Cluster.make) {
    const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
    const hosts = new Map<string, NodeId>(options.nodes.map((machine) => [hostOf(machine), machine]))
    const registry = portRegistryOf(hosts)
    const programs = new Map<NodeId, Program | undefined>()
    // Nodes connect to each other before all machines have started.
    const booted = yield* Deferred.make<Machines>()
    const on: Site["on"] = (machine) => (effect) =>
      Effect.flatMap(Deferred.await(booted), ({ on }) => on(machine)(Process.use(({ run }) => run(effect))))
    const reach: Reach = (address) => ({
      address,
      connect: (listener) => {
        const machine = hosts.get(address.replace(/:\d+$/, ""))
        if (machine !== undefined) {
          return transport(
            { on: () => on(machine) },
            programs.get(NodeId.make(withoutTwin(machine)))?.node ?? machine,
            world,
          ).connect(listener)
        }
        return (elsewhere?.(address) ?? unreachable(address)).connect(listener)
      },
    })
    const layer = (machine: NodeId, isReplaced: boolean, isTwin = false) => {
      const program = programOf(machine, isReplaced)
      programs.set(machine, program)
      return Layer.effect(
        Process,
        startProcess(program, {
          machine,
          isReplaced,
          isTwin,
          reach,
          registry,
          onFailure: (failure) => onFailure(machine, failure),
          onHandshake: (to, outcome) => onHandshake?.(machine, to, outcome),
        }),
      )
    }
    const machines = yield* Effect.orDie(boot({ ...options, layer }))
    yield* Deferred.succeed(booted, machines)
    // Nodes keep time by `Timers`, which a test clock does not stop.
    const sleep = (ms: number) =>
      Effect.callback<undefined>((resume) => Effect.sync(world.timers.after(ms, () => resume(Effect.undefined))))
    const statusOf = (machine: NodeId) =>
      Effect.raceFirst(Effect.orElseSucceed(on(machine)(ownStatus), () => undefined), sleep(1000))
    return {
      ...machines,
      on,
      statusOf,
      until: Effect.fnUntraced(function* (machines, isRight) {
        const isWrong = (status: Status | undefined) => status === undefined || !isRight(status)
        while ((yield* Effect.forEach(machines(), statusOf)).some(isWrong)) yield* sleep(pollMs)
      }),
      started: (machine) => machines.on(machine)(Process.use(({ started }) => started)),
      reach,
      assign: (host, machine) => void (machine === undefined ? hosts.delete(host) : hosts.set(host, machine)),
    }
  },
)
