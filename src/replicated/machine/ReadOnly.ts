/**
 * The annotation of read-only procedures.
 *
 * @module
 */

export { ReadOnly } from "./annotations.ts" // FORWARD
