/**
 * Compares the commit latency of protocols, as `synod compare` does.
 *
 * @module
 */
export { type Comparison, json, page, text } from "./run.ts"
export { InvalidComparison, type Options } from "./plan.ts"
export { InvalidRegions, readRegions } from "./regions/read.ts"
export type { Topology } from "./regions/Topology.ts"
export type { Axis, Cell, Column, Machine, Plot, Section, Series, Table } from "./report/Report.ts"
export { run } from "./run.ts"
