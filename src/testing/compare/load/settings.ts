/**
 * The options of a comparison under load, with their defaults and ranges.
 *
 * @module
 */
import { Duration } from "effect"
import type { Forms } from "../../../internal/options.ts"
import { maxDurationMs } from "../limits.ts"

/**
 * The clients, and the speed of the nodes. They set up this model:
 *
 * - **Clients never wait.** Commands arrive at random times, the same for every protocol. The load begins three round trips
 *   before the measurement, and goes on after it. Here, a round trip is the longest of the network, or more where heartbeats
 *   would burden the nodes.
 * - **No command is dropped from the figures.** One that is not executed within eight round trips is unanswered. Failed and
 *   unanswered commands have their own columns, and rank last. A percentile that falls on one is `"∞"`, also in the JSON,
 *   and has no point in the plot.
 * - **Execution** ends when the client's node has all commands that precede this one. For consensus and registers it equals
 *   the commit. So it does for Mencius, which answers in the order of the log.
 * - **A node has one queue** for sending and receiving. A broadcast costs one message per peer. Disks, computing, signatures
 *   and the talk with clients are free. Nothing turns commands away, so throughput can fall beyond saturation.
 * - **Batching is the same for all.** With `batch`, messages that wait for the same peer pay the cost of one message, and of
 *   all their bytes. None waits for a batch to fill. Logs get a `window` of 4,096 slots, so they do not batch commands as a
 *   deployed node does. PBFT still does, because it allows only eight slots in flight. The column "messages per command"
 *   shows it.
 * - **The crash** is for good, at the lowest rate, and takes the region's clients with it. The others do not retry. Timeouts
 *   are four round trips, and up to six for elections. At steady rates they are too long to matter.
 */
export interface LoadOptions {
  /** Commands per second, of all regions together. Each gets a run. Default: rising until the protocol is saturated. */
  readonly rates?: ReadonlyArray<number> | undefined
  /** The percentage of commands that write one shared key. Each other command has its own key. Default: 2. */
  readonly conflictPercent?: number | undefined
  /** The microseconds that a node takes to send a message, and to receive one. Default: 500. */
  readonly messageMicros?: number | undefined
  /** The nanoseconds that each byte adds to that. Default: 100. */
  readonly byteNanos?: number | undefined
  /** The size of a command. Default: 16. */
  readonly commandBytes?: number | undefined
  /** How many messages that wait for the same peer may travel as one. Default: 1. */
  readonly batch?: number | undefined
  /** How long each rate is measured, in virtual time. Default: eight of the longest round trips, and 500 commands. */
  readonly duration?: Duration.Input | undefined
  /** The region whose node crashes. Default: that of the leader. */
  readonly crash?: string | undefined
  /** Decides when commands arrive, and which conflict. Default: 1. */
  readonly seed?: number | undefined
}

export const loadForms: Forms<LoadOptions> = {
  rates: "array",
  conflictPercent: "number",
  messageMicros: "number",
  byteNanos: "number",
  commandBytes: "number",
  batch: "number",
  duration: "duration",
  crash: "string",
  seed: "number",
}

/** What all runs of a comparison share. */
export interface Settings {
  readonly conflictPercent: number
  readonly messageMicros: number
  readonly byteNanos: number
  readonly commandBytes: number
  readonly batch: number
  readonly durationMs: number | undefined
  readonly seed: number
  readonly quick: boolean
}

/** Fills in the defaults. Nodes are slow by default, because few commands then saturate them. */
export const settle = (
  { batch = 1, byteNanos = 100, commandBytes = 16, conflictPercent = 2, duration, messageMicros = 500, seed = 1 }:
    LoadOptions,
  quick = false,
): Settings => {
  const durationMs = duration === undefined ? undefined : Duration.toMillis(duration)
  return { batch, byteNanos, commandBytes, conflictPercent, durationMs, messageMicros, quick, seed }
}

function* outside(
  what: string,
  value: number,
  least: number,
  most: number,
  kind: "number" | "whole number" = "number",
) {
  const isOfKind = kind === "number" ? Number.isFinite(value) : Number.isInteger(value)
  if (!isOfKind || value < least || value > most) yield `${what} is ${value}: give a ${kind} from ${least} to ${most}`
}

/** The figures that are out of range, each with its cure. */
export function* problemsWith(settings: Settings, rates: ReadonlyArray<number>): Generator<string> {
  if (rates.length === 0) yield "there are no rates: give at least one"
  for (const rate of rates) yield* outside("a rate in commands per second", rate, 1, 1e6)
  yield* outside("the percentage of conflicts", settings.conflictPercent, 0, 100)
  yield* outside("the cost of a message in microseconds", settings.messageMicros, 0, 10_000)
  yield* outside("the cost of a byte in nanoseconds", settings.byteNanos, 0, 10_000)
  yield* outside("the size of a command in bytes", settings.commandBytes, 0, 2 ** 20, "whole number")
  yield* outside("the size of a batch", settings.batch, 1, 10_000, "whole number")
  yield* outside("the seed", settings.seed, 0, Number.MAX_SAFE_INTEGER, "whole number")
  if (settings.durationMs !== undefined) {
    yield* outside("the duration in milliseconds", settings.durationMs, 100, maxDurationMs)
  }
}
