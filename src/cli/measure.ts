import { Array as Arr, Clock, Effect } from "effect"
import { build } from "hdr-histogram-js"
import { monotonicMs } from "../internal/time/monotonicMs.ts"
import { KeyValue } from "../services/keyvalue/mod.ts"
import { removeKeys } from "./kv.ts"
import { print, printError } from "./output.ts"

/** What to send, and for how long. */
export interface Options {
  /** How many callers, each with one put at a time. */
  readonly clients: number
  readonly seconds: number
  readonly valueBytes: number
}

/** The number of keys, which are written in turn. */
const maxKeys = 10_000

/** Deletes the keys. If that fails, prints the command that does it later. */
const cleanUp = (prefix: string, keys: number) =>
  Effect.catch(
    removeKeys(Array.from({ length: keys }, (_, key) => `${prefix}${key}`)),
    ({ message }) => printError(`${message}; some keys are left, so run: synod kv delete --prefix ${prefix}`),
  )

/**
 * Writes values from many callers at once, and prints how many writes were done per second and how long they took.
 * Deletes the keys at the end, even if it is interrupted.
 */
export const measure = Effect.fnUntraced(function* ({ clients, seconds, valueBytes }: Options) {
  const store = yield* KeyValue.client
  // Each run has its own keys, so that it does not delete those of another.
  const prefix = `bench/${crypto.randomUUID()}/`
  const clock = yield* Clock.Clock
  // A write set holds equal values only once, which would flatter the cluster. It has at most 256 calls.
  const values = Array.from({ length: 256 }, (_, at) => `${at}`.padEnd(valueBytes, "x").slice(0, valueBytes))
  const microseconds = build({ numberOfSignificantValueDigits: 3 })
  const nowMs = () => monotonicMs(clock)
  const beganMs = nowMs()
  const endMs = beganMs + seconds * 1000
  let count = 0
  const caller = Effect.gen(function* () {
    for (let sentMs = nowMs(); sentMs < endMs; sentMs = nowMs()) {
      yield* store.Put({ key: `${prefix}${count++ % maxKeys}`, value: Arr.getUnsafe(values, count % values.length) })
      microseconds.recordValue(Math.round((nowMs() - sentMs) * 1000))
    }
  })
  yield* Effect.addFinalizer(() => cleanUp(prefix, Math.min(count, maxKeys)))
  yield* Effect.all(Array.from({ length: clients }, () => caller), { concurrency: "unbounded", discard: true })
  const ms = (percentile: number) => microseconds.getValueAtPercentile(percentile) / 1000
  const data = {
    clients,
    valueBytes,
    putsPerSecond: Math.round(microseconds.totalCount / ((nowMs() - beganMs) / 1000)),
    p50Ms: ms(50),
    p99Ms: ms(99),
    worstMs: microseconds.maxValue / 1000,
  }
  yield* print(
    data,
    `${data.putsPerSecond} puts per second by ${clients} callers; p50 ${data.p50Ms} ms, p99 ${data.p99Ms} ms, worst ${data.worstMs} ms`,
  )
}, Effect.scoped)
