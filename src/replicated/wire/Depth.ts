/**
 * Limits how deep JSON nests. Recursive code fails on deep JSON, and other code may take seconds for it.
 *
 * @module
 */
import type { Schema } from "effect"
import { isArray } from "../../model/Json.ts"

/**
 * How deep a payload may nest. Recursive Schemas are decoded by recursion, and the available stack differs between
 * replicas and over time. Without this limit, one replica could fail to decode what another can.
 */
export const maxDepth = 128

/** Whether arrays and objects nest at most `levels` deep. It looks no deeper than that. */
export const isWithin = (json: Schema.Json, levels: number): boolean => {
  if (typeof json !== "object" || json === null) return true
  if (levels === 0) return false
  if (isArray(json)) {
    for (const item of json) if (!isWithin(item, levels - 1)) return false
  } else {
    for (const key in json) if (!isWithin(json[key] ?? null, levels - 1)) return false
  }
  return true
}
