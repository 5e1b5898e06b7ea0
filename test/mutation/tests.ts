/** Finds out which tests fail with which mutants. */
import { spawnSync } from "node:child_process"
import { rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { Data, Effect } from "effect"
import type { Mutant } from "./instrument.ts"
import { Journal } from "./Journal.ts"
import { caught, type Order, Rerun } from "./messages.ts"

/** Mutants, and the tests to run with them. */
export interface Batch {
  readonly paths: ReadonlyArray<string>
  readonly mutants: ReadonlyArray<Mutant>
  /** Tests that take more CPU time are left out. */
  readonly maxMs?: number | undefined
}

/** Tests fail without any mutant. */
export class BrokenTest extends Data.TaggedError("BrokenTest")<{ readonly message: string }> {}

/** Runs Vitest until a test fails. */
const vitest = (directory: string, paths: ReadonlyArray<string>, flags: ReadonlyArray<string>, env: object) => {
  const mode = paths.some((path) => path.includes(".system.")) ? ["--mode", "system"] : []
  const args = ["vitest", "run", ...mode, ...flags, "--bail=1", "--maxWorkers=1", ...paths]
  const { status, stderr } = spawnSync(process.execPath, ["run", "-A", "--node-modules-dir=manual", ...args], {
    cwd: directory,
    env: { ...process.env, NO_COLOR: "1", ...env },
    encoding: "utf8",
    maxBuffer: Infinity,
  })
  return { passes: status === 0, stderr, failed: /FAIL .*?(test\/\S+\.test\.ts)/.exec(stderr)?.[1] }
}

/** Lets `Rerunner` try the mutants. It starts again whenever one of them has ended its process. */
const rerun = (
  directory: string,
  paths: ReadonlyArray<string>,
  order: Order,
): Effect.Effect<ReadonlyArray<Rerun>, BrokenTest> =>
  Effect.suspend(() => {
    const read = () => new Journal(order.journal, Rerun).entries
    const before = read().length
    const flags = ["--config", "test/mutation/vitest.config.ts", "--root", "."]
    const { failed, passes, stderr } = vitest(directory, paths, flags, { SYNOD_ORDER: JSON.stringify(order) })
    if (passes) return Effect.succeed(read())
    if (failed === undefined && read().length > before) return rerun(directory, paths, order)
    return new BrokenTest({ message: `${failed ?? paths.join(" ")} fails without a mutant:\n${stderr}` })
  })

/** Says for the number of each mutant that a test catches which file that is, and what happens to it. */
export const failures = Effect.fnUntraced(function* (directory: string, { maxMs, mutants, paths }: Batch) {
  const journal = join(directory, `reruns-${process.pid}.jsonl`)
  const reruns = yield* Effect.ensuring(
    rerun(directory, paths, { mutants: mutants.map(({ id }) => id), maxMs, journal }),
    Effect.sync(() => rmSync(journal, { force: true })),
  )
  const found = new Map(Array.from(caught(reruns), ([mutant, { file, result }]) => [mutant, `${file} ${result}`]))
  for (const mutant of new Set(reruns.filter(({ result }) => result === "unclear").map(({ mutant }) => mutant))) {
    if (found.has(mutant)) continue
    const { failed } = vitest(directory, paths, [], { SYNOD_MUTANT: String(mutant) })
    if (failed !== undefined) found.set(mutant, `${failed} fails`)
  }
  return found
})
