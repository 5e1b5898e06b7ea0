import { describe, expect, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as Signed from "../../../src/model/Signed.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { Forger } from "../../../src/testing/faults/Liar.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"
import { a, b, nodes } from "./fixture.ts"

const keys = simulatedKeys(a)

const proposal = (view: number, batch: ReadonlyArray<string>) => ({
  _tag: "Proposal",
  batch,
  own: Signed.make(keys, { _tag: "Order", view, digest: Signed.digestOf(keys, batch) }),
  foreign: Signed.make(simulatedKeys(b), { _tag: "Vote", view }),
})

type Proposal = ReturnType<typeof proposal>

const truth = proposal(7, ["x", "y"])

const forgeries = (...earlier: ReadonlyArray<Proposal>): ReadonlyArray<Proposal> => {
  const dice = new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), 1)))
  const forger = new Forger({ nodes, keys, dice })
  for (const message of earlier) forger.note(message)
  return Array.from({ length: 200 }, () => forger.forge(truth) as Proposal)
}

describe("a forged message", () => {
  const all = forgeries()

  it("differs from the true one, and keeps its kind", () => {
    for (const forged of all) expect(forged).not.toEqual(truth)
    expect(new Set(all.map(({ _tag, own }) => _tag + own.statement._tag))).toEqual(new Set(["ProposalOrder"]))
  })

  it("has a valid signature on a changed statement of the liar", () => {
    const changed = all.filter(({ own }) => own.statement.view !== truth.own.statement.view)
    expect(changed).not.toEqual([])
    for (const { own } of changed) expect(Signed.isValid(keys, own)).toBe(true)
  })

  it("has the signed digest of a changed value", () => {
    const changed = all.filter(({ batch }) => batch.join() !== "x,y")
    expect(new Set(changed.map(({ batch }) => batch.join()))).toEqual(new Set(["x", "y", "x,x", "y,y", "x',y", "x,y'"]))
    for (const { batch, own } of changed) {
      expect(own.statement.digest).toBe(Signed.digestOf(keys, batch))
      expect(Signed.isValid(keys, own)).toBe(true)
    }
  })

  it("never has a valid signature of another node on a changed statement", () => {
    const changed = all.filter(({ foreign }) => foreign.statement.view !== truth.foreign.statement.view)
    expect(changed).not.toEqual([])
    for (const { foreign } of changed) expect(Signed.isValid(keys, foreign)).toBe(false)
  })

  it("may have a value of an earlier message", () => {
    const earlier = proposal(50, ["z"])
    expect(forgeries(earlier).map(({ foreign }) => foreign)).toContainEqual(earlier.foreign)
  })
})
