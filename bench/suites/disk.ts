/**
 * The cost of durability.
 *
 * @module
 */
import { Effect } from "effect"
import { syncSection } from "../disk/syncSection.ts"
import { waysSection } from "../disk/waysSection.ts"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"

/** The real disk of a node. */
export const disk: Suite = {
  name: "disk",
  title: "Disk",
  description: "Time of a sync, and ways to wait for the disk",
  run: Effect.map(Effect.all([syncSection, waysSection]), (sections) => ({ sections })).pipe(Effect.provide(platform)),
}
