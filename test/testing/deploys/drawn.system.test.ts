/** More drawn histories, also with tables that are sampled and take several slices. */
import { replayDeploys } from "@synod/synod/testing"
import { expect, it, onTestFinished, vi } from "vitest"
import { Placement } from "../../../src/replicated/machine/codec/Placement.ts"
import { draw } from "../../../src/testing/builtin/deploys/drawn/draw.ts"
import { check, historySituations } from "../../../src/testing/builtin/deploys/drawn/Run.ts"
import { report } from "../../../src/testing/builtin/deploys/drawn/shrink.ts"

it("drawn services answer as their twins do, and reach their situations", () => {
  const reached = new Set<string>()
  for (let seed = 100; seed < 140; seed++) {
    const history = draw(seed, seed % 15 === 0)
    const failure = check(history, (situation) => reached.add(situation))
    expect(failure && report(history, failure), `seed ${seed}`).toBeUndefined()
  }
  expect(reached).toEqual(new Set(historySituations))
})

/** The first of some histories that breaks a rule. */
const firstFailure = (rule: string) => {
  for (let seed = 100; seed < 250; seed++) {
    const history = draw(seed, false)
    const failure = check(history)
    if (failure?.rule === rule) return [history, failure] as const
  }
  throw new Error("no history has failed")
}

it("the twin notices a migration that leaves the old keys of few rows in an index", () => {
  const bug = vi.spyOn(Placement.prototype, "unaffectedBy").mockImplementation((_, { built }) => Object.keys(built))
  onTestFinished(() => bug.mockRestore())
  expect(firstFailure("a read finds other rows")[1].message).toContain('"index":')
})

it("a failure shrinks to a small program, which fails for as long as the bug is there", () => {
  const bug = vi.spyOn(Placement.prototype, "withUnplaced").mockReturnValue([])
  onTestFinished(() => bug.mockRestore())
  const rule = "a read passes over a row that the version cannot read"
  const printed = report(...firstFailure(rule))
  const program = printed.slice(printed.indexOf("replayDeploys({"))
  const run = () => new Function("replayDeploys", program)(replayDeploys)
  expect(program.match(/_tag/g)!.length).toBeLessThan(10)
  expect(run).toThrow(rule)
  bug.mockRestore()
  expect(run).not.toThrow()
})

it("the twin agrees that a forgotten step may later move a table to a place that has only got an empty one", () => {
  const field = { leaf: "int", wrappers: ["table"], presence: "required" } as const
  const [from, to] = [["old", field], ["new", field]] as const
  const step = { _tag: "Conversion", name: "move", of: "state", from, to, changes: "few", fault: "none" } as const
  expect(() =>
    replayDeploys({
      place: ["box", "rows"],
      key: "number",
      isSlow: false,
      edits: [{ _tag: "AddField", of: "state", name: "old", field }],
      events: [
        { _tag: "Deploy", edits: [{ ...step, isForgotten: true }] },
        { _tag: "Deploy", edits: [{ _tag: "Correct" }] },
      ],
    })
  ).not.toThrow()
})
