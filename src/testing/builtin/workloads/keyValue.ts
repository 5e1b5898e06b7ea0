/**
 * The workload of the key-value store: all its procedures on a few keys, and their model.
 *
 * @module
 */
import { Array, Clock, Effect, Equal, Record, Schedule, type Stream } from "effect"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { standard } from "../../../replicated/machine/limits.ts"
import type { Topics } from "../../../replicated/wire/watches.ts"
import type * as Store from "../../../services/keyvalue/mod.ts"
import { KeyValue } from "../../../services/keyvalue/mod.ts"
import { uncommitted } from "../../../services/keyvalue/model.ts"
import { ofService, type Options } from "../../campaign/services/subject.ts"
import type { Stage, Subject } from "../../campaign/Subject.ts"
import type { Dice } from "../../faults/Dice.ts"
import { type Calls, Contenders, type Contention, drawContention, type Driver } from "./Contenders.ts"
import { drawDayOfRows } from "./rows.ts"
import { drawShaped, someOf, withSmallDays } from "./shape.ts"
import { isAmong, type Specification, type Step } from "./Timeline.ts"

type Read = { readonly _tag: "Get"; readonly key: string } | { readonly _tag: "Range" } & Store.RangeOf

type Call =
  | Read
  | Store.Write
  | { readonly _tag: "CompareAndSwap" } & Store.Swap
  | { readonly _tag: "Transact"; readonly else: ReadonlyArray<Store.Write> } & Store.Transaction
  | { readonly _tag: "Grant"; readonly timeToLiveMs: number }
  | { readonly _tag: "KeepAlive" | "Revoke"; readonly lease: string }

// ---------------------------------------------------------------------------------------------------------------------
// The model.

type Entries = { readonly [key: string]: Store.Entry }

const sorted = (entries: Entries) => Object.values(entries).sort((one, other) => one.key < other.key ? -1 : 1)

const keyOf = (change: Store.Change): string => change._tag === "Put" ? change.entry.key : change.key

const endOf = (entries: Entries, lease: string): ReadonlyArray<Store.Change> =>
  sorted(entries).filter((entry) => entry.lease === lease).map(({ key }) => ({ _tag: "Deleted", key }))

const meets = (entry: Store.Entry | undefined, expected: Store.Expectation): boolean =>
  expected.exists === (entry !== undefined) || expected.modRevision === (entry?.modRevision ?? 0) ||
  (entry !== undefined && expected.value === entry.value)

const changesOf = (entries: Entries, write: Store.Write, modRevision: number): ReadonlyArray<Store.Change> => {
  if (write._tag === "Delete") return write.key in entries ? [{ _tag: "Deleted", key: write.key }] : []
  const { key, lease = null, value } = write
  const { createRevision, version } = entries[key] ?? { createRevision: modRevision, version: 0 }
  return [{ _tag: "Put", entry: { key, value, lease, createRevision, modRevision, version: version + 1 } }]
}

/** A lease without keys ends without a change. So a call may hear of that at any time: its output is then the lease. */
const step = (entries: Entries, call: Call, index: number, heard: unknown): Step<Store.Change> => {
  if (typeof heard === "string" && endOf(entries, heard).length === 0) return [heard]
  const written = (changes: ReadonlyArray<Store.Change>, rest?: object): Step<Store.Change> => [
    { revision: changes.length > 0 ? index : index - 1, ...rest },
    changes,
  ]
  switch (call._tag) {
    case "Get":
      return [entries[call.key] ?? null]
    case "Range": {
      const [found, { limit = Infinity }] = [sorted(entries).filter(({ key }) => isAmong(call, key)), call]
      return [{ entries: found.slice(0, limit), next: found[limit]?.key ?? null, revision: index - 1 }]
    }
    case "Put":
      return written(changesOf(entries, call, index))
    case "Delete":
      return written(changesOf(entries, call, index), { deleted: call.key in entries })
    case "CompareAndSwap":
      if (!meets(entries[call.key], call.expected)) return [entries[call.key] ?? null]
      return written(changesOf(entries, { ...call, _tag: "Put" }, index))
    case "Transact": {
      const succeeded = call.conditions.every((condition) => meets(entries[condition.key], condition))
      const found = succeeded ? [] : call.conditions.map(({ key }) => entries[key] ?? null)
      const writes = succeeded ? call.then : call.else
      return written(writes.flatMap((write) => changesOf(entries, write, index)), { succeeded, found })
    }
    case "Revoke":
      return written(endOf(entries, call.lease))
    case "Grant":
    case "KeepAlive":
      return [null]
  }
}

/** What the store promises of the keys with this prefix. Others may write the rest. */
const modelOf = (prefix: string): Specification<Entries, Call, Store.Change> => ({
  initial: {},
  step,
  topicOf: keyOf,
  apply: (entries, change) => {
    if (change._tag !== "Put") return Record.remove(entries, change.key)
    return change.entry.key.startsWith(prefix) ? { ...entries, [change.entry.key]: change.entry } : entries
  },
  isDue: (entries, changes) => {
    if (!changes.some((change) => keyOf(change).startsWith(prefix))) return true
    const leases = new Set(Array.flatMapNullishOr(changes, (change) => entries[keyOf(change)]?.lease))
    return Equal.equals(changes, [...leases].flatMap((lease) => endOf(entries, lease)))
  },
  // A transaction does not lock the revision of the store.
  committed: (output, index) =>
    JSON.parse(
      JSON.stringify(output),
      (field, value) => field === "revision" ? 0 : field.endsWith("Revision") && value >= uncommitted ? index : value,
    ),
})

// ---------------------------------------------------------------------------------------------------------------------
// The calls.

/** Some are prefixes of others. The last two sort differently in UTF-8 and in UTF-16. */
const allKeys = ["a", "a\0", "a/", "a/b", "ab", "b", "c", "a\u{1f600}", "a\uffff"] as const

interface KeyValueShape extends Contention {
  /** The beginning of all keys and ranges. */
  readonly prefix?: string
  readonly keys: Array.NonEmptyReadonlyArray<string>
  readonly procedures: Array.NonEmptyReadonlyArray<"read" | "Put" | "Delete" | "CompareAndSwap" | "Transact">
  /** The time to live of leases; 0 for none. */
  readonly leaseMs: number
  /** The least length of a value. */
  readonly padding: number
}

/** The shape of long days and live runs: mostly single calls, which every protocol and release takes. */
export const steadyShape = (prefix: string): KeyValueShape => ({
  keptChanges: standard.historyCalls,
  kinds: ["call"],
  bursts: 0.05,
  keyed: 0.1,
  lanes: 3,
  pauseMs: 5,
  interruptions: 0.2,
  rereads: false,
  watches: 0,
  leaseMs: 0,
  padding: 0,
  prefix,
  keys: Array.map(Array.make("a", "a/b", "ab", "b"), (key) => prefix + key),
  procedures: ["read", "read", "read", "read", "Put", "Put", "Delete", "CompareAndSwap", "Transact"],
})

export const situations = [
  "a swap that found the expected value",
  "a swap that found another value",
  "a transaction whose conditions held",
  "a transaction whose conditions no longer held",
] as const

const [swapped, notSwapped, held, notHeld] = situations

const drawShape = (dice: Dice): KeyValueShape => ({
  ...drawContention(dice),
  keys: someOf(dice, ...allKeys),
  procedures: someOf(dice, "read", "read", "Put", "Delete", "Delete", "CompareAndSwap", "Transact"),
  leaseMs: dice.oneOf(0, 0, 200, 1000),
  padding: dice.oneOf(0, 0, 300),
})

/** A lease lasts at least this share of its time, on the fastest clock of any day. */
const trustedShare = 3 / 4

class KeyValueDriver implements Driver<Call, Read, Store.Change> {
  readonly readsOfAll: ReadonlyArray<Read>
  readonly watch = KeyValue.watch
  readonly #shape: KeyValueShape
  readonly #stage: Stage
  /** Until when each lease must last, unless it is revoked. */
  readonly #leases = new Map<string, number>()
  readonly #revoked = new Set<string>()
  /** The latest value that was drawn for each key, and the latest revision that a `Put` of it returned. */
  readonly #values = new Map<string, string>()
  readonly #revisions = new Map<string, number>()
  #count = 0

  constructor(shape: KeyValueShape, stage: Stage) {
    this.readsOfAll = [{ _tag: "Range", prefix: shape.prefix }]
    this.#shape = shape
    this.#stage = stage
  }

  readonly settle: Calls<number> = Effect.flatMap(
    KeyValue.client,
    (store) => store.Range({ prefix: this.#shape.prefix }),
  ).pipe(
    Effect.repeat({ until: ({ entries }) => entries.every(({ lease }) => !lease), schedule: Schedule.spaced(300) }),
    Effect.map(({ revision }) => revision),
  )

  drawCall(dice: Dice): Call {
    const [{ leaseMs }, lease] = [this.#shape, this.#drawLease(dice)]
    if (leaseMs === 0 || dice.isDrawn(3 / 4)) return this.#drawOfKeys(dice)
    if (lease === undefined) return { _tag: "Grant", timeToLiveMs: leaseMs }
    return { _tag: dice.oneOf("KeepAlive", "KeepAlive", "Revoke"), lease }
  }

  drawRead(dice: Dice): Read {
    const topics = this.drawTopics(dice)
    if (typeof topics === "string") return { _tag: "Get", key: topics }
    return { _tag: "Range", ...topics, limit: dice.oneOf(undefined, 1, 2) }
  }

  drawWrite(dice: Dice): Call {
    return this.#put(dice.oneOf(...this.#shape.keys))
  }

  drawTransaction(dice: Dice, length: number): ReadonlyArray<Call> {
    const calls = Array.makeBy(length, () => this.#drawOfKeys(dice))
    return calls.some(({ _tag }) => _tag === "Delete" || _tag === "Transact") ? [...calls, this.drawWrite(dice)] : calls
  }

  drawTopics(dice: Dice): Topics {
    const { keys, prefix } = this.#shape
    const bound = () => dice.isDrawn(1 / 3) ? (prefix ?? "") + dice.oneOf(...allKeys) : undefined
    return dice.isDrawn(1 / 3) ? dice.oneOf(...keys) : { prefix: bound() ?? prefix, from: bound(), to: bound() }
  }

  send(call: Call): Calls {
    return Effect.catchTags(this.#send(call), {
      CompareFailed: ({ found }) => Effect.as(this.#reached(notSwapped), found),
      KeyWrittenTwice: Effect.die,
      LeaseNotFound: ({ lease }) =>
        Effect.map(Clock.currentTimeMillis, (nowMs) => {
          const isEarly = !this.#revoked.has(lease) && nowMs < Number(this.#leases.get(lease))
          if (isEarly) this.#stage.violated(`the lease ${lease} has ended before its time`)
          return lease
        }),
    })
  }

  stale(read: Read): Calls {
    return Effect.gen(function* () {
      const store = yield* KeyValue.stale
      return (read._tag === "Get" ? yield* store.Get(read) : yield* store.Range(read)).value
    })
  }

  live(read: Read): Stream.Stream<unknown, unknown, ReplicatedClient> {
    return read._tag === "Get" ? KeyValue.live.Get(read) : KeyValue.live.Range(read)
  }

  readonly #send = Effect.fnUntraced({ self: this }, function* (call: Call) {
    const [store, sentMs] = [yield* KeyValue.client, yield* Clock.currentTimeMillis]
    switch (call._tag) {
      case "Get":
        return yield* store.Get(call)
      case "Range":
        return yield* store.Range(call)
      case "Put": {
        const written = yield* store.Put(call)
        if (written.revision < uncommitted) this.#revisions.set(call.key, written.revision)
        return written
      }
      case "Delete":
        return yield* store.Delete(call)
      case "CompareAndSwap":
        return yield* Effect.tap(store.CompareAndSwap(call), this.#reached(swapped))
      case "Transact":
        return yield* Effect.tap(store.Transact(call), ({ succeeded }) => this.#reached(succeeded ? held : notHeld))
      case "Revoke":
        this.#revoked.add(call.lease)
        return yield* store.Revoke(call)
      case "Grant":
      case "KeepAlive": {
        const { lease } = call._tag === "Grant" ? yield* store.Grant(call) : yield* store.KeepAlive(call)
        this.#leases.set(lease, sentMs + trustedShare * this.#shape.leaseMs)
        return null
      }
    }
  })

  #reached(situation: typeof situations[number]): Effect.Effect<void> {
    return Effect.sync(() => this.#stage.situations.reached(situation))
  }

  #drawOfKeys(dice: Dice): Call {
    const { keys, procedures } = this.#shape
    const [_tag, key] = [dice.oneOf(...procedures), dice.oneOf(...keys)]
    const put = (key: string) => this.#put(key, this.#drawLease(dice))
    const some = () => dice.shuffled(keys).slice(0, dice.below(4))
    const writes = () => some().map((key): Store.Write => dice.isDrawn(2 / 3) ? put(key) : { _tag: "Delete", key })
    const expected = (key: string) =>
      dice.oneOf<Store.Expectation>(
        { exists: dice.isDrawn(1 / 2) },
        { value: dice.oneOf("", this.#values.get(key)) ?? "" },
        { modRevision: dice.oneOf(0, this.#revisions.get(key)) ?? 0 },
      )
    switch (_tag) {
      case "read":
        return this.drawRead(dice)
      case "Put":
        return put(key)
      case "Delete":
        return { _tag, key }
      case "CompareAndSwap":
        return { expected: expected(key), ...put(key), _tag }
      case "Transact":
        return { _tag, conditions: some().map((key) => ({ key, ...expected(key) })), then: writes(), else: writes() }
    }
  }

  #drawLease(dice: Dice): string | undefined {
    return dice.oneOf(undefined, ...[...this.#leases.keys()].slice(-2))
  }

  #put(key: string, lease?: string): Store.Put & { readonly _tag: "Put" } {
    const value = `v${this.#count++}`.padEnd(this.#shape.padding)
    this.#values.set(key, value)
    return { _tag: "Put", key, value, lease }
  }
}

/** The clients of one day or run. */
export const clientsOf = (shape: KeyValueShape, stage: Stage): Contenders<Entries, Call, Read, Store.Change> =>
  new Contenders(modelOf(shape.prefix ?? ""), new KeyValueDriver(shape, stage), shape, stage)

/** The key-value store as a subject. `bug` can plant a bug. */
export const keyValue = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject => {
  const of = (shape: KeyValueShape) =>
    ofService(KeyValue, { ...bug, situations, workload: (stage) => clientsOf(shape, stage) })
  return withSmallDays(of(steadyShape("")), drawShaped(drawShape, of), drawDayOfRows("call", bug))
}
