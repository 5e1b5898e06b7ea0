/**
 * Why a primary waits for its backup, for writes and even for reads. The explorer tries both shortcuts on the real
 * servers. Run it with `deno run examples/primary-backup-shortcuts.ts`.
 *
 * @module
 */
import process from "node:process"
import { Effect } from "effect"
import { Explore, PrimaryBackupWorlds, printReport } from "@synod/synod/testing"

const { failOver, readsAlone } = PrimaryBackupWorlds

const worlds = [
  failOver("The primary acknowledges early", { writes: { a: "x" }, ackEarly: true }),
  failOver("The primary reads alone", { writes: { b: "y" }, reads: ["a"], mistake: readsAlone }),
  failOver("The primary waits for its backup", { writes: { a: "x", b: "y" }, reads: ["a"] }),
]

await Effect.runPromise(
  Effect.forEach(
    worlds,
    (world) => Effect.flatMap(Explore.check(world), (report) => printReport(report, process.argv.slice(2))),
  ),
)
