/**
 * Measures commits in virtual time, where only messages take time: their latency from each place, with and without
 * conflicts, and their messages and syncs.
 *
 * @module
 */
import { Clock, Context, Effect, Option, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { Link, type Links, Network } from "../../network/mod.ts"
import { allPropose } from "../../protocols/Claims.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { Storage } from "../../storage/Storage.ts"
import { Simulation } from "../simulation/mod.ts"
import { at } from "./at.ts"
import { hasLeader, type Host, inMemory, inTime, membersOf, start, timingFor, WrongLeader } from "./cluster.ts"
import { Explained, explained } from "./LeftOut.ts"
import { mean } from "./report/Report.ts"
import { longestRoundTripMs, roundTripMs, type Topology } from "./Topology.ts"

/** A protocol with one node in each place of a topology. */
export interface Deployment {
  readonly protocol: AnyProtocol
  readonly topology: Topology
  /** The place of the leader, if the protocol has one. */
  readonly leader: number
}

export interface CommitLatency {
  /** The place of the node that proposed. */
  readonly place: number
  readonly ms: number
}

/** What all nodes together have done. */
export interface Work {
  /** Messages from one node to another. */
  readonly messages: number
  readonly syncs: number
}

/** A simulated group. Its time passes in turns of one heartbeat each. */
interface Group {
  /** Proposes a command at each of these places at once. They conflict. Returns when the next turn begins. */
  readonly turn: (...places: ReadonlyArray<number>) => Effect.Effect<ReadonlyArray<CommitLatency>, unknown>
  /** The work so far. */
  readonly work: () => Work
}

/** Each direction takes exactly half of the round trip, and no message is lost. */
const linksOf = (topology: Topology): Links => {
  const members = membersOf(topology.regions.length)
  return (from: NodeId, to: NodeId) => ({
    ...Link.perfect,
    delay: Link.constant(roundTripMs(topology, members.indexOf(from), members.indexOf(to)) / 2),
  })
}

const counting = (work: { messages: number; syncs: number }) => ({ id, services }: Host): Host => {
  const [network, storage] = [Context.get(services, Network), Context.get(services, Storage)]
  const send: typeof network.send = (envelope) => {
    if (envelope.from.node !== envelope.to.node) work.messages++
    network.send(envelope)
  }
  const sync = Effect.andThen(Effect.sync(() => work.syncs++), storage.sync)
  return { id, services: Context.make(Network, { ...network, send }).pipe(Context.add(Storage, { ...storage, sync })) }
}

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

/** Turns begin between two heartbeats, because a heartbeat may repeat a command, and so take a short cut. */
const startGroup = Effect.fnUntraced(function* ({ leader, protocol, topology }: Deployment) {
  const nodes = topology.regions.length
  const timing = timingFor(nodes, longestRoundTripMs(topology))
  const work = { messages: 0, syncs: 0 }
  const machines = (yield* inMemory(nodes, linksOf(topology))).map(counting(work))
  const commits = yield* start(protocol, machines, { leader, timing })
  yield* Effect.sleep(timing.heartbeatMs * 2.25)
  let turns = 0
  const turn = Effect.fnUntraced(function* (...places: ReadonlyArray<number>) {
    const [subject, beganMs] = [`turn-${++turns}`, yield* nowMs]
    // In whole microseconds, so that equal latencies compare as equal.
    const elapsedMs = Effect.map(nowMs, (ms) => Math.round((ms - beganMs) * 1e3) / 1e3)
    const timed = (place: number) =>
      Effect.map(Effect.andThen(at(commits, place)(`from ${place}`, subject), elapsedMs), (ms) => ({ place, ms }))
    const problem = places.length > 1
      ? "of two commands at once, one was never committed"
      : "a command was never committed"
    const latencies = yield* inTime(Effect.forEach(places, timed, { concurrency: "unbounded" }), timing, problem)
    yield* Effect.sleep(timing.heartbeatMs - (yield* elapsedMs) % timing.heartbeatMs)
    return latencies
  })
  return { turn, work: () => ({ ...work }) } satisfies Group
})

/** Runs a measurement in a simulation. If it fails or stalls, the error says why. */
export const inVirtualTime = <A>(
  measure: Effect.Effect<A, unknown, Scope.Scope>,
  seed: number,
): Effect.Effect<A, unknown> =>
  explained(measure).pipe(
    (program) => Simulation.run(program, { seed, maxStepsAtOneTime: 200_000 }),
    Effect.catchTag("Stalled", () => Effect.fail(new Error("its nodes go on without end while no time passes"))),
    Effect.map(({ value }) => Option.getOrThrow(value)),
  )

const simulate = <A>(deployment: Deployment, seed: number, measure: (group: Group) => Effect.Effect<A, unknown>) =>
  inVirtualTime(Effect.flatMap(startGroup(deployment), measure), seed).pipe(
    (run) => inTime(run, { limitMs: 120_000 }, "its simulation did not end within two minutes"),
  )

/**
 * Where members share the slots of a log, a commit depends on who proposed last. Proposing in the order of the members
 * would spare them every skip, so the same places propose twice, and the second time counts.
 */
const typical = <A, E>({ protocol }: Deployment, turn: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  protocol.kind === "log" && allPropose(protocol) ? Effect.andThen(turn, turn) : turn

/** Each node in turn commits one command while the others are idle. Returns the milliseconds by place. */
export const alone = (deployment: Deployment): Effect.Effect<ReadonlyArray<number>, unknown> =>
  simulate(
    deployment,
    1,
    ({ turn }) =>
      Effect.forEach(deployment.topology.regions, (_, place) =>
        Effect.map(typical(deployment, turn(place)), (all) => at(all, 0).ms)),
  )

/** Every pair of nodes in turn proposes at the same moment. All of that happens once per seed. */
export const contended = (
  deployment: Deployment,
  seeds: number,
): Effect.Effect<ReadonlyArray<ReadonlyArray<CommitLatency>>, unknown> => {
  const places = deployment.topology.regions.map((_, place) => place)
  const pairs = places.flatMap((one) => places.slice(one + 1).map((other) => [one, other]))
  const duels = (seed: number) =>
    simulate(deployment, seed, ({ turn }) => Effect.forEach(pairs, (pair) => typical(deployment, turn(...pair))))
  return Effect.map(Effect.forEach(Array.from({ length: seeds }, (_, seed) => seed), duels), (all) => all.flat())
}

/** The mean latency and work of a commit. */
export interface Cost extends Work {
  readonly ms: number
}

const costed = 4

/** The cost of a commit at one place. The work of idle nodes in the same time is subtracted. */
export const costAt = (deployment: Deployment, place: number): Effect.Effect<Cost, unknown> =>
  simulate(
    deployment,
    1,
    Effect.fnUntraced(function* ({ turn, work }) {
      const phase = Effect.fnUntraced(function* (...places: ReadonlyArray<number>) {
        const before = work()
        const latencies = (yield* Effect.replicateEffect(turn(...places), costed)).flat()
        const { messages, syncs } = work()
        return { latencies, messages: messages - before.messages, syncs: syncs - before.syncs }
      })
      const idle = yield* phase()
      // A commit may finish the work of the one before it, so the first one is not typical.
      yield* turn(place)
      const busy = yield* phase(place)
      return {
        ms: mean(busy.latencies.map(({ ms }) => ms)),
        messages: (busy.messages - idle.messages) / costed,
        syncs: (busy.syncs - idle.syncs) / costed,
      }
    }),
  )

// ---------------------------------------------------------------------------------------------------------------------
// Measures a protocol on a topology: with its leader in every place, and with conflicts.

/** The latencies with the leader in one place. */
export interface Placement {
  readonly leader: number
  /** The latency of a commit without conflicts, by the place of the proposer. */
  readonly ms: ReadonlyArray<number>
  readonly meanMs: number
  readonly worstMs: number
}

/** The simulated latencies of a protocol on a topology. */
export interface Survey {
  readonly protocol: AnyProtocol
  readonly topology: Topology
  /** One for each place of the leader. A protocol without a leader has only one. */
  readonly placements: ReadonlyArray<Placement>
  /** With the leader where the user put it, or else in the first place. */
  readonly given: Placement
  /** The one with the lowest mean, and among those with the lowest worst case. */
  readonly best: Placement
  /** With the leader where the user put it, or else in the best place. A bad place would flatter its rivals. */
  readonly contested: Placement
  /** The latencies of commands that conflict, with the leader as in `contested`. */
  readonly conflicting: ReadonlyArray<CommitLatency>
}

interface SurveyOptions {
  /** The place of the leader, if the user chose one. */
  readonly leader: number | undefined
  /** The least number of conflicts to simulate. */
  readonly conflicts: number
}

/** Sums of the same latencies in another order differ in their last bits. */
export const roundedMean = (ms: ReadonlyArray<number>): number => Math.round(mean(ms) * 1e6) / 1e6

const isWrongLeader = (error: unknown): boolean => error instanceof Explained && error.cause instanceof WrongLeader

/**
 * Measures a protocol whose leader must be in a chosen place. `"elected"` is the default claim, so a log whose first
 * member always leads may carry it. Such a leader can be moved only by turning the members.
 */
export const placingLeader = <A>(
  protocol: AnyProtocol,
  measure: (protocol: AnyProtocol) => Effect.Effect<A, unknown>,
): Effect.Effect<A, unknown> =>
  Effect.catch(
    measure(protocol),
    (error) =>
      protocol.firstLeader === "elected" && isWrongLeader(error)
        ? Effect.mapError(measure({ ...protocol, firstLeader: 0 }), () => error)
        : Effect.fail(error),
  )

/** Runs the simulations. */
export const survey = (
  protocol: AnyProtocol,
  topology: Topology,
  options: SurveyOptions,
): Effect.Effect<Survey, unknown> =>
  placingLeader(
    protocol,
    Effect.fnUntraced(function* (placed) {
      const places = topology.regions.map((_, place) => place)
      const placements: Array<Placement> = []
      for (const leader of hasLeader(placed) ? places : [0]) {
        const ms = yield* alone({ protocol: placed, topology, leader })
        placements.push({ leader, ms, meanMs: roundedMean(ms), worstMs: Math.max(...ms) })
      }
      const best = at(placements.toSorted((a, b) => a.meanMs - b.meanMs || a.worstMs - b.worstMs), 0)
      const given = at(placements, hasLeader(placed) ? options.leader ?? 0 : 0)
      const contested = options.leader === undefined ? best : given
      const pairs = places.length * (places.length - 1) / 2
      const seeds = Math.ceil(options.conflicts / pairs)
      const duels = yield* contended({ protocol: placed, topology, leader: contested.leader }, seeds)
      return { protocol, topology, placements, given, best, contested, conflicting: duels.flat() }
    }),
  )

export interface Proposer {
  readonly protocol: AnyProtocol
  /** The proposer's part in the group. */
  readonly at: string
  /** The proposer's index in a group whose first node leads. */
  readonly place: number
}

/** The nodes whose commit latency differs: the leader and a follower, or any node of a protocol without a leader. */
export const proposersOf = (protocol: AnyProtocol): ReadonlyArray<Proposer> =>
  hasLeader(protocol)
    ? [{ protocol, at: "the leader", place: 0 }, { protocol, at: "a follower", place: 1 }]
    : [{ protocol, at: "any node", place: 0 }]
