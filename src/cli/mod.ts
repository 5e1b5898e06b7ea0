/**
 * The program `synod`, for programs that deploy services of their own like the ready-made ones.
 *
 * @example A program with a service of its own
 * ```ts
 * import type { ReplicatedService } from "@synod/synod"
 * import { main } from "@synod/synod/cli"
 *
 * declare const Tickets: ReplicatedService.Any
 *
 * // `deno run -A main.ts start` now runs the service on three nodes.
 * if (import.meta.main) main({ services: [Tickets] })
 * ```
 * @module
 */
export { main, type Options } from "./program.ts"
export type { Application, Routes, RouteServices, Run, Singleton } from "../serve/Application.ts"
export type { Services } from "../serve/services.ts"
