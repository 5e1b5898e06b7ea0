/**
 * The written parts of the pages of benchmarks.
 *
 * @module
 */
import { formatMachine, type Machine } from "../../src/testing/compare/report/Report.ts"
import { tableText } from "../../src/testing/compare/report/terminal.ts"
import type { Suite } from "../harness/Suite.ts"
import { commandOf } from "./PageRefused.ts"

/** A suite, as the table of suites lists it. */
export type Listed = Pick<Suite, "name" | "description">

const warning = "<!-- Written by `deno task bench page` from bench/recorded and bench/page. Do not edit it here. -->"

/** Everything before the first suite of the manual's page. */
export const headlinesIntroduction = (machine: Machine): string =>
  `${warning}

# Benchmarks

\`deno task bench headlines\` measures everything on this page in one run of about half an hour. [The bench](../bench/README.md) has the other
suites. For your own protocol or your own regions, use [\`synod compare\`](compare.md).

Figures in simulated time are the same on every machine. Unless a suite names another, all others were measured on this one:
${formatMachine(machine)}.
It is noisy, so compare the figures of one suite with each other.`

/** Everything before the first suite of the bench's own page. */
export const introduction = (machine: Machine, suites: ReadonlyArray<Listed>): string =>
  `${warning}

# The bench

The main figures are in [Benchmarks](../docs/benchmarks.md). This page has those that other pages cite.

\`deno task bench\` sets Paxos beside Multi-Paxos. \`deno task bench <suite>\` runs a suite, and \`deno task bench all\` runs every one, which
takes about three hours. \`--quick\` gives noisier figures sooner. \`--protocol raft\` measures throughput, campaigns and clusters of \`synod serve\`
with that protocol only.

${
    tableText({
      columns: [{ title: "suite" }, { title: "measures" }],
      rows: suites.map(({ description, name }) => [`\`${name}\``, description]),
    })
  }

Each suite prints its tables, and writes them to \`bench/results\` as JSON and as an HTML page with plots. This page shows
excerpts of [\`bench/recorded\`](recorded). To renew a suite here, run
\`${commandOf("SUITE")}\` and then \`deno task bench page bench/results/SUITE.json\`.

**Did a change cost speed?** \`deno task bench against <commit>\` runs the working tree and that commit in turns, for up to three minutes. It prints
their ratios for puts, processor time, memory and start-up, and says whether each differs by more than the noise. It needs git and Linux.
With \`--actors\`, it takes eight minutes, and compares messages, timers, and the processor time of a call by HTTP.

**Did it add work?** \`deno task bench work\` counts function calls, allocated bytes and system calls per call. The function calls repeat within 1 %,
even on a busy machine, and [a system test](../CONTRIBUTING.md#the-work-of-a-call) holds them to [their record](work/record.json).

**The machine.** Figures in virtual or simulated time are the same on every machine. Unless a suite names another, all others were measured on this one:
${formatMachine(machine)}.

**Noise.** Compare figures of one run with each other rather than with figures of another run. The rows of one client among the transfers
show the noise, since a lone client has no conflicts.`
