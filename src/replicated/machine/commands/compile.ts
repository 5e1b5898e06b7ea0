/**
 * The part of a compiled service that is used only where every replica runs the handlers.
 *
 * @module
 */
import type { Schema } from "effect"
import { once } from "../../../internal/memoize.ts"
import * as Storable from "../../../model/storable/Storable.ts"
import type { IndexDefinition } from "../../../model/table/Definition.ts"
import type { Difference } from "../stored/differences.ts"
import type { Any } from "../service/Service.ts"
import { hasAmbiguous } from "./ambiguous.ts"
import { changeOf, differenceOf, type Digested, shapesOf } from "./Digest.ts"
import { type Decode, StateReader, StateWriter } from "./stateCodec.ts"
import { uniqueIndexesIn } from "./UniqueIndexes.ts"

/** What a log of commands needs of a service. */
export interface ForCommands extends Digested {
  /** Encode and decode the state for snapshots. */
  readonly writer: StateWriter
  readonly reader: StateReader
  /** Makes a `validateAndFreeze` that also refuses a `None` that is stored as a missing key. */
  readonly validator: () => (now: unknown, before?: unknown) => unknown
  /** Makes the function that takes the digest of a change to the state. */
  readonly change: () => Difference
  /** Whether a union in its state may read a value as another one. */
  readonly isAmbiguous: () => boolean
  /** The unique indexes of the tables in its state. */
  readonly unique: ReadonlyArray<IndexDefinition>
}

/** `decode` reads a whole state, and `answers` are the Schemas of what the procedures that write return. */
export const compileForCommands = (
  { changes, name, state }: Any,
  decode: Decode,
  answers: ReadonlyArray<Schema.Codec<unknown, unknown>>,
): ForCommands => ({
  name,
  writer: new StateWriter(state),
  reader: new StateReader(state, decode),
  validator: once(() => Storable.make(state, { bareRecords: true, isForCommands: true, namesTypes: true })),
  difference: differenceOf(state),
  change: once(() => changeOf(state)),
  isAmbiguous: () => hasAmbiguous(state.ast),
  ...shapesOf(state, [changes, ...answers]),
  unique: uniqueIndexesIn(state),
})
