/**
 * Synod and etcd on this machine.
 *
 * @module
 */
import { Effect } from "effect"
import { sections } from "../etcd/section.ts"
import { platform } from "../harness/platform.ts"
import type { Suite } from "../harness/Suite.ts"

/** Puts the same loads on both in one run. */
export const etcd: Suite = {
  name: "etcd",
  title: "Synod and etcd",
  description: "The same puts and reads on Synod and on etcd. Needs etcd and Go",
  run: Effect.map(sections, (sections) => ({ sections })).pipe(Effect.provide(platform)),
}
