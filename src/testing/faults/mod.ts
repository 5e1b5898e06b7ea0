/**
 * Faults, and schedules of when they strike.
 *
 * @example Describe a schedule
 * ```ts
 * import { Schedule } from "@synod/synod/faults"
 *
 * const describe = ({ strikes }: Schedule.Schedule) => strikes.map(Schedule.format).join("\n")
 * ```
 * @module
 */
export * as Aim from "./Aim.ts"
export * as Draw from "./Draw.ts"
export * as Fault from "./Fault.ts"
export * as Schedule from "./Schedule.ts"
export * as Shrink from "./Shrink.ts"
