/**
 * Transactions over two clusters, beside two PostgreSQL servers with prepared transactions.
 *
 * @module
 */
import { Effect, Record } from "effect"
import { median, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { versionOf } from "../harness/versionOf.ts"
import { accounts } from "../transactions/Banks.ts"
import { connections, type Figures, type Order } from "../transactions/orders.ts"
import { roundTripSection } from "../transactions/roundTripSection.ts"
import { systems } from "../transactions/systems.ts"

const loads = [0, 10, 50].flatMap((conflictPercent) =>
  [1, 16, 64, 256].map((clients) => ({ clients, conflictPercent }))
)

/** Six nodes and a client take many seconds to compile their code on two cores. */
const efforts = {
  full: { warmUpMs: 10_000, durationMs: 700, rounds: 3 },
  quick: { warmUpMs: 1000, durationMs: 100, rounds: 1 },
} as const satisfies Record<Effort, unknown>

const run = Effect.gen(function* () {
  const { durationMs, rounds, warmUpMs } = efforts[yield* Effort]
  const postgres = yield* versionOf("pg_config", "--version")
  const running = yield* Effect.all(Record.map(systems, ({ start }) => start([])))
  const inTurn = (order: Order) => Effect.forEach(Object.values(running), ({ follow }) => follow(order))
  yield* progress("warm-up")
  yield* inTurn({ clients: 64, conflictPercent: 1, durationMs: warmUpMs })
  yield* progress("round trips")
  const roundTrips = yield* Effect.scoped(roundTripSection(running.synod.urls))
  const measured = yield* Effect.forEach(
    loads,
    Effect.fnUntraced(function* (load) {
      yield* progress(`${load.conflictPercent}% conflicts, clients: ${load.clients}`)
      return { ...load, all: yield* Effect.replicateEffect(inTurn({ ...load, durationMs }), rounds) }
    }),
  )
  const titles = Object.values(systems).map(({ title }) => title)
  const section = (title: string, figure: keyof Figures, digits: number, text: string): Section => ({
    title,
    measured: text,
    table: {
      columns: [{ title: "conflicts", unit: "%" }, { title: "clients" }, ...titles.map((title) => ({ title, digits }))],
      rows: measured.map(({ all, clients, conflictPercent }) => [
        conflictPercent,
        clients,
        ...titles.map((_, system) => median(all.flatMap((round) => round[system]?.[figure] ?? []))),
      ]),
    },
  })
  const transfers =
    `A transfer moves money between two banks of ${
      accounts.toLocaleString("en")
    } accounts, in a random direction. Each bank ` +
    `is a cluster of Synod, or one server of PostgreSQL ${postgres}. "10% conflicts" means that one transfer in ten uses the ` +
    "same pair of accounts, and that each of the others has its accounts to itself. The clients share one process. Each makes " +
    `one transfer at a time for ${durationMs} ms, and the time counts until the last has ended. The systems take turns, and ` +
    `a figure is the median of ${rounds} rounds after a warm-up. After every round, the total of each bank is checked against ` +
    "the acknowledged transfers."
  const latency = "The same transfers, with all their attempts and their waits for locks and connections."
  return {
    sections: [
      roundTrips,
      section("Transfers per second", "perSecond", 0, transfers),
      section("p50 in milliseconds", "p50Ms", 1, latency),
      section("p99 in milliseconds", "p99Ms", 1, latency),
      section("Attempts per transfer", "attempts", 2, "The mean over the same transfers."),
    ],
    notes: [
      "Every system syncs before it answers. With three nodes, each bank is replicated and survives the loss of a node, and six " +
      "nodes share this machine's cores and disk. PostgreSQL replicates nothing here, so its like is Synod with one node.",
      "On Synod, a transfer withdraws and then deposits. Opposite transfers can deadlock, and the younger one runs again. On " +
      "PostgreSQL, every transfer locks the same bank first, so none deadlocks or runs again.",
      "On PostgreSQL, the update and `PREPARE TRANSACTION` share a round trip, and the decision is a row on the second server. " +
      "If both prepare, a transfer takes four round trips. If only the first does, the second commits its update with the " +
      `decision, and a transfer takes three. Each server has its default settings, and a pool of ${connections} connections.`,
      "Synod's transactions are strictly serializable, and its clusters finish them if a client dies. With PostgreSQL, a reader " +
      "can see half of a transfer, and a program of yours must finish the prepared transactions of a dead client.",
    ],
  }
})

/** Puts the same load on all systems in one run. `transactions/cellMain.ts` measures and profiles a single cell. */
export const transactions: Suite = {
  name: "transactions",
  title: "Transactions",
  description: "Transfers between two clusters, beside PostgreSQL. Needs it",
  run: run.pipe(Effect.scoped, Effect.provide(platform)),
}
