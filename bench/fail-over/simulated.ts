/**
 * The time without commits after a leader ends, in virtual time.
 *
 * @module
 */
import { Clock, Effect, Option, Random, References } from "effect"
import type { NodeId } from "../../src/model/NodeId.ts"
import { Link } from "../../src/network/mod.ts"
import type { Refused } from "../../src/protocols/log/layer.ts"
import type { LogProtocol } from "../../src/protocols/log/LogProtocol.ts"
import { ReplicatedLog } from "../../src/protocols/mod.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"

/** A leader crashes, or it hands over and stops. */
export type End = "kill" | "stop"

const nodes = membersOf(3)

/** A round trip takes a millisecond. */
const links = { ...Link.perfect, delay: Link.constant(0.5) }

/** Long enough for a node to start and to follow the leader. */
const settledMs = 3_000

/** The group counts as working after this many further commits. */
const commitsAtWork = 20

type Group = Cluster.Cluster<ReplicatedLog, Refused>

const until = (holds: () => boolean) => Effect.repeat(Effect.sleep(1), { until: holds })

/** Proposes a command every millisecond, without waiting for the last one: a command on its way to a dead leader is lost. */
const write = (committed: Effect.Effect<void>) =>
  Effect.flatMap(ReplicatedLog, ({ propose }) => {
    const one = Effect.forkScoped(Effect.ignore(Effect.andThen(propose(null), committed)))
    return Effect.forever(Effect.andThen(one, Effect.sleep(1)))
  })

/** Ends the leader while every node commits commands, and returns the longest time between two commits. */
const gapMs = Effect.fnUntraced(function* (group: Group, leader: NodeId, end: End) {
  const now = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)
  let commits = 0
  let longestMs = 0
  let lastMs = yield* now
  const committed = Effect.map(now, (nowMs) => {
    commits++
    longestMs = Math.max(longestMs, nowMs - lastMs)
    lastMs = nowMs
  })
  const isAtWork = Effect.suspend(() => {
    const enough = commits + commitsAtWork
    return until(() => commits >= enough)
  })
  for (const node of nodes) yield* Effect.forkScoped(Effect.ignore(group.on(node)(write(committed))))
  yield* isAtWork
  longestMs = 0
  if (end === "stop") yield* Effect.orDie(group.on(leader)(Effect.flatMap(ReplicatedLog, ({ resign }) => resign)))
  yield* group.crash(leader)
  yield* isAtWork
  return longestMs
}, Effect.scoped)

const leaderOf = (group: Group, node: NodeId) =>
  Effect.orDie(group.on(node)(Effect.flatMap(ReplicatedLog, ({ leader }) => leader)))

const measuring = (protocol: LogProtocol, end: End, times: number) =>
  Effect.gen(function* () {
    const group = yield* Cluster.make({ nodes, layer: (id) => protocol.layer({ id, members: nodes }), links })
    const gapsMs: Array<number> = []
    const [first] = nodes
    if (first === undefined) return yield* Effect.die("a group has nodes")
    for (let time = 0; time < times; time++) {
      // At a random moment between two heartbeats.
      yield* Effect.sleep(settledMs + (yield* Random.nextBetween(0, 100)))
      const leader = Option.getOrThrow(yield* leaderOf(group, first))
      gapsMs.push(yield* gapMs(group, leader, end))
      yield* Effect.orDie(group.restart(leader))
    }
    return gapsMs
  })

/** Ends the leader of a group of three a number of times, with the default timeouts. Returns the gaps in milliseconds. */
export const simulatedGaps = (
  protocol: LogProtocol,
  end: End,
  times: number,
): Effect.Effect<ReadonlyArray<number>, unknown> =>
  Effect.map(
    Simulation.run(measuring(protocol, end, times), { seed: 1 }),
    ({ value }) => Option.getOrThrow(value),
  ).pipe(
    // Nodes warn about messages that arrive while they start or stop.
    Effect.provideService(References.MinimumLogLevel, "Error"),
  )
