import { availableParallelism } from "node:os"
import { defineConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

/** Short files that run for long. In a clean checkout Vitest goes by size, and would run them last, beside idle cores. */
const isLong = ({ moduleId }: TestSpecification): boolean => /\/(model|catalogue|package)\.test\.ts$/.test(moduleId)

class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    return (await super.sort(files)).toSorted((a, b) => Number(isLong(b)) - Number(isLong(a)))
  }
}

/** System tests take long, or need more than the clone: other programs, a registry, or Linux. */
const system = "test/**/*.system.test.ts"

export default defineConfig(({ mode }) => ({
  test: {
    ...mode === "system" ? { include: [system] } : { include: ["test/**/*.test.ts"], exclude: [system] },
    // `threads` is flaky under Deno; `forks` is not.
    pool: "forks",
    // One more than there are cores, since tests of real processes spend much of their time waiting.
    maxWorkers: availableParallelism() + 1,
    sequence: { sequencer: LongestFirst },
    // Deno runs TypeScript by itself. Through Vite's module runner every import is a property access, which made the
    // explorer's tests take twice as long.
    // Its loader serves mocks alone, which no test has; with it, `require` of JSON fails under Deno (playwright-core does that).
    experimental: { viteModuleRunner: false, nodeLoader: false },
    reporters: ["default", "./test/reporter.ts"],
    // It ends a test that hangs; one that is slow as others use the machine is none.
    testTimeout: 180_000,
    hookTimeout: 180_000,
  },
}))
