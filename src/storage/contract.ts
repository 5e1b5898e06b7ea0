/**
 * The disk of a node: named durable cells and logs.
 *
 * @module
 */
import { type Effect, Schema } from "effect"
import type { RowStores } from "../model/RowStore.ts"
import type { LongText } from "../model/Text.ts"

/** A change to what is stored. Values are in their Schemas' JSON encoding. */
export type Write =
  /** Replaces the value of a cell. The value `undefined` deletes it, and comes only to a disk that has `deletesCells`. */
  | { readonly _tag: "SetCell"; readonly cell: string; readonly value: unknown }
  /**
   * Sets the bounds of a log (`endIndex` is exclusive), drops the entries outside them, and writes the given ones,
   * which are all within them. Each replaces the entry at its index or extends the log.
   */
  | {
    readonly _tag: "ChangeLog"
    readonly log: string
    readonly firstIndex: number
    readonly endIndex: number
    readonly writes: ReadonlyArray<{ readonly index: number; readonly value: unknown }>
  }

/** All that a node has stored. */
export interface Contents {
  readonly cells: ReadonlyMap<string, unknown>
  readonly logs: ReadonlyMap<string, { readonly firstIndex: number; readonly entries: ReadonlyArray<unknown> }>
}

/** The disk failed, or its data is damaged. Unsynced writes must be considered lost, and the node must stop. */
export class StorageError extends Schema.TaggedError<StorageError>()("StorageError", {
  operation: Schema.Literals(["load", "sync"]),
  problem: Schema.String,
}) {
  override get message(): string {
    return `storage could not ${this.operation}: ${this.problem}`
  }
}

/** Lets long texts in logs stay on the disk. Such a text can be read until the disk is closed, even after its entry has gone. */
export interface TextStorage {
  /** Like `load`, but the long entries of the logs that hold texts are not read: each is a `LongText`. */
  readonly load: (holdsTexts: (log: string) => boolean) => Effect.Effect<Contents, StorageError>
  /** Takes a text out of memory. Its content must just have been synced as this entry. */
  readonly hold: (log: string, index: number, text: LongText) => void
}

/** The guarantees of a node's disk. */
export interface StorageService {
  /** Reads everything that was synced, with all writes applied in order. A torn or corrupt record is an error. */
  readonly load: Effect.Effect<Contents, StorageError>
  /** Queues changes, in order. Nothing is durable before `sync`. */
  readonly write: (writes: ReadonlyArray<Write>) => void
  /**
   * Makes all earlier writes durable at once. After a crash or a failure in the middle, either all or none of them are
   * there.
   */
  readonly sync: Effect.Effect<void, StorageError>
  /** Whether a cell that is set to `undefined` is deleted. Without it, the records of ended transactions stay on the disk. */
  readonly deletesCells?: boolean
  /** Without it, all texts stay in memory. */
  readonly texts?: TextStorage
  /** Without it, all tables stay in memory. */
  readonly rows?: RowStores | undefined
}
