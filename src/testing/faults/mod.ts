/**
 * Faults, and schedules of when they strike.
 *
 * @module
 */
export * as Aim from "./Aim.ts"
export * as Draw from "./Draw.ts"
export * as Fault from "./Fault.ts"
export * as Schedule from "./Schedule.ts"
export * as Shrink from "./Shrink.ts"
