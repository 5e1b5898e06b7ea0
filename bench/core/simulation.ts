/**
 * The speed of simulations in real time.
 *
 * @module
 */
import { Clock, Effect, type Scope } from "effect"
import { Link } from "../../src/network/mod.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"
import { logs, type ReplicatedLog } from "../protocols.ts"
import { Effort } from "../harness/Effort.ts"
import { heartbeatNode, members } from "./heartbeat.ts"

/** The speed of one kind of simulation. */
export interface SimulationSpeed {
  readonly name: string
  /** Nanoseconds of real time per message: the median of the runs. All of them have the same seed, and so the same work. */
  readonly medianNanosPerMessage: number
  /** Messages that roles receive per second of virtual time. */
  readonly messagesPerSimulatedSecond: number
  /** Tasks and timed events per message. */
  readonly stepsPerMessage: number
}

interface World {
  readonly name: string
  readonly program: Effect.Effect<unknown, unknown, Scope.Scope>
  readonly options?: Omit<Simulation.Options, "seed" | "duration">
  /** The virtual duration of a run. */
  readonly seconds: number
}

const links = { ...Link.perfect, delay: Link.constant(1) }

const heartbeats = Effect.andThen(
  Cluster.make({ nodes: members, layer: (node) => heartbeatNode(node, 50), links }),
  Effect.never,
)

const idle = ({ protocol }: ReplicatedLog) =>
  Effect.andThen(
    Cluster.make({
      nodes: members,
      layer: (id) => protocol.layer({ id, members, pace: { heartbeat: "100 millis" } }),
      links,
    }),
    Effect.never,
  )

const worlds: ReadonlyArray<World> = [
  { name: "heartbeats, all to all, every 50 ms", program: heartbeats, seconds: 50 },
  { name: "… never preempted", program: heartbeats, options: { preemptEvery: Infinity }, seconds: 50 },
  { name: "… recorded", program: heartbeats, options: { record: true }, seconds: 50 },
  ...logs.map((log) => ({ name: `${log.name}, idle, a heartbeat every 100 ms`, program: idle(log), seconds: 500 })),
]

const runsOf = { full: 31, quick: 5 } as const satisfies Record<Effort, number>

const run = ({ options, program, seconds }: World, more: Partial<Simulation.Options> = {}) =>
  Effect.orDie(Simulation.run(program, { ...options, ...more, seed: 1, duration: `${seconds} seconds` }))

const received = ({ trace }: Simulation.Observations): number =>
  trace.reduce((count, { event }) => event._tag === "Received" ? count + 1 : count, 0)

const timed = Effect.fnUntraced(function* (world: World) {
  const clock = yield* Clock.Clock
  const start = clock.monotonicTimeNanosUnsafe()
  yield* run(world)
  return Number(clock.monotonicTimeNanosUnsafe() - start)
})

const median = (figures: ReadonlyArray<number>): number =>
  figures.toSorted((a, b) => a - b)[Math.floor(figures.length / 2)] ?? NaN

/** Measures each kind of simulation. They take turns, so that a busy machine slows all of them equally. */
export const measureSimulation: Effect.Effect<ReadonlyArray<SimulationSpeed>> = Effect.gen(function* () {
  const runs = runsOf[yield* Effort]
  // This run counts the messages, and warms up the compiler.
  const counts = yield* Effect.forEach(worlds, (world) => run(world, { record: true }))
  const rounds = yield* Effect.replicateEffect(Effect.forEach(worlds, timed), runs)
  return worlds.map(({ name, seconds }, index) => {
    const counted = counts[index]
    const messages = counted === undefined ? NaN : received(counted)
    return {
      name,
      medianNanosPerMessage: median(rounds.map((round) => round[index] ?? NaN)) / messages,
      messagesPerSimulatedSecond: messages / seconds,
      stepsPerMessage: (counted?.steps ?? NaN) / messages,
    }
  })
})
