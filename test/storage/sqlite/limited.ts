/**
 * Syncs to a directory while the process limits the size of its files. Prints how far it came and why it stopped. Run it with SIGXFSZ ignored:
 * `limited.ts DIRECTORY`.
 */
import { spawnSync } from "node:child_process"
import process from "node:process"
import { Effect } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { open } from "../../../src/storage/sqlite/Directory.ts"
import { serve } from "../../../src/storage/sqlite/serve.ts"
import { change } from "../model.ts"

/** Far more than fit within the limit. */
const most = 3000

if (import.meta.main) {
  const directory = open({ directory: process.argv.slice(2)[0] ?? ".", cluster: "test", node: NodeId.make("a") })
  const args = ["--pid", `${process.pid}`, "--fsize=2000000:"]
  if (spawnSync("prlimit", args).status !== 0) throw new Error("prlimit failed")
  const { storage } = serve(directory)
  const syncs = Effect.gen(function* () {
    for (let synced = 0; synced < most; synced++) {
      storage.write([change("log", 0, synced + 1, { [synced]: "v".repeat(3000) })])
      const failed = yield* Effect.match(storage.sync, { onFailure: ({ problem }) => problem, onSuccess: () => "" })
      if (failed !== "") return { synced, failed }
    }
    return { synced: most, failed: "" }
  })
  console.log(JSON.stringify(Effect.runSync(syncs)))
}
