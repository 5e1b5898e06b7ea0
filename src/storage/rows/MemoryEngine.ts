/**
 * An engine in memory, for simulated disks.
 *
 * @module
 */

export { MemoryEngine } from "./Engine.ts" // FORWARD
