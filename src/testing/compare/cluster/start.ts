/**
 * Starts a protocol of any kind so that it commits commands, with its leader in a chosen place.
 *
 * @module
 */
import { Effect, Option, Random, type Schema, type Scope, Stream } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import type { Network } from "../../../network/Network.ts"
import type { ConsensusProtocol } from "../../../protocols/consensus/ConsensusProtocol.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import type { Protocol } from "../../../protocols/Protocol.ts"
import type { RegisterProtocol } from "../../../protocols/register/RegisterProtocol.ts"
import type { Storage } from "../../../storage/Storage.ts"
import { at } from "../at.ts"
import type { Host } from "./machines.ts"
import { inTime, nearby, type Timing } from "./Timing.ts"
import { WrongLeader } from "./WrongLeader.ts"

/**
 * Proposes a command, and returns once the node knows that it is chosen. Commands with the same subject compete for one
 * instance or one register. Default: a subject of its own.
 */
export type Commit = (command: Schema.Json, subject?: string) => Effect.Effect<void, unknown>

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
  readonly commit: Commit
  /** Waits until the node knows its leader. Fails if that is the wrong one, or figures would have wrong labels. */
  readonly ready: Effect.Effect<void, unknown>
}

/** Whether one member has a part of its own that can be placed. Only a log lets us decide an election. */
export const hasLeader = ({ firstLeader, kind }: Protocol): boolean =>
  typeof firstLeader === "number" || (firstLeader === "elected" && kind === "log")

/** Every node gets the same members, and the same leader. */
interface Seat {
  readonly node: Required<Pick<Parameters<LogProtocol["make"]>[0], "id" | "members" | "quorums" | "edge" | "timeout">>
  readonly leader: NodeId | undefined
  readonly timing: Timing
}

const ofLog = Effect.fnUntraced(function* (protocol: LogProtocol, { leader, node, timing: { heartbeatMs } }: Seat) {
  // No other node stands, however long the process is held up.
  const timeoutMs = heartbeatMs * (leader === undefined || leader === node.id ? 30 : 864_000)
  const log = yield* protocol.make({
    ...node,
    pace: { heartbeat: heartbeatMs, electionTimeout: [timeoutMs, timeoutMs] },
  })
  const known = Effect.map(Stream.runHead(Stream.filter(log.leaderChanges, Option.isSome)), Option.flatten)
  const follows = (chosen: NodeId) =>
    Effect.flatMap(
      known,
      (found) =>
        Option.contains(found, chosen)
          ? Effect.void
          : Effect.fail(new WrongLeader({ found: Option.getOrElse(found, () => "nobody"), chosen })),
    )
  return {
    commit: (command) => Effect.asVoid(log.propose(command)),
    ready: leader === undefined ? Effect.void : follows(leader),
  } satisfies Member
})

/** If another command is chosen in an instance, the node proposes its own again in the next one. */
const ofConsensus = Effect.fnUntraced(function* (protocol: ConsensusProtocol, { node, timing: { patience } }: Seat) {
  const { propose } = yield* protocol.make({ ...node, patience })
  let commands = 0
  const commit: Commit = (command, subject) => {
    const name = `${node.id}.${++commands}`
    const attempt = (slot: number): ReturnType<Commit> =>
      Effect.flatMap(
        propose(`${subject ?? name}.${slot}`, [name, command]),
        (chosen) => Array.isArray(chosen) && chosen[0] === name ? Effect.void : attempt(slot + 1),
      )
    return attempt(0)
  }
  return { commit, ready: Effect.void } satisfies Member
})

/** If another write gets in its way, the node waits for a random time and writes again. */
const ofRegister = Effect.fnUntraced(function* (protocol: RegisterProtocol, { node, timing: { patience } }: Seat) {
  const { write } = yield* protocol.make({ ...node, patience })
  const pause = Effect.flatMap(Random.nextBetween(0, 2 * patience.backoff), Effect.sleep)
  let commands = 0
  const commit: Commit = (command, key = `${node.id}.${++commands}`) =>
    Effect.catch(write(key, command), () => Effect.andThen(pause, commit(command, key)))
  return { commit, ready: Effect.void } satisfies Member
})

/**
 * Starts the node on one of these machines. The members follow the order of the machines. If the protocol claims one of
 * them as its first leader, that order is turned to put this member on the leader's machine.
 */
export const startNode = (
  protocol: Protocol,
  id: NodeId,
  machines: ReadonlyArray<NodeId>,
  { edge = "checked", leader = 0, timing = nearby }: Options = {},
): Effect.Effect<Member, unknown, Network | Storage | Scope.Scope> => {
  const size = machines.length
  const turn = typeof protocol.firstLeader === "number" ? leader - protocol.firstLeader % size : 0
  const members = machines.map((_, index) => at(machines, (index + turn + size) % size))
  const seat: Seat = {
    // The callers limit the time, so that they can say what took too long.
    node: { id, members, quorums: majority(size), edge, timeout: 2 * timing.limitMs },
    leader: hasLeader(protocol) ? at(machines, leader) : undefined,
    timing,
  }
  switch (protocol.kind) {
    case "log":
      return ofLog(protocol, seat)
    case "consensus":
      return ofConsensus(protocol, seat)
    case "register":
      return ofRegister(protocol, seat)
  }
}

/** Starts a node on each machine, and returns their `Commit` once every node knows the leader. */
export const start: (
  protocol: Protocol,
  machines: ReadonlyArray<Host>,
  options?: Options,
) => Effect.Effect<ReadonlyArray<Commit>, unknown, Scope.Scope> = Effect.fnUntraced(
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
