/** What the store of rows promises, on any engine. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Random, type Scope } from "effect"
import { type Attachment, type Interval, type Pair, type RowStore, under } from "../../../src/model/RowStore.ts"
import type { Engine } from "../../../src/storage/rows/Engine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"
import { between, oneOf } from "../../support/chance.ts"

export const pairsOf = (store: RowStore, interval = under(""), reverse = false, limit = 300) => {
  const all: Array<Pair> = []
  for (let left: Interval | undefined = interval; left !== undefined;) {
    const page = store.scan(left, limit, reverse)
    all.push(...page.pairs)
    left = page.rest
  }
  return all
}

export const set = (store: RowStore, key: string, text?: string) => store.set(key, text, store.get(key)?.length ?? 0)

const imported = (stores: Stores, { name, parts }: Attachment) => {
  const store = stores.open()
  for (let index = 0; index < parts; index++) store.take(JSON.parse(JSON.stringify(stores.part(name, index))))
  return store
}

/** Sends a checkpoint as files, in so many chunks at most. Returns the last receipt, or "complete". */
export const copy = (from: Stores, to: Stores, name: string, { chunks = Infinity, end = 1, length = 65_536 } = {}) => {
  const offer = from.files.offer(name)
  let receipt = to.files.receive(offer, end, 0, "")
  for (; typeof receipt === "number" && chunks > 0; chunks--) {
    const text = from.files.chunk(offer, receipt, length)
    expect(text.length).toBeLessThanOrEqual(length)
    receipt = to.files.receive(offer, end, receipt, text)
  }
  return receipt ?? "complete"
}

const keyOf = (space: string, number: number) => `${space}:${String(number).padStart(4, "0")}`

/** Sets or removes a run of keys, which may ascend, descend or jump. */
const change = Effect.fnUntraced(function* (store: RowStore, model: Map<string, string>) {
  const [space, first, stride] = [yield* oneOf("1", "1", "1.a"), yield* between(0, 3000), yield* oneOf(1, 3000, 1237)]
  const text = yield* oneOf(undefined, undefined, "a", "naïve 😀", "x".repeat(900))
  for (let left = yield* oneOf(1, 700, 2000); left > 0; left--) {
    const key = keyOf(space, (first + left * stride) % 3001)
    if (text === undefined ? model.delete(key) : model.set(key, text)) set(store, key, text)
  }
})

export const conformance = (name: string, engine: Effect.Effect<Engine, never, Scope.Scope>) =>
  describe(`The store of rows, on ${name}`, () => {
    const stores = Effect.map(engine, (engine) => new Stores(engine))

    it.live("gives back spilled texts in any order, also when they fill several files", () =>
      Effect.map(stores, (stores) => {
        const texts = ["", "naïve 😀", "x".repeat(2 ** 24), "after", "last"]
        const sources = texts.map((text) => stores.spill(text))
        expect([4, 1, 2, 0, 3, 1].filter((at) => sources[at]?.() !== texts[at])).toEqual([])
      }))

    it.live.each([0, 1, 5, 6])(
      "gets the same texts after a prefetch of %i keys, and sees later writes",
      (count) =>
        Effect.map(stores, (stores) => {
          const [store, texts] = [stores.open(), ["é😀", undefined, "b", "c".repeat(3000), "d", "e".repeat(300_000)]]
          const keys = texts.map((_, at) => keyOf("1", 9 - at).padEnd(130 * at, "k"))
          keys.forEach((key, at) => texts[at] !== undefined && set(store, key, texts[at]))
          store.prefetch(keys.slice(0, count))
          expect(keys.map((key) => store.get(key))).toEqual(texts)
          for (const key of keys) set(store, key, "new")
          expect(new Set(keys.map((key) => store.get(key)))).toEqual(new Set(["new"]))
        }),
    )

    it.live.each([1, 2, 3])(
      "scans and counts as a sorted map does, also after a restart or a copy (seed %i)",
      (seed) =>
        Effect.gen(function* () {
          let all = yield* stores
          const model = new Map<string, string>()
          let store = all.open()
          for (let round = 1; round <= 18; round++) {
            yield* change(store, model)
            if (round % 6 === 0) {
              const made = yield* store.checkpoint(`c${round}`)
              set(store, "1:lost", "after the checkpoint")
              store.close()
              if (round === 6) expect(copy(all, all = yield* stores, made.name)).toBe("complete")
              store = round === 12 ? imported(all, made) : all.open(made.name)
            }
            const part = { from: keyOf("1", yield* between(0, 2000)), to: keyOf("1", yield* between(1000, 3000)) }
            for (const interval of [part, under("")]) {
              const expected = [...model].filter(([key]) => key >= interval.from && key < interval.to).sort((
                [a],
                [b],
              ) => a < b ? -1 : 1)
              const reverse = yield* oneOf(true, false)
              expect(pairsOf(store, interval, reverse).join() === (reverse ? expected.toReversed() : expected).join())
                .toBe(true)
              expect(store.count(interval)).toBe(expected.length)
            }
            expect(new Set(store.spaces)).toEqual(new Set(model.keys().map((key) => key.slice(0, -4))))
          }
        }).pipe(Random.withSeed(seed)),
    )

    it.live("takes keys and texts of any length", () =>
      Effect.gen(function* () {
        const all = yield* stores
        const store = all.open()
        const pairs = [3, 2047, 2048, 4096, 4097, 70_000].map((length) =>
          ["1:".padEnd(length, "k"), "😀".repeat(3 * length)] as const
        )
        for (const [key, text] of pairs) set(store, key, text)
        for (const [key, text] of pairs) {
          expect(store.get(key)).toBe(text)
          for (const reverse of [false, true]) {
            expect(pairsOf(store, { from: key, to: `${key} ` }, reverse, 1)).toEqual([[key, text]])
          }
        }
        expect(pairsOf(imported(all, yield* store.checkpoint("c")))).toEqual(pairs)
        const other = yield* stores
        expect(copy(all, other, "c")).toBe("complete")
        expect(pairsOf(other.open("c"))).toEqual(pairs)
        for (const [key] of pairs) set(store, key)
        expect(pairs.filter(([key]) => store.get(key) !== undefined)).toEqual([])
      }))

    it.live("refuses a part that is damaged, or out of its turn", () =>
      Effect.gen(function* () {
        const all = yield* stores
        const store = all.open()
        for (const key of ["1:a", "2:a"]) set(store, key, "text")
        yield* store.checkpoint("c")
        for (const part of [all.part("c", 0).replace("text", "test"), all.part("c", 1)]) {
          expect(() => all.open().take(part)).toThrow("part 1 of its rows is damaged")
        }
      }))

    it.live("takes no chunk of files that is damaged, short, repeated or out of its turn", () =>
      Effect.gen(function* () {
        const [from, to] = [yield* stores, yield* stores]
        const store = from.open()
        set(store, "1:a", "text".repeat(200))
        yield* store.checkpoint("c")
        const offer = from.files.offer("c")
        const position = Number(copy(from, to, "c", { chunks: 2, length: 200 }))
        const [early, text, late] = [0, position, position + 1].map((at) => from.files.chunk(offer, at, 200))
        const flipped = Array.from(
          `${text}`.slice(0, -4),
          (own, at) => `${text?.slice(0, at)}${own === "1" ? "2" : "1"}${text?.slice(at + 1)}`,
        )
        for (const wrong of [early, late, "", text?.slice(0, -4), ...flipped]) {
          expect(to.files.receive(offer, 1, position, `${wrong}`)).toBe(position)
        }
        expect(to.files.receive(offer, 1, 0, `${early}`)).toBe(position)
        expect(copy(from, to, "c")).toBe("complete")
        expect(pairsOf(to.open("c"))).toEqual(pairsOf(store))
      }))

    it.live("passes on a checkpoint that it has received, as files and as parts", () =>
      Effect.gen(function* () {
        const [first, second, third] = [yield* stores, yield* stores, yield* stores]
        const store = first.open()
        set(store, "1:a", "text")
        const made = yield* store.checkpoint("c")
        expect([copy(first, second, "c"), copy(second, third, "c")]).toEqual(["complete", "complete"])
        expect(second.files.offer("c")).toEqual(first.files.offer("c"))
        for (const one of [third.open("c"), imported(second, made)]) expect(pairsOf(one)).toEqual([["1:a", "text"]])
      }))

    it.live("checks a copy in slices, and only then calls it a checkpoint", () =>
      Effect.gen(function* () {
        const [from, own] = [yield* stores, yield* engine]
        const [store, to] = [from.open(), new Stores(own)]
        for (let at = 0; at < 35_000; at++) store.set(`1:${100_000 + at}`, "v", 0)
        yield* store.checkpoint("c")
        let slices = 0
        for (let receipt; (receipt = copy(from, to, "c", { chunks: 1 })) !== "complete";) {
          expect([typeof receipt, own.checkpoints]).toEqual(["number", []])
          slices = Number(receipt) - from.files.offer("c").bytes
        }
        expect(slices).toBe(3)
      }))

    it.live("keeps a copy until a snapshot with another checkpoint overtakes it, and replaces no checkpoint", () =>
      Effect.gen(function* () {
        const [from, own] = [yield* stores, yield* engine]
        const to = new Stores(own)
        yield* from.open().checkpoint("c")
        copy(from, to, "c", { end: 5 })
        yield* to.keepOnly("earlier", 4)
        expect(own.checkpoints).toEqual(["c"])
        expect(copy(from, new Stores(own), "c")).toEqual(new Error("this disk has a checkpoint of that name"))
        yield* to.keepOnly("later", 5)
        expect(own.checkpoints).toEqual([])
      }))

    it.live("deletes all checkpoints but one, and those that are held", () =>
      Effect.gen(function* () {
        const own = yield* engine
        const all = new Stores(own)
        const store = all.open()
        for (const name of "abc") yield* store.checkpoint(name)
        const release = all.hold("a")
        yield* all.keepOnly("c")
        expect(own.checkpoints.toSorted()).toEqual(["a", "c"])
        release()
        yield* all.keepOnly("c")
        expect(own.checkpoints).toEqual(["c"])
        expect(() => all.open("a")).toThrow('the checkpoint "a" is missing')
      }))
  })
