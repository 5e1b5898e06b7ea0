/** Stored values, their patches, and the text of write sets, on random data. */
import { describe, expect, it } from "@effect/vitest"
import { spanOf } from "../../../src/model/table/Key.ts"
import { noKeys, Row, Rows, type Stored } from "../../../src/model/table/Rows.ts"
import { Compact } from "../../../src/replicated/machine/log/compactJson.ts"
import { piecesOf } from "../../../src/replicated/machine/snapshot/json.ts"
import { finish } from "../../../src/replicated/machine/snapshot/Work.ts"
import { imageOf, restoring } from "../../../src/replicated/machine/stored/image.ts"
import { apply, diff } from "../../../src/replicated/machine/stored/Patch.ts"
import { difference, isFields, isList, toJson } from "../../../src/replicated/machine/stored/Stored.ts"
import { dice } from "../Deployed.ts"

type Dice = ReturnType<typeof dice>

const header = { kind: "Table", built: {}, migrations: [] }
const names = ["a", "b", "_tag", "__proto__", "constructor", "0", "7", "", "4294967295"]
const leaves = [
  null,
  true,
  false,
  0,
  -1,
  -5,
  2.5,
  "",
  "list",
  "rows",
  "renamed",
  "a longer text 😀",
  "a loNger text 😀",
  "x".repeat(64),
  '"'.repeat(70),
  "\ud800",
]

const drawn = (draw: Dice, depth: number): Stored => {
  if (depth <= 0 || draw(4) === 0) return leaves[draw(leaves.length)]!
  let stored: Stored = [[], {}, Rows.of(header)][draw(3)]!
  for (let left = draw(6); left > 0; left--) stored = edited(stored, draw, depth)
  return stored
}

const edited = (stored: Stored | undefined, draw: Dice, depth: number): Stored => {
  if (typeof stored !== "object" || stored === null || draw(30) === 0) return drawn(draw, depth - 1)
  if (isList(stored)) {
    const [at, from] = [draw(stored.length + 1), draw(stored.length + 1)]
    const added = [[], stored.slice(from, from + 2), [edited(stored[at], draw, depth - 1)]][draw(3)]!
    return draw(8) === 0 ? stored.toReversed() : stored.toSpliced(at, draw(2), ...added)
  }
  if (isFields(stored)) {
    const entries = Object.entries(stored)
    const at = draw(entries.length + 1)
    const name = draw(2) === 0 && entries[at] ? entries[at][0] : names[draw(names.length)]!
    return Object.fromEntries(entries.toSpliced(at, draw(3), [name, edited(entries[at]?.[1], draw, depth - 1)]))
  }
  const draft = stored.draft(draw(9) === 0 ? { ...header, migrations: [...stored.header.migrations, "m"] } : undefined)
  const key = [draw(4), `${draw(2)}`, ["k", draw(2)] as const][draw(3)]!
  const keys = [noKeys, { x: draw(2) }, { x: draw(2), constructor: ["y", draw(2)] as const }][draw(3)]!
  const row = new Row(edited(draft.get(key)?.data, draw, depth - 1), keys, draw(3), draw(2))
  draft.put(key, draw(4) === 0 ? undefined : row, draft.get(key))
  return draft
}

/** All that can be seen of a value, with the order of its fields. */
const shown = (stored: Stored) =>
  JSON.stringify(
    stored,
    (name, part) =>
      name === "digest" ? undefined : part instanceof Rows
        ? [
          part.header,
          part.weight,
          Array.from(part.entries()),
          part.contents.indexNames.map((index) => [index, ...part.contents.entries(spanOf({ index }))]).sort(),
        ]
        : part,
  )

const usual = [[null, ["a", "b"]], ["list", []]] as const
const compact = new Compact(usual)
const seeds = Array.from({ length: 300 }, (_, seed) => seed)

describe("A stored value", () => {
  it("is the same at a follower that has only its patches, and so is its digest", () => {
    for (const seed of seeds) {
      const draw = dice(seed)
      let [leader, follower, digest]: [Stored | undefined, Stored | undefined, number] = [undefined, undefined, 0]
      for (let step = 0; step < 25; step++) {
        const next: Stored = edited(draw(2) === 0 ? leader : edited(leader, draw, 4), draw, 4)
        const patch = diff(next, leader)
        const patched: Stored = patch === undefined
          ? follower!
          : apply(Object(compact.parse(compact.stringify([patch])))[0], follower)
        expect(shown(patched), `seed ${seed}`).toBe(shown(next))
        digest = digest + difference(patched, follower) | 0
        ;[leader, follower] = [next, patched]
      }
      const restored = finish(restoring(JSON.parse([...piecesOf(imageOf(leader!))].join(""))))
      expect([shown(restored), difference(restored, undefined)], `seed ${seed}`).toEqual([shown(leader!), digest])
    }
  })

  it("has another digest if a row within a row differs", () => {
    const nested = (leaf: Stored): Rows => Rows.of(header, [1], [new Row({ leaf }, noKeys, 1, 0)])
    expect(difference(nested(nested(1)), nested(nested(2)))).not.toBe(0)
  })

  it("finds the rows that differ, whatever the heights of the two trees", () => {
    const draw = dice(1)
    const versions = [Rows.of(header)]
    for (let step = 0; step < 200; step++) {
      const [draft, from, removes] = [versions[draw(versions.length)]!.draft(), draw(3000), draw(3) === 0]
      for (let key = from, left = draw([3, 80, 3000][draw(3)]!); left >= 0; left--, key += 1 + draw(2)) {
        draft.put(key % 3000, removes ? undefined : new Row(step, noKeys, 1, 0), draft.get(key % 3000))
      }
      const [other, found] = [versions[draw(versions.length)]!, new Array<unknown>()]
      draft.visitDifferences(
        other,
        (key, now, before) => found.push(now === draft.get(key) && before === other.get(key) && key),
      )
      expect(found.join()).toBe([...Array(3000).keys()].filter((key) => draft.get(key) !== other.get(key)).join())
      versions.push(draft)
    }
  })

  it("finds each changed row once and in order after a mark, even if it was changed often, or changed back", () => {
    const draw = dice(2)
    const choices = Array.from({ length: 20 }, () => [undefined, ...[1, 2].map((data) => new Row(data, noKeys, 1, 0))])
    const versions = [Rows.of(header)]
    const recent = (most: number) => versions.at(-1 - draw(Math.min(most, versions.length)))!
    for (let step = 0; step < 2000; step++) {
      if (draw(8) === 0) recent(4).mark()
      const draft = recent(2).draft()
      for (let left = draw(30); left > 0; left--) {
        const key = draw(choices.length)
        draft.put(key, choices[key]![draw(3)], draft.get(key))
      }
      const [other, found] = [recent(4), new Array<unknown>()]
      draft.visitDifferences(other, (key, now, before) => found.push([key, now?.data, before?.data]))
      const all = choices.map((_, key) => [key, draft.get(key)?.data, other.get(key)?.data])
      expect(found, `step ${step}`).toEqual(all.filter(([, now, before]) => now !== before))
      versions.push(draft)
    }
  })

  it("stops comparing two versions soon after its visitor has seen enough", () => {
    const keys = Array.from({ length: 10_000 }, (_, key) => key)
    const [now, before] = [1, 2].map((data) => Rows.of(header, [...keys], keys.map(() => new Row(data, noKeys, 1, 0))))
    const found: Array<unknown> = []
    now!.visitDifferences(before, (key) => found.push(key), () => found.length >= 100)
    expect(found).toEqual(keys.slice(0, found.length))
    expect(found.length).toSatisfy((count: number) => count >= 100 && count < 120)
  })
})

describe("The compact text", () => {
  it("gives back any JSON, with the order of its fields", () => {
    for (const seed of seeds) {
      const json = Array.from({ length: 20 }, (_, at) => toJson(drawn(dice(20 * seed + at), 4)))
      expect(JSON.stringify(compact.parse(compact.stringify(json))), `seed ${seed}`).toBe(JSON.stringify(json))
    }
  })

  it("is the same whether or not it detaches strings, also if long ones differ in one unit", () => {
    for (const seed of seeds) {
      const draw = dice(seed)
      const json = Array.from({ length: 40 }, () => "x".repeat(draw(80)).concat("y").padEnd(60 + 20 * draw(3), "x"))
      const texts = compact.stringify(json, false)
      expect([texts, compact.parse(texts)], `seed ${seed}`).toEqual([compact.stringify(json), json])
    }
  })

  it("does not depend on the texts before it, however many shapes those had", () => {
    for (const seed of seeds) {
      const draw = dice(seed)
      const record = () => ({ a: draw(2) === 0 ? 1 : undefined, [`name ${draw(seed + 1)}`.repeat(20)]: draw(9) })
      const json = Array.from({ length: 60 }, () => draw(4) === 0 ? toJson(drawn(draw, 3)) : record())
      const texts = compact.stringify(json)
      expect(texts, `seed ${seed}`).toEqual(new Compact(usual).stringify(json))
      expect(JSON.stringify(compact.parse(texts)), `seed ${seed}`).toBe(JSON.stringify(json))
    }
  })

  it.each(["", "{}", "[]", "[1,2]", "[-10,1]", "[-4000000002]", "[-1]", "[-8]", "[-99]", '[-20,null,"a"]'])(
    "refuses %j",
    (text) => {
      expect(() => compact.parse([text])).toThrow(SyntaxError)
    },
  )
})
