/**
 * The two experiments under load: a steady rate, and a crash.
 *
 * @module
 */
import { Array, Effect } from "effect"
import { Recorder } from "../../../model/Trace.ts"
import { at } from "../at.ts"
import { start, type Timing } from "../cluster.ts"
import { longestRoundTripMs, type Topology } from "../Topology.ts"
import { type Deployment, inVirtualTime } from "../virtual.ts"
import { arrivals, type Command, executedAtMs, isIn, percentile, send, type Span, throughputIn } from "./clients.ts"
import { machinesOf, type Usage } from "./Processor.ts"
import type { Settings } from "./settings.ts"

/** The lengths of time in both experiments. */
export interface Times {
  /** The longest round trip, or more if heartbeats at that pace would burden a node. All others are multiples of it. */
  readonly unitMs: number
  readonly warmUpMs: number
  /** At a steady rate, a command that takes longer than this counts as unanswered. */
  readonly deadlineMs: number
  /** The shortest timeout in the run with a crash. */
  readonly suspectMs: number
  readonly crashMs: number
  /** The end of the run with a crash. */
  readonly endMs: number
}

/** The times that suit a topology and the speed of its nodes. */
export const timesOf = (topology: Topology, { byteNanos, messageMicros }: Settings): Times => {
  const heartbeatWorkMs = 2 * topology.regions.length * (messageMicros / 1e3 + 100 * byteNanos / 1e6)
  const unitMs = 10 * Math.ceil(Math.max(longestRoundTripMs(topology), 50 * heartbeatWorkMs) / 10)
  return {
    unitMs,
    warmUpMs: 3 * unitMs,
    deadlineMs: 8 * unitMs,
    suspectMs: 4 * unitMs,
    crashMs: 8 * unitMs,
    endMs: 36 * unitMs,
  }
}

/** A log batches once its window is full. This one is so wide that the nodes are saturated first. */
const window = 4096

/** Nobody is suspected, however long the queues are. */
const patient = ({ unitMs }: Times): Timing => ({
  heartbeatMs: unitMs,
  pace: () => ({ window }),
  patience: { timeout: 30 * unitMs, backoff: unitMs / 2, poll: 4 * unitMs },
  limitMs: 100 * unitMs,
})

/** Every protocol gets the same timeout. Only the first leader has a shorter one, to win its election. */
const watchful = (times: Times): Timing => {
  const [timing, { suspectMs, unitMs }] = [patient(times), times]
  return {
    ...timing,
    heartbeatMs: unitMs / 2,
    pace: (standsFirst) => ({
      window,
      electionTimeout: standsFirst ? [suspectMs / 2, suspectMs / 2] : [suspectMs, 1.5 * suspectMs],
    }),
    patience: { ...timing.patience, timeout: suspectMs },
  }
}

/** Starts a group, lets it settle, and starts its clients. */
const startLoad = Effect.fnUntraced(
  function* (
    { leader, protocol, topology }: Deployment,
    settings: Settings,
    timing: Timing,
    commands: ReadonlyArray<Command>,
  ) {
    const { hosts, processors } = yield* machinesOf(topology, settings)
    const commits = yield* start(protocol, hosts, { leader, timing })
    yield* Effect.sleep(4 * timing.heartbeatMs)
    yield* Effect.forkScoped(send(commands, commits, settings))
    return processors
  },
  // Nobody reads the trace.
  Effect.provideService(Recorder, undefined),
)

/** The outcome of a steady rate. */
export interface Steady {
  readonly rate: number
  /** Every command that was sent while the run was measured. */
  readonly commands: ReadonlyArray<Command>
  /** The commands per second that were executed meanwhile. */
  readonly throughput: number
  /** By place: the share of that time in which the node worked, and the messages and bytes that it sent and received per second. */
  readonly nodes: ReadonlyArray<{ readonly busy: number; readonly messageRate: number; readonly byteRate: number }>
}

/** How long a rate is measured. */
export const measuredMs = ({ unitMs }: Times, { durationMs, quick }: Settings, rate: number): number =>
  durationMs ?? Math.max(8 * unitMs, Math.floor(500e3 / rate)) / (quick ? 2 : 1)

/** The outcome that a client sees if it waits for this long. */
const seenWithin = (waitMs: number, command: Command): Command => ({
  ...command,
  commitMs: command.commitMs <= waitMs ? command.commitMs : Infinity,
  executionMs: command.executionMs <= waitMs ? command.executionMs : Infinity,
})

/** Whether a command has neither failed nor been executed. */
export const isUnanswered = ({ executionMs, hasFailed }: Command): boolean => executionMs === Infinity && !hasFailed

/** Measures one rate. The load begins before that, and lasts until each measured command has ended or is overdue. */
export const steady: (deployment: Deployment, settings: Settings, rate: number) => Effect.Effect<Steady, unknown> =
  Effect.fnUntraced(
    function* (deployment: Deployment, settings: Settings, rate: number) {
      const times = timesOf(deployment.topology, settings)
      const { deadlineMs, unitMs, warmUpMs } = times
      const ms = measuredMs(times, settings, rate)
      const span: Span = { fromMs: warmUpMs, toMs: warmUpMs + ms }
      const spans = [{ fromMs: 0, toMs: warmUpMs }, span, { fromMs: span.toMs, toMs: span.toMs + deadlineMs }]
      const places = deployment.topology.regions.length
      const all = (yield* Effect.forEach(spans, (one) => arrivals(one, rate, places, settings))).flat()
      const measured = all.filter(({ sentMs }) => isIn(span, sentMs))

      const processors = yield* startLoad(deployment, settings, patient(times), all)
      const usage = Effect.sync((): ReadonlyArray<Usage> => processors.map(({ usage }) => usage))
      const [before, after] = [yield* Effect.delay(usage, warmUpMs), yield* Effect.delay(usage, ms)]
      for (let waitedMs = 0; waitedMs < deadlineMs && measured.some(isUnanswered); waitedMs += unitMs / 2) {
        yield* Effect.sleep(unitMs / 2)
      }
      return {
        rate,
        commands: measured.map((command) => seenWithin(deadlineMs, command)),
        throughput: throughputIn(span, all),
        nodes: Array.zipWith(before, after, (first, last) => ({
          busy: (last.busyMs - first.busyMs) / ms,
          messageRate: 1e3 * (last.frames - first.frames) / ms,
          byteRate: 1e3 * (last.bytes - first.bytes) / ms,
        })),
      }
    },
    (measure, _, { seed }) => inVirtualTime(measure, seed),
  )

/** The share of the time in which the busiest node worked. */
export const utilization = ({ nodes }: Steady): number => Math.max(...nodes.map(({ busy }) => busy))

/** Whether the group fell behind its clients. A low throughput alone may be chance, if commands end in bursts. */
export const isSaturated = (run: Steady): boolean =>
  (run.throughput < 0.95 * run.rate && utilization(run) > 0.99) ||
  percentile(run.commands, "executionMs", 50) === Infinity

/**
 * Crashes the node in a place for good, with its clients. Returns the commands of the other places, up to the end of the
 * run. The load lasts a little longer, so that the last of them have their time too.
 */
export const crash: (
  deployment: Deployment,
  settings: Settings,
  rate: number,
  place: number,
) => Effect.Effect<ReadonlyArray<Command>, unknown> = Effect.fnUntraced(
  function* (deployment: Deployment, settings: Settings, rate: number, place: number) {
    const times = timesOf(deployment.topology, settings)
    const { crashMs, deadlineMs, endMs } = times
    const places = deployment.topology.regions.length
    const drawn = yield* arrivals({ fromMs: 0, toMs: endMs + deadlineMs }, rate, places, settings)
    const all = drawn.filter((command) => command.place !== place || command.sentMs < crashMs)
    const processors = yield* startLoad(deployment, settings, watchful(times), all)
    yield* Effect.sleep(crashMs)
    at(processors, place).crash()
    yield* Effect.sleep(endMs + deadlineMs - crashMs)
    return all.filter((command) => command.place !== place && command.sentMs < endMs).map((command) => ({ ...command }))
  },
  (measure, _, { seed }) => inVirtualTime(measure, seed),
)

/** The longest time after the crash without an execution. It is infinite if commands still wait for its end. */
export const longestPauseMs = (commands: ReadonlyArray<Command>, { crashMs, endMs }: Times): number => {
  const ends = commands.map(executedAtMs).filter((ms) => ms > crashMs && ms < Infinity).sort((a, b) => a - b)
  const longestMs = Array.zipWith([crashMs, ...ends], ends, (from, to) => to - from).reduce((a, b) => Math.max(a, b), 0)
  const lastMs = ends.at(-1) ?? crashMs
  return endMs - lastMs > longestMs && commands.some(({ sentMs }) => sentMs > lastMs) ? Infinity : longestMs
}
