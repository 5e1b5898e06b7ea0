import { expect, it } from "@effect/vitest"
import { overrun, Quarantine } from "../../../src/replicated/replica/Overruns.ts"

it("after one endless due row, the others of its handler wait for a minute, and that row for good", () => {
  let nowMs = 0
  const [quarantine, defect] = [new Quarantine(() => nowMs), overrun(5000)]
  const runs = [{ where: "S.onDue", cause: 1 }, { where: "S.onDue", cause: 2 }, { where: "T.onDue", cause: 1 }]
  const defects = () => runs.map((run) => quarantine.defectOf(run)?.message)
  quarantine.add(runs[0]!, defect)
  expect(defects()).toEqual([defect.message, expect.stringContaining("for a minute"), undefined])
  nowMs = 60_000
  expect(defects()).toEqual([defect.message, undefined, undefined])
})
