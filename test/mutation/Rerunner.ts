/** Runs each test without a mutant, and then once with each mutant that changes a value in it, all in one process. */
import process from "node:process"
import { Schema } from "effect"
import { type RunnerTestCase, TestRunner } from "vitest"
import { Journal } from "./Journal.ts"
import { caught, Order, Rerun } from "./messages.ts"
import { hungCode, none, type Seen, turnOn } from "./probe.ts"

const order = Schema.decodeUnknownSync(Schema.fromJsonString(Order))(process.env["SYNOD_ORDER"])
const journal = new Journal(order.journal, Rerun)

/** A test that waits this long with a mutant waits for ever. */
const maxWaitMs = 60_000

/** Runs a test with a mutant. */
const attempt = async (run: () => unknown, mutant: number, original: Seen) => {
  const timer = setTimeout(() => Deno.exit(hungCode), maxWaitMs)
  turnOn(mutant, original)
  const passes = await Promise.try(run).then(() => true, () => false)
  clearTimeout(timer)
  return { passes, hasActed: turnOn(none).changes.has(mutant) }
}

export default class Rerunner extends TestRunner {
  async runTask(test: RunnerTestCase): Promise<void> {
    const known = caught(journal.entries)
    const left = order.mutants.filter((mutant) => !known.has(mutant))
    if (left.length === 0) return
    const note = (mutant: number, result: Rerun["result"]) =>
      journal.add({ mutant, file: test.file.name, test: test.id, result })
    const outsideTests = turnOn(none)
    for (const mutant of left) if (outsideTests.changes.has(mutant)) note(mutant, "unclear")

    const run = TestRunner.getTestFn(test)
    const before = process.cpuUsage()
    await run()
    const original = turnOn(none)
    if (process.cpuUsage(before).user / 1000 > (order.maxMs ?? Infinity)) return

    const tried = journal.entries.filter((rerun) => rerun.test === test.id && rerun.result === "passes")
    let isRepeatable: boolean | undefined
    for (const mutant of left) {
      if (!original.changes.has(mutant) || tried.some((rerun) => rerun.mutant === mutant)) continue
      // This stays the last word on the mutant if the process dies.
      note(mutant, "hangs or crashes")
      const { hasActed, passes } = await attempt(run, mutant, original)
      if (!passes) isRepeatable ??= (await attempt(run, none, original)).passes
      note(mutant, !hasActed ? "unclear" : passes ? "passes" : isRepeatable ? "fails" : "unclear")
    }
  }
}
