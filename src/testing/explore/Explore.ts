/**
 * The exhaustive explorer. It visits every behaviour of a set of roles, and each distinct global state once.
 *
 * It is a breadth-first, explicit-state search, after Holzmann, "The Model Checker SPIN" (1997). Its world is that of
 * TLA+ models (Lamport, "Specifying Systems", 2002): each protocol step is atomic, and anything allowed may happen
 * between steps. It runs the same step functions as a Node, so its results hold for the deployed code within the
 * model's bounds.
 *
 * @module
 */
import { Clock, Console, Duration, Effect, type Scope } from "effect"
import { type Counts, exploration } from "./exploration.ts"
import * as Layout from "./Layout.ts"
import { InvalidModel } from "./Layout.ts"
import { defaultMaxBytes, defaultMaxStates } from "./limits.ts"
import type { Model } from "./Model.ts"
import { formatProgress, type Progress, type Report } from "./Report.ts"
import { statusLine } from "./terminal.ts"

/** How to explore, and when to stop. */
export interface Options {
  /** Stops after this many distinct states, with the verdict "not exhausted". Default: 10 million. */
  readonly maxStates?: number
  /**
   * Does not explore states that are this many transitions from the start; if there are any, the verdict is "not
   * exhausted". Default: Infinity.
   */
  readonly maxDepth?: number
  /**
   * Stops when the tables take about this many bytes, with the verdict "not exhausted" and what has grown. Default:
   * 2 GiB, and more in proportion if `maxStates` is raised to a finite number.
   */
  readonly maxBytes?: number
  /** Continues after a counterexample, to find one for each broken property. Default: false. */
  readonly keepGoing?: boolean
  /**
   * Called with the progress at most once per `progressEvery`, and once at the end. Default: if standard error is a
   * terminal, one line there shows the progress until the end.
   */
  readonly onProgress?: (progress: Progress) => Effect.Effect<void>
  /** The shortest time between two calls of `onProgress`. Default: 1 second. */
  readonly progressEvery?: Duration.Input
}

/** Runs code that calls the model's own functions, which may throw `InvalidModel`. */
const guarded = <A>(run: () => A): Effect.Effect<A, InvalidModel> =>
  Effect.suspend(() => {
    try {
      return Effect.succeed(run())
    } catch (cause) {
      return cause instanceof InvalidModel ? Effect.fail(cause) : Effect.die(cause)
    }
  })

/**
 * Explores every behaviour of the model. It can be interrupted. If it reaches a bound, the verdict is "not exhausted"
 * and no `eventually` property is checked.
 *
 * Two states are equal if all their parts are equal when encoded by the roles' Schemas. For the order within a Set or a
 * Map, see `distinctOrders`. States are never compared by a hash alone.
 */
export const check: <H>(model: Model<H>, options?: Options) => Effect.Effect<Report, InvalidModel> = Effect.fnUntraced(
  function* <H>(model: Model<H>, options: Options = {}): Effect.fn.Return<Report, InvalidModel, Scope.Scope> {
    const { keepGoing = false, maxDepth = Infinity, maxStates = defaultMaxStates, onProgress } = options
    const { maxBytes = defaultMaxBytes * (maxStates === Infinity ? 1 : Math.max(1, maxStates / defaultMaxStates)) } =
      options
    if (!(maxBytes > 0)) {
      return yield* new InvalidModel({ model: model.name, problem: `maxBytes is ${maxBytes}; use a number above 0` })
    }
    const search = exploration(model, yield* Layout.make(model), { keepGoing, maxBytes, maxDepth, maxStates })
    const show = yield* statusLine()
    const everyMs = Duration.toMillis(options.progressEvery ?? "1 second")
    const startMs = yield* Clock.currentTimeMillis
    let reportedMs = 0
    let yieldedMs = 0
    for (let pauses = 1;; pauses++) {
      const pause = yield* guarded(() => search.next())
      const progress = timed(pause.value, (yield* Clock.currentTimeMillis) - startMs)
      if (pause.done === true) {
        if (onProgress !== undefined) yield* onProgress(progress)
        return { ...pause.value, ...progress }
      }
      // A turn of the event loop costs as much as many states. The count is for clocks that stand still.
      if (progress.elapsedMs - yieldedMs >= 10 || pauses % 8 === 0) {
        yieldedMs = progress.elapsedMs
        yield* Effect.yieldNow
      }
      if (progress.elapsedMs - reportedMs < everyMs) continue
      reportedMs = progress.elapsedMs
      yield* onProgress?.(progress) ?? show(formatProgress(progress))
    }
  },
  Effect.scoped,
)

const timed = ({ bytes, depth, frontier, model, states, transitions }: Counts, elapsedMs: number): Progress => {
  const statesPerSecond = elapsedMs > 0 ? Math.round(states * 1000 / elapsedMs) : 0
  return { model, states, transitions, depth, frontier, elapsedMs, statesPerSecond, bytes }
}

/** Prints the progress as one line on standard error. Pass it as `onProgress`. */
export const printProgress = (progress: Progress): Effect.Effect<void> => Console.error(formatProgress(progress))
