/**
 * How many commands per second replicated logs commit.
 *
 * @module
 */
import { Effect } from "effect"
import type { Plot, Section } from "../../src/testing/compare/report/Report.ts"
import type { Suite } from "../harness/Suite.ts"
import { ChosenLogs } from "../protocols.ts"
import { concurrencies, type Group, measureGroups, type Throughput } from "../throughput/measureGroups.ts"

const nameOf = ({ edge, log, nodes }: Group): string =>
  `${log.name}, ${nodes} nodes${edge === "checked" ? "" : ", messages unchecked"}`

const groupsOf = (measured: ReadonlyArray<Throughput>) => [...new Set(measured.map(({ group }) => group))]

const medianOf = ({ rates }: Throughput): number => rates[rates.length >> 1] ?? Number.NaN

const clientsOf = (clients: number): string => clients === 1 ? "1 client" : `${clients} clients`

const setting =
  "Three nodes in one process, with network and disks in memory. Clients propose at the leader, each with one command at a time. "

const ratesSection = (compared: ReadonlyArray<Group>, measured: ReadonlyArray<Throughput>): Section => {
  const ratesOf = (group: Group) => measured.filter((one) => one.group === group).map(medianOf)
  const best = concurrencies.map((clients) =>
    Math.max(...measured.filter((one) => one.clients === clients && compared.includes(one.group)).map(medianOf))
  )
  return {
    title: "Commands per second",
    measured: `${setting}The table shows medians over the rounds, and their ratios to the fastest protocol.`,
    table: {
      columns: [
        { title: "protocol" },
        ...concurrencies.map((clients) => ({ title: clientsOf(clients), digits: 0 })),
        ...concurrencies.map((clients) => ({ title: `ratio, ${clients}`, digits: 2 })),
      ],
      rows: compared.map((group) => {
        const rates = ratesOf(group)
        return [group.log.name, ...rates, ...rates.map((rate, index) => rate / (best[index] ?? Number.NaN))]
      }),
    },
    notes: [
      "The leader puts all commands that wait in its mailbox into one slot. So many clients cost little more than one.",
    ],
  }
}

const plotOf = (title: string, y: Plot["y"], measured: ReadonlyArray<Throughput>, of: (one: Throughput) => number) => ({
  kind: "lines" as const,
  title,
  x: { label: "clients", scale: "log2" as const },
  y,
  series: groupsOf(measured).map((group) => ({
    name: nameOf(group),
    points: measured.filter((one) => one.group === group).map((one) => ({ x: one.clients, y: of(one) })),
  })),
})

const detailsSection = (measured: ReadonlyArray<Throughput>): Section => ({
  title: "Spread and latency",
  measured:
    "The same rounds in detail, with two more groups: one of five nodes, and one whose messages are passed by reference " +
    "instead of through their Schema. Latencies run from the proposal until the proposer knows that the command is chosen. CPU is the processor time of " +
    "all nodes and clients.",
  table: {
    columns: [
      { title: "group" },
      { title: "clients" },
      { title: "commands per second", digits: 0 },
      { title: "lowest", digits: 0 },
      { title: "highest", digits: 0 },
      { title: "CPU per command", unit: "µs", digits: 1 },
      { title: "p50", unit: "µs", digits: 0 },
      { title: "p99", unit: "µs", digits: 0 },
    ],
    rows: groupsOf(measured).flatMap((group) =>
      measured.filter((one) => one.group === group).map((one) => [
        nameOf(group),
        one.clients,
        medianOf(one),
        one.rates.at(0) ?? null,
        one.rates.at(-1) ?? null,
        one.cpuMicros,
        one.latency.p50Micros,
        one.latency.p99Micros,
      ])
    ),
  },
  plots: [
    plotOf("Commands per second", { label: "commands per second", scale: "linear" }, measured, medianOf),
    plotOf("Median latency under load", { label: "µs", scale: "log10" }, measured, ({ latency }) => latency.p50Micros),
  ],
})

/** Replicated logs in memory. */
export const throughput: Suite = {
  name: "throughput",
  title: "Throughput",
  description: "Commands per second in memory, by protocol",
  run: Effect.gen(function* () {
    const logs = yield* ChosenLogs
    const compared = logs.map((log): Group => ({ log, nodes: 3, edge: "checked" }))
    const [log] = logs
    const variants: ReadonlyArray<Group> = [{ log, nodes: 5, edge: "checked" }, { log, nodes: 3, edge: "unchecked" }]
    const measured = yield* measureGroups([...compared, ...variants])
    return { sections: [ratesSection(compared, measured), detailsSection(measured)] }
  }),
}
