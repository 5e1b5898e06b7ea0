/** A seeded share of `deno task damage`. */
import { expect, it } from "vitest"
import { freePorts, temporaryDirectory } from "../cli/program.ts"
import { verdictsOf } from "./main.ts"

const share = {
  "stopped node": 2,
  "killed node": 1,
  "member": 1,
  "member of Mencius": 1,
  "SQLite": 6,
  "checkpoint": 12,
  "each bit": 4,
  "copy": 2,
  "backup": 3,
  "archive": 4,
  "followed archive": 1,
}

it("each damaged file gives the right data, or a refusal whose cure works (seed 1)", async () => {
  const plan = { seed: 1, draws: 1, only: "", most: 0, share, port: freePorts(), timeoutMs: 120_000 }
  const verdicts = await Array.fromAsync(verdictsOf(plan, temporaryDirectory()))
  expect(verdicts.filter(({ outcome }) => outcome === "FAULT")).toEqual([])
  expect(verdicts).toHaveLength(Object.values(share).reduce((sum, count) => sum + count))
  expect(new Set(verdicts.map(({ outcome }) => outcome))).toEqual(new Set(["right", "refused"]))
})
