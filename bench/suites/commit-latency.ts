/**
 * How long a command takes to commit, by protocol.
 *
 * @module
 */
import { Effect, FileSystem } from "effect"
import { run, suite } from "../../src/testing/compare/run.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { Progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { TemporaryParent } from "../harness/temporaryDirectory.ts"
import { readyMade } from "../protocols.ts"

/** The default suite: what `synod compare` measures. It also runs on Node, as `synod-bench`. */
export const commitLatency: Suite = {
  ...suite,
  run: Effect.gen(function* () {
    const directory = yield* TemporaryParent
    yield* (yield* FileSystem.FileSystem).makeDirectory(directory, { recursive: true })
    const { failed, notes, sections } = yield* run({
      protocols: readyMade.map(({ name, protocol }) => ({ ...protocol, name })),
      live: { directory },
      quick: (yield* Effort) === "quick",
      onStep: yield* Progress,
    })
    return failed.length === 0 ? { sections, notes } : yield* Effect.fail(new Error(notes.join("\n")))
  }).pipe(Effect.provide(platform)),
}
