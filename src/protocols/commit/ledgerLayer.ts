/**
 * What a node keeps on its disk besides the state of its roles.
 *
 * @module
 */
import { Effect, Schema, SubscriptionRef } from "effect"
import { sortedTextOf } from "../../model/Json.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Retirement } from "../../runtime/Node.ts"
import { type Contents, Storage, StorageError, type StorageService } from "../../storage/Storage.ts"
import { Ended, hasEnded, isNewer, noneEnded, numberOf, transactionOf } from "./collecting.ts"
import type { Part } from "./messages.ts"

/** A map on the disk, one cell per entry. */
class Cells<A extends Schema.Json | object> {
  readonly #storage: StorageService
  readonly #prefix: string
  readonly #values: Map<string, A>

  constructor(storage: StorageService, prefix: string, values: Map<string, A>) {
    this.#storage = storage
    this.#prefix = prefix
    this.#values = values
  }

  get all(): ReadonlyMap<string, A> {
    return this.#values
  }

  /** The entry reaches the disk with the next sync. */
  set(key: string, value: A): void {
    this.#values.set(key, value)
    this.#storage.write([{ _tag: "SetCell", cell: this.#prefix + key, value }])
  }

  /** The entries stay in `all` until a sync has deleted them. So none is replaced while a crash can bring it back. */
  delete(keys: ReadonlyArray<string>): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function* () {
      if (keys.length > 0 && this.#storage.deletesCells === true) {
        this.#storage.write(keys.map((key) => ({ _tag: "SetCell", cell: this.#prefix + key, value: undefined })))
        yield* this.#storage.sync
      }
      for (const key of keys) this.#values.delete(key)
    })
  }
}

/** The 32-bit FNV-1a hash of the parts' JSON, whatever the order of their keys. Disks hold it, so it must never change. */
export const fingerprintOf = (parts: ReadonlyArray<Part>): number => {
  const text = sortedTextOf(parts)
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash >>> 0
}

const Begun = Schema.Struct({
  number: Schema.Natural,
  participants: Schema.Array(NodeId),
  /** The fingerprint of its work, unless a crash has lost that. */
  work: Schema.NullOr(Schema.Natural),
  /** Set once all participants have finished it. */
  outcome: Schema.optionalKey(Schema.Literals(["committed", "aborted"])),
})
/** A transaction that this node has begun. */
export type Begun = typeof Begun.Type

/** A node's own records. */
export interface Ledger {
  /** By name. */
  readonly begun: Cells<Begun>
  /** Transactions that the resource had prepared before a crash, but the participant had not. They must abort. */
  readonly orphans: Cells<true>
  /** The instances that the participant had on disk at the start, by their transactions. */
  readonly found: ReadonlyMap<string, string>
  /** The number of this node's next transaction. */
  readonly next: () => number
  /** Gives a new transaction the next number. */
  readonly begin: (name: string, transaction: Omit<Begun, "number" | "outcome">) => Begun
  /** Retires the ended transactions of an initiator, once that is durable. */
  readonly retire: (initiator: NodeId, ended: Ended) => Effect.Effect<void, StorageError>
  readonly retirement: Retirement
  readonly sync: Effect.Effect<void, StorageError>
}

const cellsOf = <A extends Schema.Json | object>(
  storage: StorageService,
  { cells }: Contents,
  name: string,
  schema: Schema.Codec<A, unknown>,
): Effect.Effect<Cells<A>, StorageError> => {
  const prefix = `AtomicCommit.${name}/`
  const stored = [...cells].filter(([cell]) => cell.startsWith(prefix))
    .map(([cell, value]) => [cell.slice(prefix.length), value])
  return Effect.mapBoth(Schema.decodeUnknownEffect(Schema.Array(Schema.Tuple([Schema.String, schema])))(stored), {
    onSuccess: (entries) => new Cells(storage, prefix, new Map(entries)),
    onFailure: ({ message }) =>
      new StorageError({ operation: "load", problem: `a cell of "${prefix}" does not match its Schema: ${message}` }),
  })
}

/** Reads the ledger from the disk. */
export const openLedger: Effect.Effect<Ledger, StorageError, Storage> = Effect.gen(function* () {
  const storage = yield* Storage
  const contents = yield* storage.load
  const begun = yield* cellsOf(storage, contents, "begun", Begun)
  const counter = yield* cellsOf(storage, contents, "next", Schema.Natural)
  const stored = yield* cellsOf(storage, contents, "ended", Ended)
  // Lags behind `stored` until the sync. Roles must not forget a transaction that a crash could bring back.
  const durable = yield* SubscriptionRef.make<ReadonlyMap<string, Ended>>(new Map(stored.all))
  const next = () => counter.all.get("") ?? 0
  const isRetired = (instance: string) => {
    const id = numberOf(instance)
    return id !== undefined && hasEnded(SubscriptionRef.getUnsafe(durable).get(id.initiator) ?? noneEnded, id.number)
  }
  const instances = [...contents.cells.keys()].filter((cell) => cell.startsWith("Participant."))
    .map((cell) => cell.slice(cell.indexOf("/") + 1)).filter((instance) => !isRetired(instance))
  return {
    begun,
    orphans: yield* cellsOf<true>(storage, contents, "orphan", Schema.Literal(true)),
    found: new Map(instances.map((instance) => [transactionOf(instance), instance])),
    next,
    begin: (name, transaction) => {
      const numbered = { number: next(), ...transaction }
      counter.set("", numbered.number + 1)
      begun.set(name, numbered)
      return numbered
    },
    retire: Effect.fnUntraced(function* (initiator, ended) {
      if (!isNewer(ended, stored.all.get(initiator) ?? noneEnded)) return
      stored.set(initiator, ended)
      yield* storage.sync
      yield* SubscriptionRef.update(durable, (all) => new Map(all).set(initiator, ended))
    }),
    retirement: { isRetired, changes: SubscriptionRef.changes(durable) },
    sync: storage.sync,
  }
})
