/** The rungs use the inner parts of a node, so a change to those can break them. */
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { platform } from "../../bench/harness/platform.ts"
import { TemporaryParent } from "../../bench/harness/temporaryDirectory.ts"
import { http } from "../../bench/ladder/http/ladder.ts"
import { puts } from "../../bench/ladder/puts/ladder.ts"
import { fill } from "../../bench/live/Load.ts"
import { order } from "../../bench/live/LoadedCluster.ts"

const rungs = [puts, http].flatMap(({ rungs, title }) => rungs.map((rung) => ({ ...rung, title })))

it.layer(platform, { excludeTestServices: true })((it) => {
  it.effect.each(rungs)("$title, up to $name: every call is answered", ({ start }) =>
    Effect.gen(function* () {
      const parent = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
      const { loader } = yield* Effect.provideService(start, TemporaryParent, parent)
      expect((yield* order(loader, { ...fill(40), clients: 4 })).latency.count).toBe(40)
    }))
})
