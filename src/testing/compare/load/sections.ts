/**
 * The tables and plots of a comparison under load.
 *
 * @module
 */
import { Array } from "effect"
import type { AnyProtocol } from "../../../protocols/Protocol.ts"
import { at } from "../at.ts"
import { hasLeader } from "../cluster.ts"
import { type Cell, type Column, formatNumber, type Plot, type Section, type Series } from "../report/Report.ts"
import type { Topology } from "../Topology.ts"
import { type Command, executedAtMs, percentile, type Span, throughputIn } from "./clients.ts"
import { isSaturated, isUnanswered, longestPauseMs, type Steady, type Times } from "./experiments.ts"
import type { Settings } from "./settings.ts"

/** The conditions under which all protocols run. */
export interface Setup {
  readonly settings: Settings
  readonly topology: Topology
  readonly times: Times
  /** In rising order. The run with a crash has the first. */
  readonly rates: ReadonlyArray<number>
  /** The places of the leader, and of the node that crashes. */
  readonly leader: number
  readonly crashed: number
}

/** The results of one protocol. */
export interface Loaded {
  readonly protocol: AnyProtocol
  readonly runs: ReadonlyArray<Steady>
  readonly aroundCrash: ReadonlyArray<Command>
}

const statistics = [
  { title: "commit median", stage: "commitMs", percent: 50 },
  { title: "commit p99", stage: "commitMs", percent: 99 },
  { title: "execution median", stage: "executionMs", percent: 50 },
  { title: "execution p99", stage: "executionMs", percent: 99 },
] as const

const outcomeColumns: ReadonlyArray<Column> = [
  ...statistics.map(({ title }) => ({ title, unit: "ms", digits: 1 })),
  { title: "sent" },
  { title: "failed" },
  { title: "unanswered" },
]

const finiteOr = (text: string, figure: number): Cell => figure === Infinity ? text : figure

const outcomeCells = (commands: ReadonlyArray<Command>): ReadonlyArray<Cell> => [
  ...statistics.map(({ percent, stage }) =>
    commands.length === 0 ? null : finiteOr("∞", percentile(commands, stage, percent))
  ),
  commands.length,
  commands.filter(({ hasFailed }) => hasFailed).length,
  commands.filter(isUnanswered).length,
]

/** A line for each protocol, through its finite points. A single line has no legend, so the title names it. */
const linesOf = (
  all: ReadonlyArray<Loaded>,
  { title, x, y }: Pick<Plot, "title" | "x" | "y">,
  pointsOf: (one: Loaded) => Series["points"],
): Plot => ({
  kind: "lines",
  title: all.length === 1 ? `${title}: ${at(all, 0).protocol.name}` : title,
  x,
  y,
  series: all.map((one) => ({ name: one.protocol.name, points: pointsOf(one).filter(({ y }) => y < Infinity) })),
})

const conditionsOf = ({ leader, settings, topology }: Setup): string =>
  `A simulation of ${topology.name} with seed ${settings.seed}; a leader is in ${at(topology.regions, leader)}. ` +
  "Clients beside every node send equally many commands, at random times, and never wait for an answer. A command has " +
  `${
    formatNumber(settings.commandBytes)
  } bytes, and ${settings.conflictPercent}% of them write one shared key. A node ` +
  `has one queue, and takes ${settings.messageMicros} µs plus ${settings.byteNanos} ns per byte to send or receive a ` +
  "message. Disks and computing take no time."

const batchingOf = ({ batch }: Settings): string =>
  (batch === 1
    ? "Messages are not batched."
    : `Under every protocol, up to ${batch} messages that wait for the same peer travel as one.`) +
  " Logs get a window so wide that each command has its own slot. A protocol that batches all the same shows fewer " +
  "messages per command as the rate rises."

const curvesSection = (setup: Setup, all: ReadonlyArray<Loaded>): Section => ({
  title: "Latency against throughput",
  measured: `${conditionsOf(setup)} A commit lasts until the client's node knows that the command is chosen, and an ` +
    "execution until that node also has all commands that precede it.",
  table: {
    columns: [
      { title: "protocol" },
      { title: "offered", unit: "1/s" },
      { title: "executed", unit: "1/s", digits: 0 },
      ...outcomeColumns,
    ],
    rows: all.flatMap(({ protocol, runs }) =>
      runs.map(({ commands, rate, throughput }) => [protocol.name, rate, throughput, ...outcomeCells(commands)])
    ),
  },
  plots: statistics.map(({ percent, stage, title }) =>
    linesOf(
      all,
      {
        title: `Latency against throughput, ${title}`,
        x: { label: "commands executed per second", scale: "linear" },
        y: { label: "ms", scale: "log2" },
      },
      ({ runs }) =>
        runs.map(({ commands, throughput }) => ({ x: throughput, y: percentile(commands, stage, percent) })),
    )
  ),
  notes: [
    `A command is unanswered if it is not executed within ${formatNumber(setup.times.deadlineMs)} ms. Failed and ` +
    "unanswered commands rank last in the percentiles. A percentile that falls on one is ∞, and has no point in its plot.",
    "Once a protocol falls behind, its queues grow for as long as the run lasts, and its line may bend back. One that " +
    "executes in bursts may seem to exceed its rate: measure for longer.",
    batchingOf(setup.settings),
    setup.topology.source,
  ],
})

const saturationOf = ({ protocol: { name }, runs }: Loaded): string => {
  const first = runs.find(isSaturated)
  return first === undefined
    ? `${name} keeps up with every rate: try higher ones.`
    : `${name} falls behind at ${formatNumber(first.rate)} commands per second.`
}

const busiestSection = ({ leader, topology }: Setup, all: ReadonlyArray<Loaded>): Section => ({
  title: "The busiest node",
  measured: "The share of the time in which a node sent or received, in the runs above. Messages are those of the " +
    "busiest node, in both directions and with heartbeats, per executed command. A batch counts as one. The leader's " +
    "messages, and the bytes of their JSON, are counted in the same way.",
  table: {
    columns: [
      { title: "protocol" },
      { title: "offered", unit: "1/s" },
      { title: "busiest node" },
      { title: "busy", unit: "%", digits: 0 },
      { title: "least busy node", unit: "%", digits: 0 },
      { title: "messages per command", digits: 1 },
      { title: "leader's messages", digits: 1 },
      { title: "leader's bytes", digits: 0 },
    ],
    rows: all.flatMap(({ protocol, runs }) =>
      runs.map(({ nodes, rate, throughput }) => {
        const ranked = nodes.toSorted((a, b) => b.busy - a.busy || b.messageRate - a.messageRate)
        const [most, least] = [at(ranked, 0), at(ranked, ranked.length - 1)]
        const place = nodes.indexOf(most)
        const node = at(topology.regions, place) + (hasLeader(protocol) && place === leader ? " (leader)" : "")
        const perCommand = (rate: number): Cell => throughput === 0 ? null : rate / throughput
        const { byteRate, messageRate } = at(nodes, leader)
        const ofLeader = hasLeader(protocol) ? [messageRate, byteRate].map(perCommand) : [null, null]
        return [protocol.name, rate, node, 100 * most.busy, 100 * least.busy, perCommand(most.messageRate), ...ofLeader]
      })
    ),
  },
  notes: all.map(saturationOf),
})

const regionsSection = ({ rates, topology }: Setup, all: ReadonlyArray<Loaded>): Section => ({
  title: "Latency by region",
  measured: `The run above at ${formatNumber(at(rates, 0))} commands per second, by the region of the client.`,
  table: {
    columns: [{ title: "protocol" }, { title: "clients in" }, ...outcomeColumns],
    rows: all.flatMap(({ protocol, runs }) =>
      topology.regions.map((region, place) => [
        protocol.name,
        region,
        ...outcomeCells(at(runs, 0).commands.filter((command) => command.place === place)),
      ])
    ),
  },
})

const backlogAfter = ({ toMs }: Span, commands: ReadonlyArray<Command>): number =>
  commands.filter((command) => command.sentMs < toMs && executedAtMs(command) >= toMs).length

const crashSection = ({ crashed, rates, times, topology }: Setup, all: ReadonlyArray<Loaded>): Section => {
  const { crashMs, endMs, suspectMs, unitMs } = times
  const spans = Array.makeBy(endMs / unitMs, (index): Span => ({ fromMs: index * unitMs, toMs: (index + 1) * unitMs }))
  const overTime = (title: string, y: Plot["y"], figureOf: (span: Span, commands: ReadonlyArray<Command>) => number) =>
    linesOf(
      all,
      { title, x: { label: "seconds since the crash", scale: "linear" }, y },
      ({ aroundCrash }) => spans.map((span) => ({ x: (span.toMs - crashMs) / 1e3, y: figureOf(span, aroundCrash) })),
    )
  return {
    title: "A node crashes",
    measured:
      `One run at ${formatNumber(at(rates, 0))} commands per second. The node in ${at(topology.regions, crashed)} ` +
      "crashes for good, with its clients. The figures are those of the other regions over the whole run. Every protocol " +
      `gets timeouts from ${
        formatNumber(suspectMs)
      } ms. A pause is a time after the crash in which no client's command is executed.`,
    table: {
      columns: [{ title: "protocol" }, { title: "longest pause", unit: "ms", digits: 0 }, ...outcomeColumns],
      rows: all.map(({ aroundCrash, protocol }) => [
        protocol.name,
        finiteOr("to the end", longestPauseMs(aroundCrash, times)),
        ...outcomeCells(aroundCrash),
      ]),
    },
    plots: [
      overTime("Throughput around a crash", { label: "commands executed per second", scale: "linear" }, throughputIn),
      overTime(
        "Commands that are sent and not executed, around a crash",
        { label: "commands", scale: "linear" },
        backlogAfter,
      ),
    ],
    notes: ["Clients do not retry. So a command that was forwarded to the crashed node may stay unanswered for ever."],
  }
}

/** All sections, for at least one protocol. */
export const sectionsOf = (setup: Setup, all: ReadonlyArray<Loaded>): ReadonlyArray<Section> =>
  [curvesSection, busiestSection, regionsSection, crashSection].map((sectionOf) => sectionOf(setup, all))
