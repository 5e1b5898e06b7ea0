/**
 * Tells the work of two calls apart, without keeping it.
 *
 * @module
 */
import { Predicate } from "effect"
import type { Part } from "./messages.ts"

const withSortedKeys = (_: string, value: unknown): unknown =>
  Predicate.isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1)) : value

/** The 32-bit FNV-1a hash of the parts' JSON, whatever the order of their keys. Disks hold it, so it must never change. */
export const fingerprintOf = (parts: ReadonlyArray<Part>): number => {
  const text = JSON.stringify(parts, withSortedKeys)
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash >>> 0
}
