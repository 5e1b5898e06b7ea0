/**
 * Loads a module only when it is needed, which saves time and memory in programs that never need it.
 *
 * @module
 */
import { Effect } from "effect"

/**
 * The module that `load` imports. Write `lazy<typeof import("./a.ts")>(() => import("./a.ts" satisfies string))`.
 *
 * `satisfies` hides the path from Deno 2.9.6, but not from bundlers. Deno would otherwise read the module and all its
 * imports at every start, and check `node_modules` again for each of them. That took over a second.
 */
export const lazy = <Module>(load: () => Promise<Module>): Effect.Effect<Module> => {
  let loading: Promise<Module> | undefined
  return Effect.promise(() => loading ??= load())
}
