import { globSync } from "node:fs"
import { availableParallelism } from "node:os"
import { basename } from "node:path"
import process from "node:process"
import { defineConfig, type TestProjectConfiguration, type TestUserConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"
import { nodeVariables } from "./src/internal/program.ts"
import { usesRealWorld } from "./test/support/lanes.ts"

/** Short files that run for long. In a clean checkout Vitest goes by size, and would run them last, beside idle cores. */
const long = [
  ...["api", "catalogue", "common", "Day", "days", "ladder", "lies", "memory", "model", "package", "register"],
  ...["shop", "shrink", "simulate", "simulation", "small", "work"],
]

const isLong = ({ moduleId }: TestSpecification): boolean =>
  long.includes(basename(moduleId).replace(/(\.system)?\.test\.ts$/, ""))

class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    return (await super.sort(files)).toSorted((a, b) => Number(isLong(b)) - Number(isLong(a)))
  }
}

/** System tests take long, or need more than the clone: other programs, a registry, or Linux. */
const system = "test/**/*.system.test.ts"

/** These need the servers of Kubernetes, and are no part of the gate. */
const kubernetes = "test/**/*.kubernetes.test.ts"

/** Files that need a process of their own. */
const alone = [
  // It patches the runtime for good.
  "test/runtime/AsyncContext.test.ts",
  // It counts the timers of the whole process.
  "test/internal/time/Timers.test.ts",
  // They get their tests from modules, which a process runs only once.
  "test/protocols/*/common.test.ts",
]

/** All other tests share their workers, which halves the time of the quick ones: Effect is loaded and warmed up once. */
const quick = [
  {
    extends: true,
    test: { name: "shared", include: ["test/**/*.test.ts"], exclude: [system, kubernetes, ...alone], isolate: false },
  },
  { extends: true, test: { name: "alone", include: alone } },
] satisfies Array<TestProjectConfiguration>

/** The system tests that only compute. */
const virtual = (): Array<string> => globSync(system).filter((file) => !usesRealWorld(file))

/** The files of each mode. The gate runs the system tests in two halves side by side, so neither needs a spare worker. */
const filesOf = (mode: string): TestUserConfig => {
  switch (mode) {
    case "system":
      return { include: [system], isolate: false }
    case "system-real":
      return { include: [system], exclude: virtual(), isolate: false, maxWorkers: availableParallelism() }
    case "system-virtual":
      return { include: virtual(), isolate: false, maxWorkers: availableParallelism() }
    case "kubernetes":
      return { include: [kubernetes] }
    default:
      return { projects: quick }
  }
}

const isSystem = (mode: string): boolean => mode.startsWith("system")

/** When a test counts as hung. Some system tests compute for two minutes, and a busy machine gives them a third of a core. */
const hangMsOf = (mode: string): number => isSystem(mode) ? 600_000 : 180_000

/**
 * Deno has one cache of compiled code, and fills it anew whenever these flags change. That doubles the time to start a process.
 * So all processes of system tests get those of a node. The size of the young heap does not count.
 */
const ofNodes = { DENO_V8_FLAGS: nodeVariables({}).DENO_V8_FLAGS.replace(/--max-semi-space-size=\d+,/, "") }

/**
 * Simulations and searches make much garbage, and take a seventh less processor time with a large young heap. On Node, the
 * processes that a test starts would get these flags too.
 */
const largeYoungHeap = process.versions.deno === undefined
  ? []
  : ["--min-semi-space-size=64", "--max-semi-space-size=128"]

export default defineConfig(({ mode }) => ({
  test: {
    // Otherwise a Deno that a test starts may report downloads and locks among the output of its program.
    env: { DENO_LOG: "error", ...isSystem(mode) && ofNodes },
    // `threads` is flaky under Deno; `forks` is not.
    pool: "forks",
    execArgv: largeYoungHeap,
    // One more than there are cores, since tests of real processes spend much of their time waiting.
    maxWorkers: availableParallelism() + 1,
    // It is loaded anew for each file, which would add a fourteenth to the time of the quick tests.
    setupFiles: isSystem(mode) ? ["./test/support/idle.ts"] : [],
    sequence: { sequencer: LongestFirst },
    // Deno runs TypeScript by itself. Through Vite's module runner every import is a property access, which made the
    // explorer's tests take twice as long.
    // Its loader serves mocks alone, which no test has; with it, `require` of JSON fails under Deno (playwright-core does that).
    experimental: { viteModuleRunner: false, nodeLoader: false },
    reporters: ["default", "./test/reporter.ts"],
    testTimeout: hangMsOf(mode),
    hookTimeout: hangMsOf(mode),
    ...filesOf(mode),
  },
}))
