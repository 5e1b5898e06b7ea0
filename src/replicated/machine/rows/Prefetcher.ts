/**
 * Reads rows just before the calls that will want them. Many at once take a fraction of the time that they take one by one, between
 * handlers. Most calls name their row in a field of their payload, and each batch shows which fields those are. A wrong guess only
 * costs time.
 *
 * @module
 */
import type { Schema } from "effect"
import { isArray } from "../../../model/Json.ts"
import type { RowStore } from "../../../model/RowStore.ts"
import type * as Batch from "../Batch.ts"
import * as Keys from "./keys.ts"

/** A write or a read. */
type Call = Pick<Batch.Call, "procedure" | "payload"> & { readonly _tag: "Call" | "Query" }
type Entry = Batch.Entry | Call

/** Fewer calls gain nothing. More could keep a node waiting for a cold disk for too long. */
const [minCalls, callsAtOnce] = [8, 64]

/** How many fields of a payload to try, and the longest that may be a key. */
const [maxFields, maxKeyLength] = [16, 128]

/** A field of a payload that holds a key in a space of the store. */
interface Hint {
  readonly field: string
  readonly space: string
}

const fieldsOf = ({ payload }: Call): Schema.JsonObject =>
  typeof payload === "object" && payload !== null && !isArray(payload) ? payload : { payload }

const keyIn = (call: Call, { field, space }: Hint): string | undefined => {
  const key = fieldsOf(call)[field]
  const mayBeKey = typeof key === "number" || (typeof key === "string" && key.length <= maxKeyLength)
  return mayBeKey ? space + Keys.encode(key) : undefined
}

const isCall = (entry: Entry): entry is Call => entry._tag === "Call" || entry._tag === "Query"

const byProcedure = (entries: ReadonlyArray<Entry>): ReadonlyMap<string, ReadonlyArray<Call>> =>
  Map.groupBy(entries.filter(isCall), ({ procedure }) => procedure)

/** The guesses of one leader. */
export class Prefetcher {
  private readonly hints = new Map<string, ReadonlyArray<Hint>>()
  private readonly store: RowStore
  private readonly spaces: () => ReadonlyArray<string>
  /** The calls that are running, by their procedure. */
  private calls: ReadonlyMap<string, ReadonlyArray<Call>> = new Map()

  constructor(store: RowStore, spaces: () => ReadonlyArray<string>) {
    this.store = store
    this.spaces = spaces
  }

  /** Call it before each entry of a batch. */
  before(entries: ReadonlyArray<Entry>, at: number): void {
    if (at % callsAtOnce !== 0 || entries.length - at < minCalls) return
    this.learn()
    this.calls = byProcedure(entries.slice(at, at + callsAtOnce))
    if (this.calls.size === 0) return
    const keys: Array<string | undefined> = []
    for (const [procedure, calls] of this.calls) {
      this.hints.get(procedure)?.forEach((hint) => keys.push(...calls.map((call) => keyIn(call, hint))))
    }
    this.store.prefetch(keys.filter((key) => key !== undefined))
  }

  /** Call it after a batch. Rows from the cache never reach the store, so a procedure whose rows are there loses its hints. */
  learn(): void {
    if (this.calls.size === 0) return
    const asked: ReadonlyArray<unknown> = this.store.endPrefetch()
    for (const [procedure, [call]] of this.calls) {
      if (call === undefined) throw new Error("a group has no calls")
      const fields = Object.keys(fieldsOf(call)).slice(0, maxFields)
      const hints = this.spaces().flatMap((space) => fields.map((field) => ({ field, space })))
      this.hints.set(procedure, hints.filter((hint) => asked.includes(keyIn(call, hint))))
    }
    this.calls = new Map()
  }
}
