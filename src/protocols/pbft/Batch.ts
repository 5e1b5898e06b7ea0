/**
 * What a slot holds.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import { CheckedJson } from "../../model/CheckedJson.ts"
import * as JsonText from "../../model/JsonText.ts"
import { hasSameCommands } from "../log/Entry.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"

/** The commands that one node has asked for at once. A bundle for a read has none. */
export const Bundle = Schema.Struct({
  /** The node finds its bundle in the log by this. Nobody else can guess it. */
  ticket: Schema.String.check(Schema.isMaxLength(256)),
  commands: Schema.Array(CheckedJson),
})
export type Bundle = typeof Bundle.Type

/**
 * The index of a well-formed bundle among others, or -1. A liar may put other commands under a ticket that it has seen. It may
 * also use one ticket many times, so only the last bundle with the ticket is compared.
 */
export const indexOf = (bundles: ReadonlyArray<Bundle>, bundle: Bundle): number => {
  const index = bundles.findLastIndex(({ ticket }) => ticket === bundle.ticket)
  const found = bundles[index]
  return found !== undefined && hasSameCommands(found, bundle) ? index : -1
}

/** The most bundles in a batch. */
export const maxBundles = 64

/** The bundles of one slot. The paper's null request is a batch without any. */
export const Batch = Schema.Array(Bundle).check(Schema.isMaxLength(maxBundles))
export type Batch = typeof Batch.Type

/** The commands of a batch, in order. */
export const commandsOf = (batch: Batch): ReadonlyArray<Schema.Json> => batch.flatMap(({ commands }) => commands)

/** The length of a batch's commands, as `JsonLength` counts. */
export const lengthOf = (batch: Batch): number =>
  commandsOf(batch).reduce((sum: number, command) => sum + JsonText.lengthOf(command), 0)

/** The length of a decided slot, with its tickets and its certificate, roughly. */
export const weightOf = (batch: Batch): number => 1024 + 128 * batch.length + lengthOf(batch)

/** How deep a command may nest. Hashing and encoding recurse, and must not overflow the stack at any replica. */
export const maxDepth = 200

/**
 * Whether a value nests at most `levels` deep, and is the only one with its JSON text. A parser also returns -0 and
 * Infinity, which have the texts of 0 and null. With these, a liar could give two batches one digest.
 */
export const isCanonical = (value: unknown, levels: number): value is Schema.Json => {
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0)
  if (!Predicate.isObjectKeyword(value)) {
    return value === null || typeof value === "string" || typeof value === "boolean"
  }
  return levels > 0 &&
    (Array.isArray(value) ? value : Object.values(value)).every((one) => isCanonical(one, levels - 1))
}

/** Whether it is safe to measure and to hash a batch from another node. */
export const isWellFormed = (batch: Batch): boolean =>
  batch.every(({ commands }) => isCanonical(commands, maxDepth + 1))

/** Whether a primary may put this much into one slot. */
export const fits = (batch: Batch, limits: Pick<ReplicaOptions, "maxBatch" | "maxMessageLength">): boolean =>
  batch.length <= maxBundles && commandsOf(batch).length <= limits.maxBatch &&
  lengthOf(batch) <= limits.maxMessageLength
