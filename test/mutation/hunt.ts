/** Simulates days with a mutant turned on, until one of them fails. */
import { join } from "node:path"
import process from "node:process"
import { Console, Effect, Schema } from "effect"
import * as Process from "../../src/internal/process/Process.ts"
import type { Copy } from "./copy.ts"
import type { Mutant } from "./instrument.ts"
import { Journal } from "./Journal.ts"
import { Answer, type Day, type Task } from "./messages.ts"
import { hungCode } from "./probe.ts"

/** What came of a mutant. It is `unreached` if it changes no value on any day. */
export const Outcome = Schema.Struct({
  fate: Schema.Literals(["found", "hung", "crashed", "survived", "unreached"]),
  /** How many days were simulated. */
  days: Schema.Int,
  detail: Schema.String,
  cpuMs: Schema.Int,
})
export type Outcome = typeof Outcome.Type

/** A day, and how it goes without a mutant. */
export interface Original extends Answer {
  readonly day: Day
}

/** The limits of a day with a mutant. It hangs if it takes many times the work of the original day, or this long. */
const [maxHeapMb, maxTime] = [2048, "10 minutes"] as const
const maxCallsFor = ({ calls }: Original): number => 20 * calls + 5_000_000

/** Starts a worker when it is first asked for a day. It ends with the scope. */
const worker = Effect.fnUntraced(function* ({ directory }: Copy, mutant?: Mutant) {
  const flags = ["-A", "--node-modules-dir=manual", `--v8-flags=--max-old-space-size=${maxHeapMb}`]
  const started = yield* Effect.cached(Process.start({
    command: process.execPath,
    args: ["run", ...flags, "--config", join(directory, "deno.json"), join(directory, "test/mutation/worker.ts")],
    env: { SYNOD_MUTANT: String(mutant?.id ?? -1) },
  }))
  return {
    live: (task: Task) => Effect.flatMap(started, ({ hear, say }) => Effect.andThen(say(task), hear(Answer))),
    hasHung: Effect.flatMap(started, ({ ended }) => ended).pipe(
      Effect.map((code) => code === hungCode),
      Effect.catch(() => Effect.succeed(false)),
    ),
  }
})

const format = ({ seed, subject }: Day): string => `--protocol ${subject} --seed ${seed}`

/** Simulates these days without a mutant. Leaves out those that fail even so, and names them. */
export const originalsOf = Effect.fnUntraced(function* (copy: Copy, days: ReadonlyArray<Day>) {
  const journal = new Journal(join(copy.directory, "days.jsonl"), Answer)
  const { live } = yield* worker(copy)
  const originals: Array<Original> = []
  for (const day of days) {
    const answer = yield* journal.remember(format(day), live(day))
    if (answer.violation === null) originals.push({ ...answer, day })
    else yield* Console.error(`simulate ${format(day)} fails without a mutant, and is left out: ${answer.violation}`)
  }
  return originals
}, Effect.scoped)

/**
 * Simulates at most `maxDays` of the days on which the mutant changes a value. Days are deterministic, so it would pass
 * all others.
 */
export const hunt = Effect.fnUntraced(
  function* (copy: Copy, mutant: Mutant, originals: ReadonlyArray<Original>, maxDays: number) {
    const changed = originals.filter(({ changing }) => changing.includes(mutant.id)).slice(0, maxDays)
    const { hasHung, live } = yield* worker(copy, mutant)
    let [days, cpuMs] = [0, 0]
    const outcome = (fate: Outcome["fate"], detail = ""): Outcome => ({ fate, days, detail, cpuMs })
    for (const original of changed) {
      const day = format(original.day)
      days++
      const lived = yield* Effect.result(
        Effect.timeout(live({ ...original.day, maxCalls: maxCallsFor(original) }), maxTime),
      )
      if (lived._tag === "Failure") {
        const isHung = lived.failure._tag === "TimeoutError" || (yield* hasHung)
        return isHung
          ? outcome("hung", day)
          : outcome("crashed", `${day}: ${lived.failure.message.split("\n").slice(1, 4).join(" ")}`)
      }
      cpuMs += lived.success.cpuMs
      if (lived.success.violation !== null) return outcome("found", `${day}: ${lived.success.violation}`)
    }
    return outcome(changed.length === 0 ? "unreached" : "survived")
  },
  Effect.scoped,
)
