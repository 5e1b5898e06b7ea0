import { Effect } from "effect"
import { expect, it, vi } from "vitest"
import { under } from "../../../src/model/RowStore.ts"
import { MemoryEngine } from "../../../src/storage/rows/Engine.ts"
import { Stretches } from "../../../src/storage/rows/Stretches.ts"
import { dice } from "../../replicated/Deployed.ts"

it.each([1, 2])("Scans for a beginning find every key, and most empty ones skip the database (seed %i)", (seed) => {
  const [below, db] = [dice(seed), new MemoryEngine(Effect.void).open(undefined)]
  const [stretches, scan] = [new Stretches(db, []), vi.spyOn(db, "scan")]
  const finds = (prefix: string, rest = under(prefix)): boolean => {
    const page = stretches.scan(rest, 1, false)
    return page.pairs.length > 0 || (page.rest !== undefined && finds(prefix, page.rest))
  }
  const [wrong, empty] = [new Array<string>(), { asked: 0, read: 0 }]
  for (let step = 0; step < 6000; step++) {
    const prefix = `1.email:s${below(8000)} `
    const [key, scans] = [`${prefix}n1 `, scan.mock.calls.length]
    const isThere = db.get(key) !== undefined
    if (finds(prefix) !== isThere) wrong.push(key)
    if (isThere && !(finds(key) && finds(prefix.trimEnd()))) wrong.push(key)
    if (!isThere) {
      empty.asked++
      empty.read += scan.mock.calls.length - scans
    }
    db.set(key, isThere ? undefined : "x")
    stretches.note(key, Number(!isThere), Number(isThere))
  }
  expect(wrong).toEqual([])
  expect(stretches.all.length).toBeGreaterThan(3)
  expect(empty.read).toBeLessThan(empty.asked / 10)
})

it("Evenly scattered keys do not fill all stretches at the same time", () => {
  const db = new MemoryEngine(Effect.void).open(undefined)
  const stretches = new Stretches(db, [])
  const splitsPerThousand = Array.from({ length: 80 }, (_, thousand) => {
    const before = stretches.all.length
    for (let n = 1000 * thousand; n < 1000 * (thousand + 1); n++) {
      const key = `1.email:s${(Math.imul(n, 0x9E3779B1) >>> 0).toString(16).padStart(8, "0")} `
      db.set(key, "x")
      stretches.note(key, 1, 0)
    }
    return stretches.all.length - before
  })
  expect(Math.max(...splitsPerThousand)).toBeLessThan(stretches.all.length / 4)
})
