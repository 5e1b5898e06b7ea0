/**
 * Effect Cluster on three processes that are killed and stalled in turn.
 *
 * @module
 */
import { Effect, Schedule } from "effect"
import { output } from "../../../src/internal/Process.ts"
import type { Section } from "../../../src/testing/compare/report/Report.ts"
import { Effort } from "../../harness/Effort.ts"
import { type Place, place } from "../../live/SynodCluster.ts"
import { leaseMs, shards, Sighting } from "./Sighting.ts"

/** The sightings that came after another runner had shown the same token or a higher one for their shard. */
const outdated = (sightings: ReadonlyArray<Sighting>): ReadonlyArray<Sighting> => {
  const holders = new Map<number, Sighting>()
  return sightings.toSorted((a, b) => a.atMs - b.atMs).filter((seen) => {
    const holder = holders.get(seen.shard)
    if (holder !== undefined && seen.token <= holder.token) return seen.pid !== holder.pid
    holders.set(seen.shard, seen)
    return false
  })
}

const until = (holds: () => boolean) => Effect.repeat(Effect.void, { until: holds, schedule: Schedule.spaced(25) })

const signal = (pid: number, name: string) => output({ command: "kill", args: [`-${name}`, `${pid}`] })

export const shardSection = Effect.scoped(Effect.gen(function* () {
  const { members, serve } = yield* place({ program: ["bench/stores/chaos/runnerMain.ts", "shards"] })
  const sightings: Array<Sighting> = []
  const holders = new Map<number, number>()
  const note = (seen: Sighting) => {
    sightings.push(seen)
    if (seen.what === "held") holders.set(seen.shard, seen.pid)
  }
  const start: Place["serve"] = (...which) =>
    Effect.tap(
      serve(...which),
      ({ hear }) => Effect.forkScoped(Effect.ignore(Effect.forever(Effect.map(hear(Sighting), note)))),
    )
  const holdsAny = (pid: number) => holders.values().some((holder) => holder === pid)
  const atWork = (pid: number) =>
    Effect.andThen(until(() => holders.size === shards && holdsAny(pid)), Effect.sleep("2 seconds"))

  const takeOversMs: Array<number> = []
  /** When each process woke up from its stall. It needs a moment to learn what it has lost. */
  const wokenAtMs = new Map<number, number>()
  const runners = yield* Effect.forEach(
    members,
    (member) => Effect.map(start(member, "new"), (process) => ({ member, ...process })),
  )
  for (const { kill, member, pid } of runners.slice(0, (yield* Effort) === "full" ? 3 : 1)) {
    yield* atWork(pid)
    yield* Effect.acquireUseRelease(signal(pid, "STOP"), () => until(() => !holdsAny(pid)), () => signal(pid, "CONT"))
    wokenAtMs.set(pid, Date.now())
    yield* Effect.delay(atWork(pid), "2 seconds")
    const killedMs = Date.now()
    yield* Effect.andThen(kill, until(() => !holdsAny(pid)))
    takeOversMs.push(Date.now() - killedMs)
    yield* atWork((yield* start(member, "existing")).pid)
  }

  const isWaking = ({ atMs, pid }: Sighting) => Math.abs(atMs - (wokenAtMs.get(pid) ?? 0)) < leaseMs / 2
  const { held = [], replied = [] } = Object.groupBy(outdated(sightings), ({ what }) => what)
  const figures = {
    "stalls, and as many kills": takeOversMs.length,
    "longest take-over after a kill, in ms": Math.max(...takeOversMs),
    "replies": sightings.filter(({ what }) => what === "replied").length,
    "replies from a runner that had lost its shard": replied.length,
    "sightings of a second holder that was waking from a stall": held.filter(isWaking).length,
    "sightings of any other second holder": held.filter((seen) => !isWaking(seen)).length,
  }
  return {
    title: "Shards while their runners are stalled and killed",
    measured:
      `Three processes each run Effect Cluster and a node of the group, with a lease of ${leaseMs} ms. Each is stopped ` +
      "until the others have its shards, and later killed. Each reports the shards that it holds every 25 ms.",
    table: { columns: [{ title: "figure" }, { title: "value" }], rows: Object.entries(figures) },
  } satisfies Section
}))
