import { describe, expect, it } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"
import { type Draw, Fault, Schedule } from "../../../src/testing/faults/mod.ts"
import * as Rounds from "../../../src/testing/faults/Rounds.ts"
import { a, everything, faults, seeds } from "./fixture.ts"

const seeded = (seed: string) => Effect.runSync(Random.withSeed(Effect.service(Random.Random), seed))

/** A schedule of each seed, and a variation of it from 2,500 ms on. */
const pairs = (changes: Partial<Draw.Options> = {}) =>
  seeds.map((seed) => {
    const options = { ...everything, durationMs: 6000, ...changes }
    const original = Rounds.schedule(seeded(`rounds ${seed}`), options)
    return [original, Rounds.vary(seeded(`variation ${seed}`), original, 2500, options)] as const
  })

const faultsOf = ({ strikes }: Schedule.Schedule) =>
  strikes.filter((strike) => !Schedule.isIdle(strike)).map(({ fault }) => fault)

describe("schedules of rounds", () => {
  it("have every kind of fault, survive JSON, and fill their time", () => {
    const all = pairs().flat()
    expect(new Set(all.flatMap(faultsOf).map(({ _tag }) => _tag))).toEqual(new Set(faults.map(({ _tag }) => _tag)))
    for (const schedule of all) {
      expect(Schema.decodeSync(Schema.fromJsonString(Schedule.Schedule))(JSON.stringify(schedule))).toEqual(schedule)
      expect(Schedule.endOf(schedule)).toBe(6000)
    }
  })

  it("have only the classes that the subject tolerates", () => {
    const drawn = pairs({ bears: ["timing"], canLoseDisks: false }).flat().flatMap(faultsOf)
    expect(new Set(drawn.map(({ _tag }) => Fault.classOf(_tag)))).toEqual(new Set(["timing"]))
  })

  it("take only the disks of faulty nodes, and no more nodes at once than may be down", () => {
    for (const schedule of pairs({ bears: ["crash"], canLose: 1, maxDown: 1, needed: [a] }).flat()) {
      expect(schedule.faulty).not.toContain(a)
      for (const fault of faultsOf(schedule)) {
        if ("disk" in fault && fault.disk === "lost") expect(Fault.nodesOf(fault, [])).toEqual(schedule.faulty)
      }
      expect(Schedule.moments(schedule).map(({ _tag }) => _tag).join()).not.toContain("Begins,Begins")
    }
  })

  it("are the same as their variations up to the point of change, and mostly differ afterwards", () => {
    const early = (schedule: Schedule.Schedule) => Schedule.moments(schedule).filter(({ atMs }) => atMs < 2500)
    const all = pairs()
    for (const [original, varied] of all) expect(early(varied)).toEqual(early(original))
    expect(all.filter(([one, other]) => JSON.stringify(one) !== JSON.stringify(other)).length).toBeGreaterThan(190)
  })
})
