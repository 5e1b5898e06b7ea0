/**
 * Views: one replicated log whose members and protocol change while it serves. `README.md` in this folder explains how.
 *
 * @example The log of one node, on a disk in memory
 * ```ts
 * import { layer, type Options } from "@synod/synod/protocols/views"
 * import { Storage } from "@synod/synod/serve"
 * import { Layer } from "effect"
 *
 * const log = (options: Options) => Layer.provide(layer(options), Storage.layerMemory())
 * ```
 * @module
 */
export { layer, make, type Options } from "./layer.ts"
export type { Cluster, Protocol } from "./Setup.ts"
