/**
 * The cluster under measurement: machines in this process, a protocol of any kind with its leader in a chosen place,
 * and clients that load it.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks"
import {
  Array,
  Clock,
  Context,
  Effect,
  Exit,
  FileSystem,
  Layer,
  Option,
  Random,
  Schema,
  type Scope,
  Stream,
} from "effect"
import { violated } from "../../internal/invariant.ts"
import { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import { type Links, Network } from "../../network/mod.ts"
import type { ConsensusProtocol } from "../../protocols/consensus/ConsensusProtocol.ts"
import type { Command, GenericProtocol } from "../../protocols/generic/GenericProtocol.ts"
import type { LogProtocol } from "../../protocols/log/LogProtocol.ts"
import type { Tuning } from "../../protocols/log/settings.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import type { RegisterProtocol } from "../../protocols/register/RegisterProtocol.ts"
import { makeDisk, Storage } from "../../storage/mod.ts"
import { SqliteStorage } from "../../storage/sqlite/mod.ts"
import { makeLoopback } from "../loopback.ts"
import { at } from "./at.ts"
import type { Latency } from "./report/Latency.ts"

/** The timeouts of a group under measurement. None of them ends while all goes well. Times are in milliseconds. */
export interface Timing {
  /** For a log. Its election timeouts are multiples of this. */
  readonly heartbeatMs: number
  /** For a log, in place of the usual. `standsFirst` is true at the node that must win the first election. */
  readonly pace?: (standsFirst: boolean) => Tuning
  /** For the other protocols. */
  readonly patience: { readonly timeout: number; readonly backoff: number; readonly poll: number }
  /** After this long without a leader or a commit, the measurement gives up. */
  readonly limitMs: number
}

/** For machines that are near each other, in real time. The limits are longer than any pause of a busy machine. */
export const nearby: Timing = {
  heartbeatMs: 100,
  patience: { timeout: 1000, backoff: 10, poll: 1000 },
  limitMs: 30_000,
}

/**
 * For a simulated network. A commit fits between two heartbeats, even if it visits every node several times. A phase
 * that takes four times the longest round trip has failed. A proposer whose ballot is rejected waits for up to one such
 * round trip before it tries again.
 */
export const timingFor = (nodes: number, longestRoundTripMs: number): Timing => {
  const heartbeatMs = Math.max(nearby.heartbeatMs, Math.ceil(10 * nodes * longestRoundTripMs))
  return {
    heartbeatMs,
    patience: { timeout: 4 * longestRoundTripMs, backoff: longestRoundTripMs / 2, poll: 4 * longestRoundTripMs },
    limitMs: 100 * heartbeatMs,
  }
}

/** Fails with the problem if the effect does not end within the limit. */
export const inTime = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  { limitMs }: Pick<Timing, "limitMs">,
  problem: string,
): Effect.Effect<A, E | Error, R> =>
  Effect.timeoutOrElse(effect, { duration: limitMs, orElse: () => Effect.fail(new Error(problem)) })

/** Another member leads than the chosen one. */
export class WrongLeader extends Schema.TaggedError<WrongLeader>()("WrongLeader", {
  found: Schema.String,
  chosen: Schema.String,
}) {
  override get message(): string {
    return `${this.found} leads, and not ${this.chosen}: correct its claim firstLeader`
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Machines for the nodes of a group, all in this process. Each has a disk, and a network that connects it with the others.

/** Names for this many nodes. */
export const membersOf = (nodes: number): ReadonlyArray<NodeId> =>
  Array.makeBy(nodes, (index) => NodeId.make(`node-${index}`))

/** The network and the disk of one node. */
export interface Host {
  readonly id: NodeId
  readonly services: Context.Context<Network | Storage>
}

/** Machines whose disks and network are in memory. Without `links`, the network has no delays. */
export const inMemory = (nodes: number, links?: Links): Effect.Effect<ReadonlyArray<Host>, never, Scope.Scope> =>
  Effect.map(
    Layer.build(Network.layerMemory(links)),
    (network) => membersOf(nodes).map((id) => ({ id, services: Context.add(network, Storage, makeDisk().storage) })),
  )

const cluster = "bench"

/** Starts a WebSocket network on loopback for each member, and returns once all of them are connected. */
export const connectedNetworks = Effect.fnUntraced(function* (members: ReadonlyArray<NodeId>) {
  const networks = yield* Effect.forEach(members, makeLoopback({ cluster }).join)
  for (const { peers } of networks) {
    while ((yield* peers).some(({ isConnected }) => !isConnected)) yield* Effect.sleep(1)
  }
  return networks
})

/** Machines with real disks, connected by WebSockets. The disks lie under `parent` until the scope closes. */
export const live = Effect.fnUntraced(function* (nodes: number, parent: string) {
  const files = yield* FileSystem.FileSystem
  const directory = yield* files.makeTempDirectoryScoped({ directory: parent, prefix: "compare-disks-" })
  const members = membersOf(nodes)
  const networks = yield* connectedNetworks(members)
  return yield* Effect.forEach(Array.zip(members, networks), ([id, network]) => {
    const disk = SqliteStorage.layer({ directory: `${directory}/${id}`, cluster, node: id, start: "new" })
    return Effect.map(
      Layer.build(disk),
      (storage): Host => ({ id, services: Context.add(storage, Network, network) }),
    )
  })
})

// ---------------------------------------------------------------------------------------------------------------------
// A protocol of any kind, behind one function that commits a command.

/**
 * Proposes a command, and returns once the node knows that it is chosen. Commands with the same subject compete for one
 * instance or one register, or conflict in a generic broadcast. Default: a subject of its own.
 */
export type Commit<A = void> = (command: Schema.Json, subject?: string) => Effect.Effect<A, unknown>

export interface Chosen {
  /** Waits until the node that proposed the command has all that precede it, and so can execute it. */
  readonly executed: Effect.Effect<unknown, unknown>
}

const executedAtOnce: Chosen = { executed: Effect.void }

/** Whether messages between nodes pass their Schema, or are passed by reference. */
export type Edge = "checked" | "unchecked"

/** How to start a group. */
export interface Options {
  /** The index of the machine that leads, if the protocol has a leader. Default: 0. */
  readonly leader?: number
  /** Default: that of machines that are near each other. */
  readonly timing?: Timing
  /** Default: "checked". */
  readonly edge?: Edge
}

/** A node that has started. */
export interface Member {
  readonly commit: Commit<Chosen>
  /** Waits until the node knows its leader. Fails if that is the wrong one, or figures would have wrong labels. */
  readonly ready: Effect.Effect<void, unknown>
}

/** Whether one member has a part of its own that can be placed. Only a log lets us decide an election. */
export const hasLeader = ({ firstLeader, kind }: AnyProtocol): boolean =>
  typeof firstLeader === "number" || (firstLeader === "elected" && kind === "log")

/** Every node gets the same members, and the same leader. */
interface MemberConfig {
  readonly node: Required<Pick<Parameters<LogProtocol["make"]>[0], "id" | "members" | "quorums" | "edge" | "timeout">>
  readonly leader: NodeId | undefined
  readonly timing: Timing
}

const ofLog = Effect.fnUntraced(
  function* (protocol: LogProtocol, { leader, node, timing: { heartbeatMs, pace } }: MemberConfig) {
    // No other node stands, however long the process is held up.
    const timeoutMs = heartbeatMs * (leader === undefined || leader === node.id ? 30 : 864_000)
    const standsFirst = protocol.firstLeader === "elected" && leader === node.id
    const log = yield* protocol.make({
      ...node,
      pace: { heartbeat: heartbeatMs, electionTimeout: [timeoutMs, timeoutMs], ...pace?.(standsFirst) },
    })
    const follows = Effect.fnUntraced(function* (chosen: NodeId) {
      const found = Option.flatten(yield* Stream.runHead(Stream.filter(log.leaderChanges, Option.isSome)))
      if (Option.contains(found, chosen)) return
      return yield* new WrongLeader({ found: Option.getOrElse(found, () => "nobody"), chosen })
    })
    return {
      commit: (command) =>
        Effect.map(log.propose(command), ({ slot }) => ({
          executed: Effect.suspend(() => Stream.runHead(log.decidedSlots(slot))),
        })),
      ready: leader === undefined ? Effect.void : follows(leader),
    } satisfies Member
  },
)

/** If another command is chosen in an instance, the node proposes its own again in the next one. */
const ofConsensus = Effect.fnUntraced(
  function* (protocol: ConsensusProtocol, { node, timing: { patience } }: MemberConfig) {
    const { propose } = yield* protocol.make({ ...node, patience })
    let commands = 0
    const nextSlots = new Map<string, number>()
    const commit: Commit<Chosen> = (command, subject) => {
      const name = `${node.id}.${++commands}`
      const attempt = (slot: number): Effect.Effect<Chosen, unknown> =>
        Effect.flatMap(propose(`${subject ?? name}.${slot}`, [name, command]), (chosen) => {
          if (subject !== undefined) nextSlots.set(subject, slot + 1)
          return Array.isArray(chosen) && chosen[0] === name ? Effect.succeed(executedAtOnce) : attempt(slot + 1)
        })
      return attempt(nextSlots.get(subject ?? name) ?? 0)
    }
    return { commit, ready: Effect.void } satisfies Member
  },
)

/** If another write gets in its way, the node waits for a random time and writes again. */
const ofRegister = Effect.fnUntraced(
  function* (protocol: RegisterProtocol, { node, timing: { patience } }: MemberConfig) {
    const { write } = yield* protocol.make({ ...node, patience })
    const pause = Effect.flatMap(Random.nextBetween(0, 2 * patience.backoff), Effect.sleep)
    let commands = 0
    const commit: Commit<Chosen> = (command, key = `${node.id}.${++commands}`) =>
      Effect.catch(Effect.as(write(key, command), executedAtOnce), () => Effect.andThen(pause, commit(command, key)))
    return { commit, ready: Effect.void } satisfies Member
  },
)

const keyOf = ({ operation }: Command): string =>
  Array.isArray(operation) ? String(operation[0]) : violated("the protocol has changed an operation")

/** An operation is a key and a command. Those with the same key conflict. */
const ofGeneric = Effect.fnUntraced(
  function* (protocol: GenericProtocol, { node, timing }: MemberConfig) {
    // Its replicas poll even while they are idle, so a poll is their heartbeat.
    const patience = { ...timing.patience, poll: Math.max(timing.patience.poll, timing.heartbeatMs) }
    const { submit } = yield* protocol.make({
      ...node,
      patience,
      conflicts: (a, b) => keyOf(a) === keyOf(b),
      keysOf: (command) => [keyOf(command)],
    })
    let commands = 0
    const commit: Commit<Chosen> = (command, key = `${node.id}.${++commands}`) =>
      Effect.tap(submit([key, command]), ({ committed }) => committed)
    return { commit, ready: Effect.void } satisfies Member
  },
)

/**
 * Starts the node on one of these machines. The members follow the order of the machines. If the protocol claims one of
 * them as its first leader, that order is turned to put this member on the leader's machine.
 */
export const startNode = (
  protocol: AnyProtocol,
  id: NodeId,
  machines: ReadonlyArray<NodeId>,
  { edge = "checked", leader = 0, timing = nearby }: Options = {},
): Effect.Effect<Member, unknown, Network | Storage | Scope.Scope> => {
  const size = machines.length
  const turn = typeof protocol.firstLeader === "number" ? leader - protocol.firstLeader % size : 0
  const members = machines.map((_, index) => at(machines, (index + turn + size) % size))
  const config: MemberConfig = {
    // The callers limit the time, so that they can say what took too long.
    node: { id, members, quorums: majority(size), edge, timeout: 2 * timing.limitMs },
    leader: hasLeader(protocol) ? at(machines, leader) : undefined,
    timing,
  }
  switch (protocol.kind) {
    case "log":
      return ofLog(protocol, config)
    case "consensus":
      return ofConsensus(protocol, config)
    case "register":
      return ofRegister(protocol, config)
    case "generic":
      return ofGeneric(protocol, config)
  }
}

/** Starts a node on each machine, and returns their `Commit` once every node knows the leader. */
export const start: (
  protocol: AnyProtocol,
  machines: ReadonlyArray<Host>,
  options?: Options,
) => Effect.Effect<ReadonlyArray<Commit<Chosen>>, unknown, Scope.Scope> = Effect.fnUntraced(
  function* (protocol, machines, options = {}) {
    const ids = machines.map(({ id }) => id)
    const members = yield* Effect.forEach(
      machines,
      ({ id, services }) => Effect.provideContext(startNode(protocol, id, ids, options), services),
    )
    const problem = "its nodes did not learn of a leader: check its claim firstLeader"
    yield* inTime(Effect.forEach(members, ({ ready }) => ready), options.timing ?? nearby, problem)
    return members.map(({ commit }) => commit)
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// A closed loop of clients: each proposes its next command once its last one is committed.

interface Load {
  readonly commit: Commit
  /** How many clients propose at the same time. */
  readonly clients: number
  /** Records the time of each commit. */
  readonly latency: Latency
  /** Whether to stop. It is called after each commit, with the number of commits and the elapsed time. */
  readonly isOver: (committed: number, elapsedNanos: bigint) => boolean
}

/**
 * Loads a group, and returns the number of committed commands per second. Each command has its own fiber. It starts in the
 * asynchronous context of the loop, as if the request came from outside and not from the last command.
 */
export const load: (load: Load) => Effect.Effect<number, unknown> = Effect.fnUntraced(
  function* ({ clients, commit, isOver, latency }) {
    const { monotonicTimeNanosUnsafe: now } = yield* Clock.Clock
    const runFork = Effect.runForkWith(yield* Effect.context<never>())
    const startedAt = now()
    let committed = 0
    yield* Effect.callback<void, unknown>((resume) => {
      const outside = AsyncLocalStorage.snapshot()
      let proposing = clients
      const propose = (client: number): void => {
        const proposedAt = now()
        const command = { _tag: "Increment", counter: client, by: 1 }
        outside(() => runFork(commit(command))).addObserver((exit) => {
          if (Exit.isFailure(exit)) return resume(Exit.failCause(exit.cause))
          const committedAt = now()
          latency.record(committedAt - proposedAt)
          committed++
          if (!isOver(committed, committedAt - startedAt)) propose(client)
          else if (--proposing === 0) resume(Effect.void)
        })
      }
      for (let client = 0; client < clients; client++) propose(client)
    })
    return committed / (Number(now() - startedAt) / 1e9)
  },
)
