/**
 * Simulated machines that run the node that you deploy. A host name leads to the machine of that name, unless the
 * address was given to another one.
 *
 * @module
 */
import { Deferred, Effect, Layer, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import { NodeId } from "../../model/NodeId.ts"
import { withoutTwin } from "../../model/twin.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { Replica } from "../../replicated/mod.ts"
import { AskStatus, type Status } from "../../replicated/wire/messages.ts"
import type { Reach } from "../../serve/membership/lookUp.ts"
import type { Server } from "../../serve/mod.ts"
import { Cluster } from "../simulation/mod.ts"
import type { PeerPort } from "./PeerPort.ts"
import type { Outcome, Switchboard } from "./peers.ts"
import { type Failure, Process, type Program, type Services, start } from "./Process.ts"
import { transport } from "./transport.ts"

/** The machines, and what they run. */
export interface Options extends Omit<Cluster.Options<Process, never>, "layer"> {
  /** Called each time that a machine starts. `undefined` leaves it idle. */
  readonly programOf: (machine: NodeId, isReplaced: boolean) => Program | undefined
  /** Called when a process has ended by itself. Nothing restarts it. */
  readonly onFailure: (machine: NodeId, failure: Failure) => Effect.Effect<void>
  /** Reaches the hosts of other sites; `undefined` for an address that none of them has. */
  readonly elsewhere?: (address: string) => Transport | undefined
  /** Called when the nodes of two machines have judged each other. */
  readonly onHandshake?: (from: NodeId, to: NodeId, outcome: Outcome) => void
}

/** Running machines. `restart` returns before the node serves, and `on` fails until it does. */
export interface Site extends Cluster.Cluster<Services, never> {
  /** Returns once the node of a machine serves. */
  readonly started: (machine: NodeId) => Effect.Effect<void, Server.ServerFailed | Cluster.NodeDown>
  /** The status of a machine's node; `undefined` if it does not serve, or does not answer within a second. */
  readonly statusOf: (machine: NodeId) => Effect.Effect<Status | undefined>
  /** Returns once the status of each of these machines is right. The list may change meanwhile. */
  readonly until: (machines: () => ReadonlyArray<NodeId>, isRight: (status: Status) => boolean) => Effect.Effect<void>
  /** Reaches the port for clients at `HOST:PORT`. Faults of the network do not touch these connections. */
  readonly reach: Reach
  /** Lets a host name lead to this machine. Open connections stay as they are. */
  readonly assign: (host: string, machine: NodeId) => void
}

type Machines = Cluster.Cluster<Process, never>

/** Starts simulated machines. */
export type Boot = (options: Cluster.Options<Process, never>) => Effect.Effect<Machines, Cluster.NodeDown, Scope.Scope>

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

const switchboardOf = (hosts: ReadonlyMap<string, NodeId>): Switchboard => {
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
  function* ({ elsewhere, onFailure, onHandshake, programOf, ...options }, boot = Cluster.make) {
    const world = { fork: Effect.runForkWith(yield* Effect.context<never>()), timers: yield* Timers }
    const hosts = new Map<string, NodeId>(options.nodes.map((machine) => [machine, machine]))
    const switchboard = switchboardOf(hosts)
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
        const other = elsewhere?.(address)
        if (other !== undefined) return other.connect(listener)
        listener.lost("there is no such host")
        return () => {}
      },
    })
    const layer = (machine: NodeId, isReplaced: boolean, isTwin = false) => {
      const program = programOf(machine, isReplaced)
      programs.set(machine, program)
      return Layer.effect(
        Process,
        start(program, {
          ...{ machine, isReplaced, isTwin, reach, switchboard },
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
      assign: (host, machine) => void hosts.set(host, machine),
    }
  },
)
