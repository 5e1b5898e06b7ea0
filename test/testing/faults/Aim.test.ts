import { describe, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { Aim, type Draw, type Fault, Schedule } from "../../../src/testing/faults/mod.ts"
import { a, aimedFaults, everything, seeds } from "./fixture.ts"

const all = (options: Partial<Draw.Options> = {}): ReadonlyArray<Schedule.Schedule> =>
  seeds.slice(0, 60).map((seed) =>
    Effect.runSync(Random.withSeed(
      Effect.map(Effect.service(Random.Random), (random) => Aim.schedule(random, { ...everything, ...options })),
      `schedule ${seed}`,
    ))
  )

const aimedTags = new Set(aimedFaults.map(({ _tag }) => _tag))

const aimedIn = (schedules: ReadonlyArray<Schedule.Schedule>): ReadonlyArray<Fault.Fault> =>
  schedules.flatMap(({ strikes }) => strikes.map(({ fault }) => fault)).filter(({ _tag }) => aimedTags.has(_tag))

const tagsOf = (options: Partial<Draw.Options>) => new Set(aimedIn(all(options)).map(({ _tag }) => _tag))

describe("a schedule with aimed faults", () => {
  it("has every aimed fault on some seeds, and none on others", () => {
    expect(tagsOf({})).toEqual(aimedTags)
    expect(all().filter((schedule) => aimedIn([schedule]).length === 0).length).toBeGreaterThan(10)
  })

  it("begins and ends within its duration", () => {
    expect(Math.max(...all().flatMap(Schedule.moments).map(({ atMs }) => atMs))).toBe(everything.durationMs)
  })

  it("has only faults that the subject tolerates", () => {
    expect(tagsOf({ bears: ["crash"] })).toEqual(new Set(["CrashOnCue"]))
    expect(tagsOf({ maxDown: 0 })).not.toContain("CrashOnCue")
    expect(tagsOf({ nodes: [a] })).toEqual(new Set(["CrashOnCue", "PauseOnCue"]))
  })

  it("wipes only faulty nodes, and only if they may lose their disks", () => {
    const wiped = (schedule: Schedule.Schedule) =>
      aimedIn([schedule]).flatMap((fault) => fault._tag === "CrashOnCue" && fault.disk === "lost" ? fault.among : [])
    expect(all().flatMap(wiped)).not.toEqual([])
    for (const schedule of all()) expect(schedule.faulty).toEqual(expect.arrayContaining(wiped(schedule)))
    expect(all({ canLoseDisks: false }).flatMap(wiped)).toEqual([])
  })
})
