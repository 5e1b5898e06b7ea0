/**
 * The bad neighbours of the bench.
 *
 * @module
 */
import type { Burst, Neighbour, Way } from "../../src/testing/builtin/neighbours/Neighbour.ts"
import type { Effort } from "../harness/Effort.ts"

/** A neighbour, and for how long the healthy actor is measured at least. */
export interface Case {
  readonly name: string
  readonly neighbour: Neighbour | undefined
  readonly forMs: number
  /** The rows that it has before anything is measured. */
  readonly rowsAtStart?: number
}

const efforts = {
  // Faulty work is tried again at least once a minute.
  full: { forMs: 20_000, lastingMs: 80_000, burstMs: 15_000, backlogLength: 2 ** 28, rows: 1_000_000 },
  quick: { forMs: 3000, lastingMs: 10_000, burstMs: 2000, backlogLength: 2 ** 22, rows: 10_000 },
} as const satisfies Record<Effort, unknown>

const once = (way: Way): Burst => ({ way, spread: "one actor", count: 1, procedure: "Run" })

/** The cases, in the order of the table. */
export const casesAt = (effort: Effort): ReadonlyArray<Case> => {
  const { backlogLength, burstMs, forMs, lastingMs, rows } = efforts[effort]
  const slow = (way: Way, spread: Burst["spread"], runMs: number): Case => ({
    name: `slow ${way}, ${spread}`,
    neighbour: { kind: "slow", runMs, ...once(way), spread, count: Math.floor(burstMs / runMs) },
    forMs,
  })
  const brief = (name: string, neighbour?: Neighbour): Case => ({ name, neighbour, forMs })
  const lasting = (name: string, neighbour: Neighbour): Case => ({ name, neighbour, forMs: lastingMs })
  return [
    brief("none"),
    slow("calls", "one actor", 300),
    slow("reads", "one actor", 300),
    slow("messages", "one actor", 300),
    slow("messages", "fan-out", 60),
    slow("messages", "fan-in", 60),
    slow("timers", "fan-out", 1000),
    slow("due rows", "one actor", 60),
    brief("costly live query", { kind: "costly live query", runMs: 300, writes: true }),
    brief("flood of messages", { kind: "flooding", runMs: 1, ...once("messages"), spread: "fan-out", count: 4000 }),
    brief("slow jobs", { kind: "many jobs", count: Math.floor(burstMs / 60), sleepMs: 500, runMs: 60 }),
    lasting("dying messages", { kind: "dying", runMs: 0, ...once("messages"), spread: "fan-out", count: 100 }),
    lasting("endless call", { kind: "endless", ...once("calls") }),
    lasting("endless message", { kind: "endless", ...once("messages") }),
    brief("huge result of a job", { kind: "huge result", of: "job", length: 2e6 }),
    brief("huge live answer", { kind: "huge result", of: "live query", length: 2e7 }),
    brief("full backlog", { kind: "full backlog", length: backlogLength, isDueToday: false }),
    brief("huge fill", { kind: "huge deletion", rows }),
    { ...lasting("huge deletion", { kind: "huge deletion", rows: 0 }), rowsAtStart: rows },
    lasting("crashing worker", { kind: "crashing worker" }),
  ]
}
