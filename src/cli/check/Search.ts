/**
 * The searches of `check`, and how they share the cores.
 *
 * @module
 */
import { Clock, Data, Effect, type FileSystem, type Stdio } from "effect"
import type { Spawner } from "../../internal/Process.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Shares } from "../../testing/search/Shares.ts"

export type Work<A> = Effect.Effect<A, Error, FileSystem.FileSystem | Spawner | Stdio.Stdio>

/** A violation, which ends all searches. */
export class Found extends Data.TaggedError("Found")<{
  /** Shrinks it for about so long, and writes its trace. */
  readonly report: (withinMs: number) => Work<{ readonly words: string; readonly data: object }>
  /** Whether `--states` would add to the report. Default: true. */
  readonly hasStates?: boolean
}> {}

/** A line of the verdict. */
export type Line = readonly [section: "proven" | "searched" | "unfinished" | "notJudged", text: string]

export interface Search {
  /** Takes about a second of work, if there is any. It returns the abstract states so far, or fails with `Found`. */
  next(): Work<number> | undefined
  /** How far it has come, in a few words. */
  progress(): string
  verdict(): Iterable<Line>
  /** How many turns it takes before the other searches begin. Default: 0. */
  readonly turnsAlone?: number
  /** A finding that is reported only if nothing worse turns up. */
  minor?: Found
}

/** Work that has taken this long when the time is over may never end. */
const stuckMs = 30_000

/**
 * Keeps the cores busy until the time or the work is over, and reports work that seems stuck. The searches that have an
 * end go first. After their head start they get half of the time, in reverse order, so that a large one holds up nobody.
 * Before all that, a search may have some turns alone.
 */
export const share = Effect.fnUntraced(function* (
  finite: ReadonlyArray<Search>,
  endless: ReadonlyArray<Search>,
  { cores, headStartMs, withinMs }: Readonly<Record<"cores" | "headStartMs" | "withinMs", number>>,
) {
  const [clock, shares, running] = [yield* Clock.Clock, new Shares<Search>(), new Set<{ readonly sinceMs: number }>()]
  const reached = new Map<Search, number>()
  const lateMs = monotonicMs(clock) + headStartMs
  let creditMs = cores * headStartMs
  const inOrder = () => {
    const byPass = endless.toSorted((one, other) => shares.passOf(one) - shares.passOf(other))
    const ending = monotonicMs(clock) < lateMs ? finite : finite.toReversed()
    return creditMs > 0 ? [...ending, ...byPass] : [...byPass, ...ending]
  }
  const takeTurn = Effect.fnUntraced(function* (searches: () => ReadonlyArray<Search>) {
    for (const search of searches()) {
      const [work, turn] = [search.next(), { sinceMs: monotonicMs(clock) }]
      if (work === undefined) continue
      running.add(turn)
      const [states, tookMs] = [yield* work, monotonicMs(clock) - turn.sinceMs]
      running.delete(turn)
      // Searches tell states apart more or less finely, so what counts is their growth in thousandths.
      if (endless.includes(search)) {
        shares.note(search, 1000 * (states - (reached.get(search) ?? 0)) / (states + 1), tookMs)
      }
      reached.set(search, states)
      creditMs += endless.includes(search) ? tookMs : -tookMs
      return true
    }
    return false
  })
  const alone = Effect.forEach(finite, (one) => Effect.replicateEffect(takeTurn(() => [one]), one.turnsAlone ?? 0))
  const core = Effect.repeat(takeTurn(inOrder), { while: (hasWorked) => hasWorked })
  const together = Effect.replicateEffect(core, cores, { concurrency: "unbounded" })
  yield* Effect.timeoutOption(Effect.andThen(alone, together), withinMs)
  return [...running]
    .filter(({ sinceMs }) => monotonicMs(clock) - sinceMs > stuckMs)
    .map((): Line => ["unfinished", `a day or a step took over ${stuckMs / 1000} s, and was given up`])
})
