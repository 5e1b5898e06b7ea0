import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { Storage, type Write } from "../../../src/storage/Storage.ts"
import type { Fault } from "../../../src/testing/faults/mod.ts"
import { a, type Bare, during, onBare } from "./bare.ts"

const cellsOf = ({ load }: Bare) => Effect.map(load(a), ({ cells }) => Array.from(cells.keys()))

const problemOf = <E>(effect: Effect.Effect<unknown, E>) => Effect.map(Effect.flip(effect), String)

const ioError = "StorageError: storage could not sync: an input/output error"

const seeds = Array.from({ length: 30 }, (_, seed) => seed)

/** The distinct results over many seeds. */
const ofAll = <A, E>(run: (seed: number) => Effect.Effect<A, E>) =>
  Effect.map(Effect.forEach(seeds, run), (all) => new Set(all.map((one) => JSON.stringify(one))))

/** Writes a log. */
const writeLog = (bare: Bare, firstIndex: number, endIndex: number, indices: ReadonlyArray<number>) => {
  const writes = indices.map((index) => ({ index, value: `entry ${index}` }))
  const change: Write = { _tag: "ChangeLog", log: "log", firstIndex, endIndex, writes }
  return bare.cluster.on(a)(Effect.flatMap(Storage, (storage) => {
    storage.write([change])
    return storage.sync
  }))
}

describe("SlowDisk", () => {
  it.effect("each sync takes longer; two at once add up", () =>
    Effect.gen(function* () {
      const slow: Fault.Fault = { _tag: "SlowDisk", node: a, syncMs: 30 }
      const times = yield* during(slow, ({ nemesis, write }, end) =>
        Effect.gen(function* () {
          const now = Clock.currentTimeMillis
          const time = Effect.andThen(write(a, "x"), now)
          const once = yield* time
          const other = yield* nemesis.strike(slow)
          const twice = yield* time
          yield* end
          yield* other
          return [once, twice, yield* time]
        }))
      expect(times).toEqual([31, 31 + 61, 31 + 61 + 1])
    }))
})

describe("FullDisk, ReadOnlyDisk", () => {
  it.effect.each(
    [["FullDisk", "no space is left on the disk"], ["ReadOnlyDisk", "the disk is read-only"]] as const,
  )(
    "%s: every sync fails and writes nothing; when the fault ends, the node restarts",
    ([_tag, problem]) =>
      Effect.gen(function* () {
        const seen = yield* during({ _tag, node: a }, (bare, end) =>
          Effect.gen(function* () {
            const problems = [yield* problemOf(bare.write(a, "x")), yield* problemOf(bare.write(a, "y"))]
            yield* end
            yield* Effect.sleep(1)
            yield* bare.write(a, "z")
            return [...problems, bare.lives.at(-1), yield* cellsOf(bare)]
          }))
        const expected = `StorageError: storage could not sync: ${problem}`
        expect(seen).toEqual([expected, expected, [a, false], ["z"]])
      }),
  )

  it.effect("a node that wrote nothing meanwhile keeps running", () =>
    Effect.gen(function* () {
      const lives = yield* during({ _tag: "FullDisk", node: a }, ({ lives }, end) => Effect.as(end, lives))
      expect(lives).toHaveLength(5)
    }))
})

describe("FailSync", () => {
  it.effect("the next sync fails, with its writes durable or not; a later sync succeeds and does not write them again", () =>
    Effect.gen(function* () {
      const seen = yield* ofAll((seed) =>
        during({ _tag: "FailSync", node: a }, (bare) =>
          Effect.gen(function* () {
            const problem = yield* problemOf(bare.write(a, "x"))
            yield* bare.write(a, "y")
            return [problem, yield* cellsOf(bare)]
          }), seed)
      )
      expect(seen).toEqual(new Set([[ioError, ["x", "y"]], [ioError, ["y"]]].map((one) => JSON.stringify(one))))
    }))

  it.effect("no sync fails after the fault ends; a node whose sync failed restarts", () =>
    Effect.gen(function* () {
      const fault: Fault.Fault = { _tag: "FailSync", node: a }
      const unused = yield* during(fault, (bare, end) => Effect.andThen(end, bare.write(a, "x")))
      expect(unused).toBeUndefined()
      const lives = yield* during(fault, ({ lives, write }, end) =>
        Effect.gen(function* () {
          yield* Effect.flip(write(a, "x"))
          yield* end
          yield* Effect.sleep(1)
          return lives
        }))
      expect(lives.at(-1)).toEqual([a, false])
      expect(lives).toHaveLength(6)
    }))
})

describe("TearWrite", () => {
  it.effect("the node crashes in its next sync, which is durable as a whole or not at all", () =>
    Effect.gen(function* () {
      const seen = yield* ofAll((seed) =>
        during({ _tag: "TearWrite", node: a }, (bare, end) =>
          Effect.gen(function* () {
            const problem = yield* problemOf(
              bare.cluster.on(a)(Effect.flatMap(Storage, (storage) => {
                storage.write(["x", "y", "z"].map((cell) => ({ _tag: "SetCell", cell, value: 1 })))
                return storage.sync
              })),
            )
            const up = yield* bare.cluster.up
            yield* end
            yield* Effect.sleep(1)
            return [problem, up, yield* cellsOf(bare)]
          }), seed)
      )
      const down = [`NodeDown: node "a" is down; restart it`, ["b", "c", "d", "e"]]
      expect(seen).toEqual(new Set([[...down, []], [...down, ["x", "y", "z"]]].map((one) => JSON.stringify(one))))
    }))
})

describe("a TearWrite that ends at the same time as a sync", () => {
  it.effect("leaves the node running and able to write", () =>
    Effect.gen(function* () {
      for (const seed of seeds) {
        const up = yield* during({ _tag: "TearWrite", node: a }, (bare, end) =>
          Effect.gen(function* () {
            yield* Effect.forkChild(Effect.ignore(bare.write(a, "x")))
            yield* Effect.sleep(1)
            yield* end
            yield* Effect.sleep(10)
            yield* bare.write(a, "y")
            return yield* bare.cluster.up
          }), seed)
        expect(up, `seed ${seed}`).toContain(a)
      }
    }))
})

describe("DamageRecord, LoseRecord", () => {
  it.effect.each<[Fault.Fault, RegExp]>([
    [{ _tag: "DamageRecord", node: a, how: "corrupt" }, /could not load: cell "x" does not match its checksum/],
    [
      { _tag: "DamageRecord", node: a, how: "misdirected" },
      /could not load: cell "x" holds a record that belongs elsew/,
    ],
    [{ _tag: "LoseRecord", node: a }, /could not load: cell "x" cannot be read/],
  ])("a load detects it, and the node gets an empty disk: $0", ([fault, problem]) =>
    Effect.gen(function* () {
      const { value } = yield* onBare((bare) =>
        Effect.gen(function* () {
          yield* bare.write(a, "x")
          const end = yield* bare.nemesis.strike(fault)
          const found = yield* problemOf(bare.load(a))
          yield* end
          yield* Effect.sleep(1)
          return [found, yield* cellsOf(bare), bare.lives.at(-1)] as const
        })
      )
      expect(value[0]).toMatch(problem)
      expect(value.slice(1)).toEqual([[], [a, true]])
    }))

  it.effect("overwriting the damaged record repairs it, and the node keeps its disk", () =>
    Effect.gen(function* () {
      const { value } = yield* onBare((bare) =>
        Effect.gen(function* () {
          yield* bare.write(a, "x")
          const end = yield* bare.nemesis.strike({ _tag: "LoseRecord", node: a })
          yield* bare.write(a, "y")
          const found = yield* problemOf(bare.load(a))
          yield* bare.write(a, "x")
          yield* end
          return [found, yield* cellsOf(bare), bare.lives.length]
        })
      )
      expect(value).toEqual([`StorageError: storage could not load: cell "x" cannot be read`, ["x", "y"], 5])
    }))

  it.effect("any record can be damaged, a cell or a log entry; damage to a dropped entry does not matter", () =>
    Effect.gen(function* () {
      const seen = yield* ofAll((seed) =>
        Effect.map(
          onBare((bare) =>
            Effect.gen(function* () {
              yield* bare.write(a, "x")
              yield* writeLog(bare, 3, 5, [3, 4])
              yield* bare.nemesis.strike({ _tag: "LoseRecord", node: a })
              const found = yield* problemOf(bare.load(a))
              yield* writeLog(bare, 4, 5, [4])
              return [found, yield* Effect.match(bare.load(a), { onSuccess: () => "well", onFailure: () => "damaged" })]
            }), seed),
          ({ value }) => value,
        )
      )
      const lost = (what: string) => `StorageError: storage could not load: ${what} cannot be read`
      expect(seen).toEqual(
        new Set([
          [lost(`cell "x"`), "damaged"],
          [lost(`entry 3 of log "log"`), "well"],
          [lost(`entry 4 of log "log"`), "well"],
        ].map((one) => JSON.stringify(one))),
      )
    }))

  it.effect("an empty disk is not damaged", () =>
    Effect.gen(function* () {
      const cells = yield* during({ _tag: "LoseRecord", node: a }, cellsOf)
      expect(cells).toEqual([])
    }))
})

describe("SkipWrites", () => {
  it.effect("some writes never reach the disk, and every sync succeeds", () =>
    Effect.gen(function* () {
      const kept = yield* during({ _tag: "SkipWrites", node: a, likelihood: 0.5 }, (bare, end) =>
        Effect.gen(function* () {
          for (let count = 0; count < 200; count++) {
            yield* bare.write(a, `cell ${count}`)
          }
          yield* end
          yield* bare.write(a, "last")
          return yield* cellsOf(bare)
        }))
      expect(kept.length / 200).toBeCloseTo(0.5, 1)
      expect(kept).toContain("last")
    }))

  it.effect("a log that lacks its last entries is shorter; one with a gap is damaged", () =>
    Effect.gen(function* () {
      const seen = yield* during(
        { _tag: "SkipWrites", node: a, likelihood: 1 },
        (bare, end) =>
          Effect.gen(function* () {
            yield* writeLog(bare, 0, 2, [0, 1])
            const { logs } = yield* bare.load(a)
            yield* end
            yield* writeLog(bare, 0, 3, [2])
            const problem = yield* problemOf(bare.load(a))
            yield* writeLog(bare, 0, 3, [0, 1])
            return [logs.size, problem, (yield* bare.load(a)).logs.get("log")]
          }),
      )
      expect(seen).toEqual([
        0,
        `StorageError: storage could not load: entry 0 of log "log" was never written`,
        { firstIndex: 0, entries: ["entry 0", "entry 1", "entry 2"] },
      ])
    }))
})

describe("a crash while a disk is slow", () => {
  it.effect("loses the writes of the sync in progress, and does not affect the next life", () =>
    Effect.gen(function* () {
      const seen = yield* during({ _tag: "SlowDisk", node: a, syncMs: 50 }, (bare, end) =>
        Effect.gen(function* () {
          const writing = yield* Effect.forkChild(problemOf(bare.write(a, "x")))
          yield* Effect.sleep(10)
          yield* bare.cluster.restart(a)
          const again = yield* Effect.forkChild(bare.write(a, "y"))
          yield* Effect.sleep(45)
          const early = yield* cellsOf(bare)
          yield* Fiber.join(again)
          yield* end
          return [yield* Fiber.join(writing), early, yield* cellsOf(bare)]
        }))
      expect(seen).toEqual([`NodeDown: node "a" is down; restart it`, [], ["y"]])
    }))
})

describe("A copy of a disk", () => {
  it.effect("takes the place of everything that was written later, also while the disk refuses syncs", () =>
    Effect.gen(function* () {
      const { value: [before, after] } = yield* onBare((bare) =>
        Effect.gen(function* () {
          const { disk } = bare.cluster.hardware(a)
          yield* Effect.andThen(bare.write(a, "early"), writeLog(bare, 3, 5, [3, 4]))
          const [before, copy] = [yield* bare.load(a), disk.copy()]
          yield* Effect.andThen(bare.write(a, "late"), writeLog(bare, 4, 6, [5]))
          yield* bare.cluster.crash(a)
          disk.refuseSyncs("the disk is read-only")
          disk.putBack(copy)
          yield* bare.cluster.restart(a)
          return [before, yield* bare.load(a)]
        })
      )
      expect(before?.logs.get("log")).toEqual({ firstIndex: 3, entries: ["entry 3", "entry 4"] })
      expect(after).toEqual(before)
    }))
})
