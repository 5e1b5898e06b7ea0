/**
 * The package ws. It reads the environment as it loads, which Deno allows only with a permission. So it loads with the
 * first socket, and a program that opens none needs no permission.
 *
 * @module
 */
import type { Effect } from "effect"
// @ts-types="@types/ws"
import type * as Ws from "ws"
import { lazy } from "../../internal/lazy.ts"

/** Loads the package. */
export const ws: Effect.Effect<typeof Ws> = lazy(() => import("ws"))
