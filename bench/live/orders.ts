/**
 * Reads orders from standard input, and makes their loads.
 *
 * @module
 */
import { Console, Effect, Schema, Stream } from "effect"
import { load } from "../../src/testing/compare/cluster.ts"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import { Gaps } from "./Gaps.ts"
import { keyBytes, Order, type Outcome, rangeKeys } from "./Load.ts"
import { zipf } from "./zipf.ts"

/** Puts a value at a key, and returns once that is acknowledged. */
export type Put = (key: string, value: string) => Effect.Effect<void, unknown>

/** The calls of a load. A read returns the number of rows that it found. A bare protocol has no reads. */
export interface Store {
  readonly put: Put
  readonly get?: (key: string) => Effect.Effect<number, unknown>
  readonly range?: (prefix: string) => Effect.Effect<number, unknown>
}

/** The part of a key that all keys of its range share. */
export const prefixOf = (key: string): string => key.slice(0, -2)

const below = (end: number): number => Math.floor(Math.random() * end)

const letters = "abcdefghijklmnopqrstuvwxyz"

/** Values are a serial number and a piece of a random text. It is long, so that they do not compress well. */
const textLength = 2 ** 20
const serialLength = 10

const readerOf = (store: Store, kind: Order["read"]) => (key: string): Effect.Effect<void, unknown> => {
  const read = store[kind]
  if (read === undefined) return Effect.die(`this store has no ${kind}`)
  const [argument, expected] = kind === "get" ? [key, 1] : [prefixOf(key), rangeKeys]
  return Effect.flatMap(
    read(argument),
    (found) => found === expected ? Effect.void : Effect.die(`${kind} ${argument} found ${found} of ${expected} rows`),
  )
}

/** Returns a function that makes the load of an order on this store. */
export const loaderOf = (store: Store): (order: Order) => Effect.Effect<Outcome, unknown> => {
  const text = Array.from({ length: textLength }, () => letters[below(letters.length)]).join("")
  let [puts, turns] = [0, 0]
  const nextValue = (length: number): string => {
    const start = below(textLength - length)
    return `${puts++}`.padStart(serialLength, "0") + text.slice(start, start + length - serialLength)
  }
  const drawOf = ({ draw, keys }: Order): (uniform: number) => number =>
    draw === "zipf" ? zipf(keys) : draw === "inTurn" ? () => turns++ % keys : (uniform) => Math.floor(uniform * keys)

  return Effect.fnUntraced(function* (order) {
    const { clients, readShare, until, valueBytes } = order
    const { calls, durationMs } = { calls: Infinity, durationMs: Infinity, ...until }
    const [draw, read, latency, gaps] = [drawOf(order), readerOf(store, order.read), Latency.make(), new Gaps(0)]
    let started = 0
    const rate = yield* load({
      clients: Math.min(clients, calls),
      latency,
      commit: () => {
        started++
        const key = `${draw(Math.random())}`.padStart(keyBytes, "0")
        return Math.random() < readShare ? read(key) : store.put(key, nextValue(valueBytes))
      },
      isOver: (_, elapsedNanos) => {
        const elapsedMs = Number(elapsedNanos) / 1e6
        gaps.note(elapsedMs)
        return started >= calls || elapsedMs >= durationMs
      },
    })
    const summary = latency.summary()
    return { elapsedMs: summary.count / rate * 1e3, longestGapMs: gaps.longestMs, latency: summary }
  })
}

/** Writes a line of JSON to standard output. */
export const say = (line: unknown): Effect.Effect<void> => Console.log(JSON.stringify(line))

/** Reports that it is ready, and makes one load after another until standard input ends. */
export const serveOrders: (store: Store) => Effect.Effect<void, unknown> = Effect.fnUntraced(function* (store) {
  const loader = loaderOf(store)
  yield* say({ isReady: true })
  const lines = Stream.fromReadableStream({ evaluate: () => Deno.stdin.readable, onError: (cause) => cause })
  yield* Stream.runForEach(
    Stream.splitLines(Stream.decodeText(lines)),
    (line) => Schema.decodeEffect(Schema.fromJsonString(Order))(line).pipe(Effect.flatMap(loader), Effect.flatMap(say)),
  )
})
