/**
 * The code of a node with a Byzantine protocol. Other nodes never load it.
 *
 * @module
 */
import { Context, type Effect } from "effect"
import { lazy } from "../../internal/lazy.ts"

type Module = typeof import("./node.ts")

/** Loads that code. A simulated world cannot wait for an import, so it provides the module itself. */
export const ByzantineModule: Context.Reference<Effect.Effect<Module>> = Context.Reference(
  "@synod/synod/serve/ByzantineModule",
  { defaultValue: () => lazy<Module>(() => import("./node.ts" satisfies string)) },
)
