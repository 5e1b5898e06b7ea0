/**
 * Loads `logs.ts`, and with it every ready-made protocol, for commands that seldom need them.
 *
 * @module
 */
import { lazy } from "../internal/lazy.ts"

export const logs = lazy<typeof import("./logs.ts")>(() => import("./logs.ts" satisfies string))
