import { describe, expect, it } from "@effect/vitest"
import { type Draw, Fault, Schedule } from "../../../src/testing/faults/mod.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { aimedFaults, drawn, everything, faults as allFaults, nodes, seeds } from "./fixture.ts"

const all = (options: Partial<Draw.Options> = {}): ReadonlyArray<Schedule.Schedule> =>
  seeds.map((seed) => drawn(seed, options))

const schedules = all()

const faults = allFaults.filter((fault) =>
  !aimedFaults.includes(fault) && !["Withhold", "Straggle", "Forge"].includes(fault._tag)
)

const tagsOf = (schedules: ReadonlyArray<Schedule.Schedule>): ReadonlySet<string> =>
  new Set(schedules.flatMap(({ strikes }) => strikes.map(({ fault }) => fault._tag)))

const losesDisk = (fault: Fault.Fault) =>
  fault._tag === "DamageRecord" || fault._tag === "LoseRecord" || (fault._tag === "Crash" && fault.disk === "lost")

/** The largest number of nodes that are down at once. */
const peakDown = (schedule: Schedule.Schedule): number => {
  const down = new Map<string, NodeId>()
  let most = 0
  for (const { _tag, fault, key } of Schedule.moments(schedule)) {
    const takesDown = losesDisk(fault) ||
      ["Crash", "TearWrite", "FailSync", "FullDisk", "ReadOnlyDisk"].includes(fault._tag)
    if (!("node" in fault) || !takesDown) continue
    if (_tag === "Begins") down.set(key, fault.node)
    else down.delete(key)
    most = Math.max(most, new Set(down.values()).size)
  }
  return most
}

describe("a drawn schedule", () => {
  it("is the same for the same seed, and different for different seeds", () => {
    expect(drawn(1)).toEqual(drawn(1))
    expect(new Set(schedules.map((schedule) => JSON.stringify(schedule))).size).toBe(seeds.length)
  })

  it("covers every fault over all seeds, but only some faults per seed (swarm testing, ISSTA 2012)", () => {
    expect(tagsOf(schedules)).toEqual(new Set(faults.map(({ _tag }) => _tag)))
    const kinds = schedules.map((schedule) => tagsOf([schedule]).size)
    expect(Math.max(...kinds)).toBeLessThan(faults.length)
    expect(Math.min(...kinds)).toBeLessThan(faults.length / 2)
  })

  it("has transient, intermittent and permanent faults", () => {
    const strikes = schedules.flatMap((schedule) => schedule.strikes)
    const isAgain = strikes.filter(({ again }) => again !== undefined).length
    const isForEver = strikes.filter(({ forMs }) => forMs === undefined).length
    expect(isAgain).toBeGreaterThan(strikes.length / 20)
    expect(isForEver).toBeGreaterThan(0)
    expect(isForEver + isAgain).toBeLessThan(strikes.length / 2)
  })

  it("begins and ends within its duration", () => {
    for (const schedule of schedules) {
      for (const { atMs } of Schedule.moments(schedule)) expect(atMs).toBeLessThanOrEqual(everything.durationMs)
    }
  })

  it("limits lost disks, lies and permanent faults to as many nodes as the protocol can lose", () => {
    for (const schedule of schedules) {
      const { faulty, strikes } = schedule
      expect(faulty.length).toBe(everything.canLose)
      for (const { fault } of strikes) {
        if (Fault.isLie(fault)) expect(schedule.liars).toContain(fault.node)
        if ("node" in fault && (Fault.isLie(fault) || losesDisk(fault))) expect(faulty).toContain(fault.node)
      }
      for (const node of Schedule.doomed(schedule, nodes)) expect(faulty).toContain(node)
    }
    expect(all({ canLose: 0 }).flatMap((schedule) => Schedule.doomed(schedule, nodes))).toEqual([])
    expect(all({ canLoseForEver: false }).flatMap((schedule) => Schedule.doomed(schedule, nodes))).toEqual([])
    for (const options of [{ canLose: 0 }, { canLoseDisks: false }]) {
      expect(all(options).flatMap(({ strikes }) => strikes.filter(({ fault }) => losesDisk(fault)))).toEqual([])
    }
  })

  it("has liars on most runs, and they go on lying after the last fault has ended", () => {
    expect(new Set(schedules.map(({ liars }) => liars?.length))).toEqual(new Set([undefined, 1, 2]))
    for (const schedule of schedules) {
      expect(Schedule.doomed(schedule, nodes)).toEqual(expect.arrayContaining([...Schedule.liarsOf(schedule)]))
    }
  })

  it("has as many liars as asked for, whatever the subject tolerates", () => {
    const counts = (options: Partial<Draw.Options>) => new Set(all(options).map((one) => Schedule.liarsOf(one).length))
    expect(counts({ bears: ["crash"], canLose: 1, liars: 3 })).toEqual(new Set([3]))
    expect(counts({ liars: 0 })).toEqual(new Set([0]))
  })

  it("never has more than `maxDown` nodes down at once", () => {
    for (const maxDown of [0, 1, 3]) expect(Math.max(...all({ maxDown }).map(peakDown))).toBe(maxDown)
  })

  it("has only faults of the tolerated classes, and no drift if `maxDrift` is 0", () => {
    for (const bears of [["crash"], ["omission", "timing"], ["response"]] as const) {
      const tags = faults.map(({ _tag }) => _tag).filter((tag) => bears.some((one) => one === Fault.classOf(tag)))
      const expected = new Set<string>(tags)
      for (const tag of ["DamageRecord", "LoseRecord"]) expected.delete(tag)
      expect(tagsOf(all({ bears, canLoseDisks: false }))).toEqual(expected)
    }
    expect(tagsOf(all({ maxDrift: 0 })).has("Drift")).toBe(false)
  })

  it("can be drawn for a single node, and for a subject that tolerates nothing", () => {
    const [alone] = nodes
    if (alone === undefined) throw new Error("the fixture has no nodes")
    expect(tagsOf(all({ nodes: [alone], canLose: 0, maxDown: 1 })).has("Crash")).toBe(true)
    expect(all({ bears: [], canLoseDisks: false }).flatMap(({ strikes }) => strikes)).toEqual([])
  })
})
