/**
 * Measures a new cluster with a number of rows.
 *
 * @module
 */
import { Effect, Fiber, type FileSystem, Number as Num, Schedule, Schema } from "effect"
import type { Process, Spawner } from "../../src/internal/Process.ts"
import { mean } from "../../src/testing/compare/report/Report.ts"
import { progress } from "../harness/Progress.ts"
import { fill, keyBytes, type Mix, mixes, type Order, Outcome, Refusal, shape } from "../live/Load.ts"
import { type Nodes, startNodes } from "../live/Nodes.ts"
import type { Standing } from "../live/standing.ts"
import { usages, writtenBytes } from "../live/Usage.ts"
import type { System } from "./systems.ts"

/** The loads at each size. */
export interface Loads {
  readonly clients: number
  /** There are as many puts as rows, within these bounds. That is enough for a snapshot. */
  readonly puts: readonly [least: number, most: number]
  /** The duration of each kind of read, and of its warm-up. */
  readonly readMs: number
  readonly warmUpMs: number
}

/** The figures of a system at one size. */
export interface Figures {
  readonly puts: Outcome
  readonly gets: Outcome
  readonly ranges: Outcome
  /** How many nodes began and finished a snapshot during the puts. */
  readonly snapshots: number
  /** The changes of leader, from before the first row until after the restart. */
  readonly leaderChanges: number
  /** The memory of the largest node after the puts, and the highest peak of any node until then. */
  readonly memoryMiB: number
  readonly peakMiB: number
  /** The bytes that a node wrote per byte of keys and values, as a mean over the nodes. */
  readonly writtenPerByte: number
  readonly catchUpMs: number
  readonly restartMs: number
}

/** So many clients go on writing while a node catches up. */
export const steadyClients = 16

class Refused extends Schema.TaggedError<Refused>()("Refused", Refusal.fields) {}

const ask = Effect.fnUntraced(function* (loader: Process, order: Order) {
  yield* loader.say(order)
  const answer = yield* loader.hear(Schema.Union([Outcome, Refusal]))
  return "refusal" in answer ? yield* new Refused(answer) : answer
})

/** Looks for new leaders more often than elections can follow each other. Returns a way to count the changes so far. */
const watchLeaders = Effect.fnUntraced(function* ({ statuses }: Nodes<Standing>) {
  const reigns = new Set<string>()
  const count = Effect.map(statuses, (all) => {
    for (const { leader, node, reign } of all) if (leader === node) reigns.add(reign)
    return reigns.size - 1
  })
  yield* count
  yield* Effect.forkScoped(Effect.repeat(count, Schedule.spaced("250 millis")))
  return count
})

/** The figures of a system with this many rows, or its reason for refusing them. */
export const measureSize: (
  system: System,
  rows: number,
  loads: Loads,
) => Effect.Effect<Figures | Refusal, unknown, Spawner | FileSystem.FileSystem> = Effect.fnUntraced(
  function* (system, rows, { clients, puts: [minimum, maximum], readMs, warmUpMs }) {
    const step = (what: string) => progress(`${system.name}, ${rows} rows: ${what}`)
    const site = yield* system.place
    const nodes = yield* startNodes(site, site.statuses)
    const allReady = Effect.forEach(site.members, nodes.ready)
    const measure = Effect.gen(function* () {
      const loader = yield* site.connect
      const load = (mix: Mix, until: Order["until"]) => ask(loader, { ...shape, ...mix, keys: rows, clients, until })
      const read = (mix: Mix) => Effect.andThen(load(mix, { durationMs: warmUpMs }), load(mix, { durationMs: readMs }))
      yield* allReady
      const countLeaderChanges = yield* watchLeaders(nodes)

      yield* step("filling, and catching up")
      const absent = yield* nodes.follower
      yield* nodes.kill(absent)
      yield* ask(loader, fill(rows))
      const catchingUp = yield* Effect.forkChild(nodes.revive(absent))
      const steady = { ...shape, ...mixes.puts, keys: rows, clients: steadyClients, until: { durationMs: 1000 } }
      while (catchingUp.pollUnsafe() === undefined) yield* ask(loader, steady)
      const catchUp = yield* Fiber.join(catchingUp)

      yield* step("puts")
      const pids = site.members.map(nodes.pidOf)
      const [firstSlot, bytesBefore] = [yield* nodes.decided, mean(yield* writtenBytes(pids))]
      const puts = yield* load(mixes.puts, { calls: Num.clamp(rows, { minimum, maximum }) })
      const snapshots = (yield* allReady).filter(({ snapshotEnd }) => snapshotEnd > firstSlot).length
      const written = mean(yield* writtenBytes(pids)) - bytesBefore
      const used = yield* usages(pids)

      yield* step("reads, and a restart")
      const [gets, ranges] = [yield* read(mixes.gets), yield* read(mixes.ranges)]
      const killed = yield* nodes.follower
      yield* nodes.kill(killed)
      const restart = yield* nodes.revive(killed)

      return {
        puts,
        gets,
        ranges,
        snapshots,
        leaderChanges: yield* countLeaderChanges,
        memoryMiB: Math.max(...used.map(({ memoryMiB }) => memoryMiB)),
        peakMiB: Math.max(...used.map(({ peakMiB }) => peakMiB)),
        writtenPerByte: written / (puts.latency.count * (keyBytes + shape.valueBytes)),
        catchUpMs: catchUp.readyMs,
        restartMs: restart.readyMs,
      } satisfies Figures
    })
    return yield* Effect.raceFirst(measure, nodes.failure).pipe(
      Effect.catchTag("Refused", ({ refusal }) => Effect.succeed({ refusal })),
      // A node that never catches up must not hold the run for ever.
      Effect.timeout(`${20 + Math.ceil(rows / 100_000)} minutes`),
    )
  },
  Effect.scoped,
)
