/**
 * Simulated machines that run the node that you deploy. A host name leads to the machine of that name, unless the
 * address was given to another one.
 *
 * @module
 */
import { Deferred, Effect, Layer, type Scope } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import type { Reach } from "../../serve/membership/lookUp.ts"
import type { Server } from "../../serve/mod.ts"
import { Cluster } from "../simulation/mod.ts"
import type { PeerPort } from "./PeerPort.ts"
import type { Switchboard } from "./peers.ts"
import { type Failure, Process, type Program, type Services, start } from "./Process.ts"
import { transport } from "./transport.ts"

/** The machines, and what they run. */
export interface Options extends Omit<Cluster.Options<Process, never>, "layer"> {
  /** Called each time that a machine starts. `undefined` leaves it idle. */
  readonly programOf: (machine: NodeId, isReplaced: boolean) => Program | undefined
  /** Called when a process has ended by itself. Nothing restarts it. */
  readonly onFailure: (machine: NodeId, failure: Failure) => Effect.Effect<void>
  /** Called when the nodes of two machines have admitted each other. */
  readonly onConnected?: (from: NodeId, to: NodeId) => void
}

/** Running machines. `restart` returns before the node serves, and `on` fails until it does. */
export interface Site extends Cluster.Cluster<Services, never> {
  /** Returns once the node of a machine serves. */
  readonly started: (machine: NodeId) => Effect.Effect<void, Server.ServerFailed | Cluster.NodeDown>
  /** Whether the node of a machine serves and has a vote. */
  readonly votes: (machine: NodeId) => Effect.Effect<boolean>
  /** Returns once the nodes of all these machines vote. The list may change meanwhile. */
  readonly awaitVotes: (machines: () => ReadonlyArray<NodeId>) => Effect.Effect<void>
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

/** How often to look whether a node votes. */
const pollMs = 50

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
  function* ({ onConnected, onFailure, programOf, ...options }, boot = Cluster.make) {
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
          return transport({ on: () => on(machine) }, programs.get(machine)?.node ?? machine, world).connect(listener)
        }
        listener.lost("there is no such host")
        return () => {}
      },
    })
    const layer = (machine: NodeId, isReplaced: boolean) => {
      const program = programOf(machine, isReplaced)
      programs.set(machine, program)
      return Layer.effect(
        Process,
        start(program, {
          ...{ machine, isReplaced, reach, switchboard },
          onFailure: (failure) => onFailure(machine, failure),
          onConnected: (to) => onConnected?.(machine, to),
        }),
      )
    }
    const machines = yield* Effect.orDie(boot({ ...options, layer }))
    yield* Deferred.succeed(booted, machines)
    const votes = (machine: NodeId) =>
      on(machine)(ReplicatedLog.use(({ status }) => status)).pipe(
        Effect.match({ onSuccess: ({ votes }) => votes, onFailure: () => false }),
      )
    // Nodes keep time by `Timers`, which a test clock does not stop.
    const pause = Effect.callback((resume) => Effect.sync(world.timers.after(pollMs, () => resume(Effect.void))))
    return {
      ...machines,
      on,
      votes,
      awaitVotes: Effect.fnUntraced(function* (machines) {
        while ((yield* Effect.forEach(machines(), votes)).includes(false)) yield* pause
      }),
      started: (machine) => machines.on(machine)(Process.use(({ started }) => started)),
      reach,
      assign: (host, machine) => void hosts.set(host, machine),
    }
  },
)
