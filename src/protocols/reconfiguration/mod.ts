/**
 * Views: one replicated log whose members and protocol change while it serves. `README.md` in this folder explains how.
 *
 * @module
 */
export { layer, make, type Options } from "./layer.ts"
export type { Cluster, Protocol } from "./Setup.ts"
