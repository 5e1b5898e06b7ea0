/**
 * Effect's stores on Synod, on Redis and on PostgreSQL.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { start } from "../../src/internal/Process.ts"
import { median, type Section } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { versionOf } from "../harness/versionOf.ts"
import { type Backend, Figures, Operation, type Order } from "../stores/orders.ts"
import { startPostgres, startRedis, startSynod } from "../stores/servers.ts"

const loads = [1, 16, 256]

/** Three nodes and a client take several seconds to compile their code on two cores. */
const efforts = {
  full: { warmUpMs: 4000, durationMs: 700, rounds: 3 },
  quick: { warmUpMs: 700, durationMs: 100, rounds: 1 },
} as const satisfies Record<Effort, unknown>

const callerOf = (backend: Backend, url: string) =>
  start({ command: Deno.execPath(), args: ["run", "--quiet", "-A", "bench/stores/callerMain.ts", backend, url] })

const run = Effect.gen(function* () {
  const { durationMs, rounds, warmUpMs } = efforts[yield* Effort]
  const systems = {
    "Synod": yield* callerOf("synod", yield* startSynod),
    "Redis": yield* callerOf("redis", yield* startRedis()),
    "Redis, synced": yield* callerOf("redis", yield* startRedis("--appendonly", "yes", "--appendfsync", "always")),
    "PostgreSQL": yield* callerOf("postgres", yield* startPostgres()),
  }
  const [redis, postgres] = [yield* versionOf("redis-server", "--version"), yield* versionOf("pg_config", "--version")]
  const inTurn = (order: Order) =>
    Effect.forEach(Object.values(systems), ({ hear, say }) => Effect.andThen(say(order), hear(Schema.NullOr(Figures))))
  const measured: Array<Order & { readonly all: ReadonlyArray<ReadonlyArray<Figures | null>> }> = []
  for (const operation of Operation.literals) {
    yield* progress(operation)
    yield* inTurn({ operation, callers: 16, durationMs: warmUpMs })
    for (const callers of loads) {
      const order = { operation, callers, durationMs }
      measured.push({ ...order, all: yield* Effect.replicateEffect(inTurn(order), rounds) })
    }
  }
  const section = (title: string, figure: keyof Figures, digits: number): Section => ({
    title,
    measured:
      `Synod has three nodes. Redis ${redis} and PostgreSQL ${postgres} have one server each, and "synced" means ` +
      `\`appendfsync always\`. They take turns under load. Each caller makes one operation at a time, for ${durationMs} ms ` +
      `in each round. A figure is the median of ${rounds} rounds after a warm-up. ` +
      "A dash means that Effect has no such store.",
    table: {
      columns: [
        { title: "operation" },
        { title: "callers" },
        ...Object.keys(systems).map((title) => ({ title, digits })),
      ],
      rows: measured.map(({ all, callers, operation }) => [
        operation,
        callers,
        ...Object.keys(systems).map((_, system) => {
          const figures = all.flatMap((round) => round[system]?.[figure] ?? [])
          return figures.length === 0 ? null : median(figures)
        }),
      ]),
    },
  })
  return {
    sections: [section("Operations per second", "perSecond", 0), section("p99 in milliseconds", "p99Ms", 1)],
    notes: [
      "The two Redis servers do the same for a get, so their difference there shows the noise.",
      "Synod's three nodes apply and sync each write on the cores and the disk that a single server has to itself.",
    ],
  }
})

/** Puts the same load on all backends in one run. */
export const stores: Suite = {
  name: "stores",
  title: "Effect's stores",
  description: "Effect's stores on Synod, beside Redis and PostgreSQL. Needs both",
  run: run.pipe(Effect.scoped, Effect.provide(platform)),
}
