/**
 * A comparison of WebSocket implementations at both ends.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import * as Latency from "../../src/testing/compare/report/Latency.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { progress } from "../harness/Progress.ts"
import * as Echo from "./Echo.ts"

const pairs: ReadonlyArray<{ readonly accepting: Echo.Kind; readonly connecting: Echo.Kind }> = [
  { accepting: "deno", connecting: "deno" },
  { accepting: "deno", connecting: "ws" },
  { accepting: "ws", connecting: "deno" },
  { accepting: "ws", connecting: "ws" },
  { accepting: "synod", connecting: "synod" },
]

/** The texts of a round trip. Only the last one is echoed. Deno's end stalls with texts of more than 1,024 bytes, or with two. */
const loads: ReadonlyArray<readonly [what: string, ...texts: ReadonlyArray<string>]> = [
  ...[100, 1_000, 2_000, 20_000].map((size) => [`${size} bytes`, "x".repeat(size)] as const),
  ["two texts of 100 bytes", "-".repeat(100), "x".repeat(100)],
]

const efforts = {
  full: { samples: 2_000, maxMs: 1_000, messages: 20_000 },
  quick: { samples: 200, maxMs: 300, messages: 2_000 },
} as const satisfies Record<Effort, unknown>

const inFlight = 64

/** Measures round trips one after another, each from the first text to the echo. */
const roundTrips = Effect.fnUntraced(function* (echo: Echo.Echo, texts: ReadonlyArray<string>) {
  const { maxMs, samples } = efforts[yield* Effort]
  const { monotonicTimeNanosUnsafe: now } = yield* Clock.Clock
  const latency = Latency.make()
  yield* Effect.callback<void>((resume) => {
    const startedAt = now()
    let done = 0
    let sentAt = startedAt
    const go = () => {
      sentAt = now()
      for (const text of texts) echo.send(text)
    }
    echo.onText = () => {
      const backAt = now()
      latency.record(backAt - sentAt)
      if (++done === samples || backAt - startedAt > BigInt(maxMs) * 1_000_000n) resume(Effect.void)
      else go()
    }
    go()
  })
  return latency.summary()
})

/** Measures the echoes per second, with `inFlight` round trips at any time. */
const throughput = Effect.fnUntraced(function* (echo: Echo.Echo, texts: ReadonlyArray<string>) {
  const { messages } = efforts[yield* Effort]
  const { monotonicTimeNanosUnsafe: now } = yield* Clock.Clock
  const startedAt = now()
  yield* Effect.callback<void>((resume) => {
    let sent = 0
    let back = 0
    const send = () => {
      if (sent++ < messages) { for (const text of texts) echo.send(text) }
    }
    echo.onText = () => {
      if (++back === messages) resume(Effect.void)
      else send()
    }
    for (let n = 0; n < inFlight; n++) send()
  })
  return messages / (Number(now() - startedAt) / 1e9)
})

/** Measures every pair of ends. They take turns, so that a busy machine slows all of them equally. */
export const endsSection: Effect.Effect<Section> = Effect.gen(function* () {
  const all = yield* Effect.forEach(
    pairs,
    ({ accepting, connecting }) =>
      Effect.map(Echo.make(accepting, connecting), (echo) => ({ accepting, connecting, echo })),
  )
  for (const { echo } of all) yield* roundTrips(echo, ["x".repeat(100)])
  const rows: Array<ReadonlyArray<string | number>> = []
  for (const [what, ...texts] of loads) {
    yield* progress(`WebSockets: ${what}`)
    for (const { accepting, connecting, echo } of all) {
      const { p50Micros, p99Micros } = yield* roundTrips(echo, texts)
      rows.push([what, accepting, connecting, p50Micros, p99Micros, yield* throughput(echo, texts)])
    }
  }
  return {
    title: "WebSocket implementations",
    measured:
      "Real time on loopback. The accepting end runs in its own thread, and echoes the last text. Latencies are those of " +
      `one round trip after another, and the rate is measured with ${inFlight} round trips at any time. "deno" is ` +
      'Deno.upgradeWebSocket and Deno\'s WebSocket. "ws" is node:http with the package ws, which connects without a mask. ' +
      '"synod" is the same, but writes its frames directly to the socket.',
    table: {
      columns: [
        { title: "texts" },
        { title: "accepting end" },
        { title: "connecting end" },
        { title: "p50", unit: "µs", digits: 0 },
        { title: "p99", unit: "µs", digits: 0 },
        { title: "echoes per second", digits: 0 },
      ],
      rows,
    },
    notes: [
      "Deno's connecting end sends the rest of a text of more than 1,024 bytes, or a second text, only after an " +
      "acknowledgement. The other side delays that by 40 ms. Round trips of about 44 ms show this stall.",
    ],
  }
}).pipe(Effect.scoped)
