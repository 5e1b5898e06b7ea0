/**
 * How long a command takes to commit, by protocol.
 *
 * @module
 */
import { Effect, FileSystem } from "effect"
import { multiPaxos } from "../../src/protocols/multipaxos/mod.ts"
import { paxos } from "../../src/protocols/paxos/mod.ts"
import type { AnyProtocol } from "../../src/protocols/Protocol.ts"
import type { Options } from "../../src/testing/compare/plan.ts"
import { run, suite } from "../../src/testing/compare/run.ts"
import { threeRegions } from "../../src/testing/compare/Topology.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { Progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { TemporaryParent } from "../harness/temporaryDirectory.ts"
import { readyMade, type Titled, titled } from "../protocols.ts"

const compare = Effect.fnUntraced(
  function* (protocols: ReadonlyArray<Titled<AnyProtocol>>, options: Omit<Options<AnyProtocol>, "protocols">) {
    const directory = yield* TemporaryParent
    yield* (yield* FileSystem.FileSystem).makeDirectory(directory, { recursive: true })
    const { failed, notes, sections } = yield* run({
      ...options,
      protocols: protocols.map(({ name, protocol }) => ({ ...protocol, name })),
      live: { directory },
    })
    return failed.length === 0 ? { sections, notes } : yield* Effect.fail(new Error(notes.join("\n")))
  },
  Effect.provide(platform),
)

/** What `synod compare` measures, for every ready-made protocol. It also runs on Node, as `synod-bench`. */
export const commitLatency: Suite = {
  ...suite,
  run: Effect.gen(function* () {
    return yield* compare(readyMade, { quick: (yield* Effort) === "quick", onStep: yield* Progress })
  }),
}

/** What `deno task bench` runs by default: the first table of the suite, for two protocols and with few samples. */
export const atAGlance: Suite = {
  ...suite,
  description: "Paxos beside Multi-Paxos, with few samples",
  run: Effect.map(
    compare([titled(paxos), titled(multiPaxos)], { quick: true, regions: threeRegions }),
    ({ notes, sections }) => ({ sections: sections.slice(0, 1), notes }),
  ),
}
