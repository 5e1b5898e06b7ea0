/**
 * The rounds of a comparison, as a section of a report.
 *
 * @module
 */
import { Array as Arr } from "effect"
import { counted } from "../../src/internal/counted.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { type Better, compare, verdictOf } from "./ratio.ts"
import { type Figures, manyClients } from "./round.ts"
import type { Sides } from "./Sides.ts"

interface Row<F> {
  readonly name: string
  readonly better: Better
  readonly of: (figures: F) => number
}

/** The figures of one kind of round, and the notes on how they were taken. */
export interface Subject<F> {
  readonly rows: ReadonlyArray<Row<F>>
  readonly notes: ReadonlyArray<string>
}

const rows: ReadonlyArray<Row<Figures>> = [
  { name: "puts per second, 1 client", better: "higher", of: ({ alone }) => alone.putsPerSecond },
  { name: `puts per second, ${manyClients} clients`, better: "higher", of: ({ busy }) => busy.putsPerSecond },
  { name: "CPU per put, 1 client (µs)", better: "lower", of: ({ alone }) => alone.cpuMicros },
  { name: `CPU per put, ${manyClients} clients (µs)`, better: "lower", of: ({ busy }) => busy.cpuMicros },
  { name: "memory, idle (MiB)", better: "lower", of: ({ idleMiB }) => idleMiB },
  { name: "memory, under load (MiB)", better: "lower", of: ({ busy }) => busy.memoryMiB },
  { name: "start of a node (ms)", better: "lower", of: ({ serveMs }) => serveMs },
  { name: "`synod kv get` (ms)", better: "lower", of: ({ getMs }) => getMs },
  { name: `puts per second, ${manyClients} clients, cold`, better: "higher", of: ({ cold }) => cold.putsPerSecond },
  {
    name: `a follower's CPU per put, ${manyClients} clients (µs)`,
    better: "lower",
    of: ({ busy }) => busy.followerMicros,
  },
]

/** The puts, the memory and the start of `synod` itself. */
export const ofPuts: Subject<Figures> = {
  rows,
  notes: [
    "Each side runs its own `synod serve`, `synod bench` and `synod kv get`, with the packages of its own lock file. So a " +
    "change to the client, or to the keys that `synod bench` writes, shows too.",
    "CPU is the processor time of all three nodes. Memory is their mean resident set, before the first load and at the " +
    `end of the load of ${manyClients} clients; a faster side has stored more puts by then. A node has started once it ` +
    "answers `/health`.",
  ],
}

/** A row per figure, with the ratio of the tree to the commit of this hash. */
export const sectionOf = <F>(hash: string, { notes, rows }: Subject<F>, rounds: ReadonlyArray<Sides<F>>): Section => {
  const compared = rows.map(({ better, name, of }) => ({
    name,
    better,
    figures: rounds.map(({ commit, tree }) => ({ tree: of(tree), commit: of(commit) })),
  }))
  return {
    title: `The working tree divided by ${hash}`,
    measured: `Geometric means of ${counted(rounds.length, "round")}. In each round, both sides start new nodes, and ` +
      'take turns at each figure. The ratio lies between "from" and "to" with 99 % confidence. The tree counts as ' +
      "better or worse only if that range does not include 1.",
    table: {
      columns: [
        { title: "figure" },
        { title: "better is" },
        { title: "tree", digits: 0 },
        { title: hash, digits: 0 },
        ...["ratio", "from", "to"].map((title) => ({ title, digits: 3 })),
        { title: "the tree is" },
      ],
      rows: compared.map(({ better, figures, name }) => {
        const comparison = compare(figures)
        const { commit, ratio, spread, tree } = comparison
        return [
          name,
          better,
          tree,
          commit,
          ratio,
          spread?.from ?? null,
          spread?.to ?? null,
          verdictOf(comparison, better),
        ]
      }),
    },
    // A plot has too few colours for all figures.
    plots: Arr.chunksOf(compared, 4).map((some) => ({
      kind: "lines",
      title: "The ratio in each round",
      x: { label: "round", scale: "category" },
      y: { label: `tree divided by ${hash}`, scale: "linear" },
      series: some.map(({ figures, name }) => ({
        name,
        points: figures.map(({ commit, tree }, round) => ({ x: round + 1, y: tree / commit })),
      })),
    })),
    notes: [
      ...notes,
      rounds.length === 1
        ? "A single round cannot show the noise. A full run on a quiet machine has several."
        : "With equal sides, about one run in fifteen still has a row that is better or worse. Repeat a run that surprises you.",
    ],
  }
}
