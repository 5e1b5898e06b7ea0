/** Runs tests with a mutant turned on. */
import { spawnSync } from "node:child_process"
import process from "node:process"
import type { Copy } from "./copy.ts"
import type { Mutant } from "./instrument.ts"

const timeoutMs = 600_000

/** The first test file at these paths that fails, if any. A test that hangs does not count. */
export const firstFailure = (
  { directory }: Copy,
  paths: ReadonlyArray<string>,
  mutant?: Mutant,
): string | undefined => {
  const mode = paths.some((path) => path.includes(".system.")) ? ["--mode", "system"] : []
  const vitest = ["vitest", "run", ...mode, "--bail=1", "--maxWorkers=1", ...paths]
  const { stderr } = spawnSync(process.execPath, ["run", "-A", "--node-modules-dir=manual", ...vitest], {
    cwd: directory,
    env: { ...process.env, NO_COLOR: "1", SYNOD_MUTANT: String(mutant?.id ?? -1) },
    encoding: "utf8",
    maxBuffer: Infinity,
    timeout: timeoutMs,
  })
  return /FAIL .*?(test\/\S+\.test\.ts)/.exec(stderr)?.[1]
}
