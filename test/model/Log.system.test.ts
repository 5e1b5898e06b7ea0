import { describe, expect, it } from "@effect/vitest"
import { Equal, Hash, Schema } from "effect"
import * as Log from "../../src/model/Log.ts"

/** Sizes and indices around the ends of leaves and branches, which hold 32 each. */
const edges = [0, 1, 31, 32, 33, 1023, 1024, 1025, 32_767, 32_768, 32_769]

/** First indices, including some with more bits than a bit operator uses. */
const starts = [0, 1, 31, 32, 1000, 1023, 1024, 2 ** 30 - 40, 2 ** 31 - 5, 2 ** 32 - 33, 2 ** 35 - 1, 2 ** 52]

const range = (from: number, to: number): Array<number> => Array.from({ length: to - from }, (_, i) => from + i)

/** A simple model of a log: an array and the index of its first element. */
interface Model {
  readonly firstIndex: number
  readonly entries: ReadonlyArray<number>
}

const modelOf = (log: Log.Log<number>): Model => ({ firstIndex: Log.firstIndex(log), entries: Array.from(log) })

/** A share of the entries, in thousandths. */
const Share = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 1000 }))

const Operation = Schema.Union([
  Schema.TaggedStruct("Append", { count: Schema.Literals([1, 2, 30, 31, 32, 33, 64]) }),
  Schema.TaggedStruct("Append", { count: Schema.Literals([991, 1023, 1024, 1025, 2048]) }),
  Schema.TaggedStruct("Set", { share: Share }),
  Schema.TaggedStruct("TruncateFrom", { share: Share }),
  Schema.TaggedStruct("DropBefore", { share: Share }),
])

const History = Schema.Struct({
  start: Schema.Literals(starts),
  operations: Schema.Array(Operation).check(Schema.isMinLength(8), Schema.isMaxLength(24)),
})

/**
 * Runs a history on the log and on the model. Returns both after each step, oldest first. Each written value is new.
 */
const replay = ({ start, operations }: typeof History.Type): ReadonlyArray<readonly [Log.Log<number>, Model]> => {
  let log = Log.empty<number>(start)
  let model: Model = { firstIndex: start, entries: [] }
  let fresh = 0
  const versions: Array<readonly [Log.Log<number>, Model]> = [[log, model]]
  for (const operation of operations) {
    const { firstIndex, entries } = model
    switch (operation._tag) {
      case "Append": {
        const values = range(fresh, fresh += operation.count)
        log = Log.appendAll(log, values)
        model = { firstIndex, entries: [...entries, ...values] }
        break
      }
      case "Set": {
        if (entries.length === 0) break
        const offset = Math.floor((entries.length - 1) * operation.share / 1000)
        log = Log.set(log, firstIndex + offset, fresh)
        model = { firstIndex, entries: entries.with(offset, fresh++) }
        break
      }
      case "TruncateFrom": {
        const offset = entries.length - Math.floor(entries.length * operation.share / 1000)
        log = Log.truncateFrom(log, firstIndex + offset)
        model = { firstIndex, entries: entries.slice(0, offset) }
        break
      }
      case "DropBefore": {
        const offset = Math.floor(entries.length * operation.share / 1000)
        log = Log.dropBefore(log, firstIndex + offset)
        model = { firstIndex: firstIndex + offset, entries: entries.slice(offset) }
        break
      }
    }
    versions.push([log, model])
  }
  return versions
}

/** Applies a change to a stored log, as LogChange describes. An entry that was never written becomes NaN. */
const applyChange = (disk: Model, change: Log.LogChange<number> | undefined): Model => {
  if (change === undefined) return disk
  const { firstIndex, endIndex, writes } = change
  const shift = firstIndex - disk.firstIndex
  const entries = Array.from({ length: endIndex - firstIndex }, (_, offset) => disk.entries[offset + shift] ?? NaN)
  for (const { index, value } of writes) entries[index - firstIndex] = value
  return { firstIndex, entries }
}

/** How many entries the log keeps from being garbage-collected. */
const retained = (log: Log.Log<unknown>): number => {
  const count = (node: Log.Log<unknown>["root"]): number =>
    node === undefined
      ? 0
      : node._tag === "Leaf"
      ? node.entries.length
      : node.children.reduce((sum, child) => sum + count(child), 0)
  return count(log.root) + log.tail.entries.length
}

/** The level of the root: 0 for a leaf, -1 if there is none. */
const rootLevel = ({ root }: Log.Log<unknown>): number =>
  root === undefined ? -1 : root._tag === "Leaf" ? 0 : root.level

/** Makes the shares spread over the whole log. With the defaults they stay close to 0. */
const arbitrary = { runs: 100, size: 1000 }

describe("Log compared with a plain array", () => {
  it.prop("any history gives the same entries as the model, and leaves older versions unchanged", {
    history: History,
  }, ({ history }) => {
    for (const [log, model] of replay(history)) {
      expect(modelOf(log)).toEqual(model)
      expect(Log.length(log)).toBe(model.entries.length)
      expect(Log.endIndex(log)).toBe(model.firstIndex + model.entries.length)
      expect(Log.isEmpty(log)).toBe(model.entries.length === 0)
      expect(Log.last(log)).toBe(model.entries.at(-1))
    }
  }, { arbitrary })

  it.prop("get and slice return exactly the model's entries", { history: History }, ({ history }) => {
    const [log, { firstIndex, entries }] = replay(history).at(-1) ?? expect.unreachable()
    for (let offset = -2; offset < entries.length + 2; offset++) {
      expect(Log.get(log, firstIndex + offset)).toBe(offset < 0 ? undefined : entries[offset])
    }
    const third = Math.floor(entries.length / 3)
    expect(Log.slice(log, firstIndex + third, firstIndex + 2 * third)).toEqual(entries.slice(third, 2 * third))
    expect(Log.slice(log, 0, Infinity)).toEqual(entries)
  }, { arbitrary })

  it.prop("applying a diff to one stored version gives the other, and writes nothing that is already there", {
    history: History,
  }, ({ history }) => {
    const versions = replay(history)
    for (const [at, [before, disk]] of versions.entries()) {
      for (const [after, model] of [...versions.slice(Math.max(0, at - 2), at + 3), ...versions.slice(-1)]) {
        const change = Log.diff(before, after)
        expect(applyChange(disk, change)).toEqual(model)
        expect(change?.writes.every(({ index, value }) => Log.get(before, index) !== value) ?? true).toBe(true)
      }
    }
  }, { arbitrary })

  it.prop("logs are equal exactly if their ranges and entries are, whatever their history", {
    history: History,
  }, ({ history }) => {
    const versions = replay(history)
    for (const [log, { firstIndex, entries }] of versions) {
      const rebuilt = Log.fromIterable(entries, firstIndex)
      expect(Hash.hash(rebuilt)).toBe(Hash.hash(log))
      expect(Equal.equals(rebuilt, log)).toBe(true)
      if (entries.length > 0) {
        const middle = firstIndex + Math.floor(entries.length / 2)
        expect(Equal.equals(Log.set(log, middle, -1), log)).toBe(false)
        expect(Equal.equals(Log.set(rebuilt, middle, -1), log)).toBe(false)
      }
    }
  }, { arbitrary })
})

describe("Log at the ends of leaves and branches", () => {
  it.each(edges)("%i entries can be read back, also with a later first index", (size) => {
    for (const start of [0, 5, 1000]) {
      const log = Log.fromIterable(range(0, size), start)
      expect(modelOf(log)).toEqual({ firstIndex: start, entries: range(0, size) })
    }
  })

  it.each(edges)("truncateFrom(%i) keeps the earlier entries, and the log can grow again", (at) => {
    const log = Log.fromIterable(range(0, 33_000))
    const cut = Log.truncateFrom(log, at)
    expect(Array.from(Log.appendAll(cut, [-1, -2]))).toEqual([...range(0, at), -1, -2])
    expect(Array.from(cut)).toEqual(range(0, at))
    expect(Log.length(log)).toBe(33_000)
    expect(Array.from(log)).toEqual(range(0, 33_000))
  })

  it.each(edges)("dropBefore(%i) keeps the later entries and their indices, and the log can grow again", (at) => {
    const log = Log.appendAll(Log.dropBefore(Log.fromIterable(range(0, 33_000)), at), range(33_000, 34_100))
    expect(modelOf(log)).toEqual({ firstIndex: at, entries: range(at, 34_100) })
    expect(Log.get(log, at)).toBe(at)
    expect(Log.get(log, at - 1)).toBe(undefined)
  })

  it.each(edges)("dropping the first %i entries and then the rest leaves an empty log that can grow again", (at) => {
    const emptied = Log.truncateFrom(Log.dropBefore(Log.fromIterable(range(0, 33_000)), at), at)
    expect(Log.isEmpty(emptied)).toBe(true)
    expect(modelOf(Log.append(emptied, 7))).toEqual({ firstIndex: at, entries: [7] })
    expect(Equal.equals(emptied, Log.empty(at))).toBe(true)
  })

  it("truncateFrom changes nothing from the end on, and below the first index empties the log", () => {
    const log = Log.fromIterable(["a", "b"], 40)
    expect(Log.truncateFrom(log, 42)).toBe(log)
    expect(Log.truncateFrom(log, 1000)).toBe(log)
    const emptied = Log.truncateFrom(log, 3)
    expect([Log.firstIndex(emptied), Log.endIndex(emptied)]).toEqual([40, 40])
  })

  it("dropBefore changes nothing up to the first index, and past the end leaves an empty log that starts there", () => {
    const log = Log.fromIterable(["a", "b"], 40)
    expect(Log.dropBefore(log, 40)).toBe(log)
    expect(Log.dropBefore(log, 3)).toBe(log)
    const ahead = Log.dropBefore(log, 100)
    expect([Log.firstIndex(ahead), Log.endIndex(ahead)]).toEqual([100, 100])
    expect(Log.get(Log.append(ahead, "c"), 100)).toBe("c")
  })

  it("dropBefore and truncateFrom free the memory of the removed entries", () => {
    const log = Log.fromIterable(range(0, 100_000))
    expect(retained(Log.dropBefore(log, 99_000))).toBeLessThan(1000 + 64)
    expect(retained(Log.truncateFrom(log, 1000))).toBeLessThan(1000 + 64)
    expect(retained(Log.dropBefore(log, 99_999))).toBeLessThan(64)
  })
})

describe("Log's depth", () => {
  it("memory depends on the number of entries in a moving window, not on their indices", () => {
    let log = Log.empty<number>()
    for (let index = 0; index < 70_000; index++) log = Log.dropBefore(Log.append(log, index), Math.max(0, index - 99))
    expect(Array.from(log)).toEqual(range(69_900, 70_000))
    expect(rootLevel(log)).toBe(1)
  })

  it("memory depends on the entries that a truncation leaves", () => {
    const log = Log.fromIterable(range(0, 40_000))
    expect([40_000, 32_768, 1056, 1024, 33, 32, 31].map((at) => rootLevel(Log.truncateFrom(log, at)))).toEqual(
      [3, 2, 2, 1, 0, 0, -1],
    )
  })
})

describe("Log versions", () => {
  it("two appends to the same version do not see each other", () => {
    for (const size of edges) {
      const log = Log.fromIterable(range(0, size))
      const [left, right] = [Log.append(log, -1), Log.append(log, -2)]
      expect([Log.last(left), Log.last(right), Log.get(log, size)]).toEqual([-1, -2, undefined])
      expect(Log.last(Log.append(Log.truncateFrom(left, size), -3))).toBe(-3)
      expect(Log.last(left)).toBe(-1)
    }
  })

  it("a log can be appended to itself", () => {
    expect(Array.from(Log.appendAll(Log.fromIterable([1, 2]), Log.fromIterable([1, 2])))).toEqual([1, 2, 1, 2])
    const log = Log.fromIterable(range(0, 40))
    expect(Array.from(Log.appendAll(log, log))).toEqual([...range(0, 40), ...range(0, 40)])
  })

  it("an entry may be undefined", () => {
    const log = Log.fromIterable([undefined, 1, undefined])
    expect(Array.from(log)).toEqual([undefined, 1, undefined])
    expect(Log.diff(Log.empty(), log)?.writes.length).toBe(3)
  })

  it("holds a million entries", () => {
    const log = Log.fromIterable(range(0, 1_000_000))
    expect(Log.length(log)).toBe(1_000_000)
    expect(Log.get(log, 654_321)).toBe(654_321)
    expect(Array.from(log)).toEqual(range(0, 1_000_000))
  })
})

describe("Log.diff", () => {
  const million = Log.fromIterable(range(0, 1_000_000))

  it("is undefined if nothing changed", () => {
    expect(Log.diff(million, million)).toBe(undefined)
    expect(Log.set(million, 5, 5)).toBe(million)
    expect(Log.diff(Log.fromIterable([1, 2]), Log.fromIterable([1, 2]))).toBe(undefined)
  })

  it("writes only the new entry after an append", () => {
    expect(Log.diff(million, Log.append(million, -1))).toEqual({
      firstIndex: 0,
      endIndex: 1_000_001,
      writes: [{ index: 1_000_000, value: -1 }],
    })
  })

  it("writes only the changed entry after a set", () => {
    expect(Log.diff(million, Log.set(million, 500_000, -1))?.writes).toEqual([{ index: 500_000, value: -1 }])
  })

  it("writes only the range after a truncation or a dropped prefix", () => {
    expect(Log.diff(million, Log.truncateFrom(million, 10))).toEqual({ firstIndex: 0, endIndex: 10, writes: [] })
    expect(Log.diff(million, Log.dropBefore(million, 10))).toEqual({ firstIndex: 10, endIndex: 1_000_000, writes: [] })
  })

  it("writes only the changed entries of a replaced suffix", () => {
    const replaced = Log.appendAll(Log.truncateFrom(million, 999_997), [999_997, -1])
    expect(Log.diff(million, replaced)).toEqual({
      firstIndex: 0,
      endIndex: 999_999,
      writes: [{ index: 999_998, value: -1 }],
    })
  })

  it("writes the whole later log if the two have no index in common", () => {
    const [low, high] = [Log.fromIterable(["a"], 3), Log.fromIterable(["b"], 70)]
    expect(Log.diff(low, high)).toEqual({ firstIndex: 70, endIndex: 71, writes: [{ index: 70, value: "b" }] })
    expect(Log.diff(high, low)).toEqual({ firstIndex: 3, endIndex: 4, writes: [{ index: 3, value: "a" }] })
  })

  it("is fast enough for 100,000 changes to a million entries, since it does not go through all of them", () => {
    let log = million
    let writes = 0
    for (let i = 0; i < 100_000; i++) {
      const changed = i % 4 === 0 ? Log.set(log, i * 9, -i - 1) : Log.append(log, i)
      writes += Log.diff(log, changed)?.writes.length ?? 0
      log = changed
    }
    expect(writes).toBe(100_000)
  })

  it("distinguishes two versions that extend the same one", () => {
    for (const size of edges) {
      const log = Log.fromIterable(range(0, size))
      const [left, right] = [Log.append(log, -1), Log.append(log, -2)]
      expect(Log.diff(left, right)?.writes).toEqual([{ index: size, value: -2 }])
      expect(Log.diff(right, left)?.writes).toEqual([{ index: size, value: -1 }])
    }
  })
})

describe("Log refuses invalid input", () => {
  it("set throws outside the log, with the index and the range", () => {
    const log = Log.fromIterable(["a", "b"], 3)
    for (const index of [2, 5, -1, 3.5, NaN]) {
      expect(() => Log.set(log, index, "c")).toThrow(
        new RangeError(`Log.set: no entry at index ${index}; the log holds [3, 5)`),
      )
    }
  })

  it("refuses an invalid index, and names the operation", () => {
    const log = Log.fromIterable(["a"])
    for (const index of [-1, 0.5, NaN, Infinity, 2 ** 53]) {
      const cause = `an index must be a safe integer from 0, not ${index}`
      expect(() => Log.empty(index)).toThrow(new RangeError(`Log.empty: ${cause}`))
      expect(() => Log.truncateFrom(log, index)).toThrow(new RangeError(`Log.truncateFrom: ${cause}`))
      expect(() => Log.dropBefore(log, index)).toThrow(new RangeError(`Log.dropBefore: ${cause}`))
      expect(Log.get(log, index)).toBe(undefined)
    }
  })

  it("append throws at the largest safe integer", () => {
    const log = Log.append(Log.empty<string>(2 ** 53 - 2), "a")
    expect(Array.from(log)).toEqual(["a"])
    expect(() => Log.append(log, "b")).toThrow(RangeError)
  })
})
