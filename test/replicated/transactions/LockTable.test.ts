/** The lock table, held to a plain list of claims. */
import { expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { byAge, type Claim, type Lock, LockSet, LockTable } from "../../../src/replicated/machine/transactions/locks.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"

const place = { service: "S", table: "[]" }
const write = (key: number): Lock => ({ _tag: "Write", ...place, key, indexed: [] })

const drawClaim = (dice: Dice): Claim => {
  const drawLock = (key: number) =>
    dice.oneOf<Lock>(write(key), { _tag: "Read", ...place, key }, {
      _tag: "Range",
      ...place,
      range: { gte: key, lt: key + 2 },
      last: null,
    })
  const lockSet = new LockSet([drawLock(dice.below(12)), drawLock(dice.below(12))])
  return { lockSet, rank: { beganMs: dice.below(4), name: dice.oneOf("a", "b", "c") } }
}

it("finds a conflict, or an older one, exactly if a plain search does", () => {
  const dice = new Dice(Effect.runSync(Random.withSeed(Random.Random, 1)))
  const [table, all] = [new LockTable(), Array<Claim>()]
  for (let step = 0; step < 1000; step++) {
    const claim = drawClaim(dice)
    const { lockSet, rank } = claim
    const conflicts = all.filter((other) =>
      !lockSet.opposed.isDisjointFrom(other.lockSet.marks) || lockSet.overlaps(other.lockSet)
    )
    const older = conflicts.filter((other) => other.rank.name !== rank.name && byAge(other.rank, rank) < 0)
    expect(table.hasConflict(lockSet)).toBe(conflicts.length > 0)
    expect(older.length > 0 ? older : [undefined]).toContain(table.olderConflictOf(claim))
    all.push(claim)
    for (let times = dice.oneOf(1, 2); times > 0; times--) table.add(claim)
    if (all.length > 8) table.delete(all.splice(dice.below(8), 1)[0]!)
  }
})

it("looks at few of the claims that wait for one row", () => {
  const [table, lockSet] = [new LockTable(), new LockSet([write(0)])]
  let looks = 0
  const claims = Array.from({ length: 4096 }, (_, beganMs) => ({
    lockSet,
    get rank() {
      looks++
      return { beganMs, name: `${beganMs}` }
    },
  }))
  for (const claim of claims) table.add(claim)
  looks = 0
  expect(table.olderConflictOf(claims[0]!)).toBeUndefined()
  expect(table.olderConflictOf(claims[2000]!)).toBe(claims[1999])
  expect(looks).toBeLessThan(50)
})
