import type { Reporter, TestModule } from "vitest/node"

/** What failed in a module: its tests, and whatever kept tests of it from running (a hook, an import). */
const failuresOf = (module: TestModule): number => {
  let failures = module.errors().length
  for (const suite of module.children.allSuites()) failures += suite.errors().length
  for (const _ of module.children.allTests("failed")) failures += 1
  return failures
}

const listedFiles = 15

/** The files that took longest. A run of a few needs no such list. */
const slowestOf = (modules: ReadonlyArray<TestModule>): ReadonlyArray<string> => {
  if (modules.length <= listedFiles) return []
  const timed = modules.map((module) => ({ name: module.relativeModuleId, ms: module.diagnostic().duration }))
  const slowest = timed.toSorted((a, b) => b.ms - a.ms).slice(0, listedFiles)
  return ["The slowest files:", ...slowest.map(({ ms, name }) => `${(ms / 1000).toFixed(1).padStart(8)} s  ${name}`)]
}

/** Ends a run with its slowest files, and one plain line for machines: `N passed, N failed`. */
export default class PlainCountReporter implements Reporter {
  onTestRunEnd(modules: ReadonlyArray<TestModule>, unhandledErrors: ReadonlyArray<unknown>): void {
    const passed = modules.reduce((sum, module) => sum + [...module.children.allTests("passed")].length, 0)
    const failed = modules.reduce((sum, module) => sum + failuresOf(module), unhandledErrors.length)
    for (const line of slowestOf(modules)) console.log(line)
    console.log(`${passed} passed, ${failed} failed`)
  }
}
