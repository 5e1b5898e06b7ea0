/**
 * The exhaustive explorer. It visits every behaviour of a set of roles, and each distinct global state once.
 *
 * It is a breadth-first, explicit-state search, after Holzmann, "The Model Checker SPIN" (1997). Its world is that of
 * TLA+ models (Lamport, "Specifying Systems", 2002): each protocol step is atomic, and anything allowed may happen
 * between steps. It runs the same step functions as a Node, so its results hold for the deployed code within the
 * model's bounds. In a world that is too large for that, a guided search tries some of the behaviours.
 *
 * @module
 */
import { Clock, Console, Duration, Effect, Random, type Scope } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { Dice } from "../faults/Dice.ts"
import { type Counts, exploration } from "./exploration.ts"
import { GuidedSearch } from "./guided/search.ts"
import * as Layout from "./Layout.ts"
import { InvalidModel } from "./Layout.ts"
import { defaultGuidedBytes, defaultGuidedStates, defaultMaxBytes, defaultMaxStates } from "./limits.ts"
import type { Model } from "./Model.ts"
import { formatProgress, type Progress, type Report } from "./Report.ts"
import { statusLine } from "./terminal.ts"

/** How to explore, and when to stop. */
export interface Options {
  /**
   * A `"guided"` search is for worlds that are too large to finish. It draws runs, and varies those that reach something
   * new. It finds deep violations of `always` properties, but its verdict is never "holds". Default: `"exhaustive"`.
   *
   * What is new is an abstract state, such as a new order of the nodes' ballots and logs. If all durable fields of a
   * role are logs, arrays or maps, as in EPaxos, each entry with a number in it has an abstract state of its own.
   * Otherwise an array counts only as empty or not, so Mencius has few abstract states. When no new ones turn up, the
   * search branches off from rare exact states, in which every field counts.
   */
  readonly search?: "exhaustive" | "guided"
  /** The seed of a guided search. The same model, seed and limits give the same result. Default: 0. */
  readonly seed?: number
  /**
   * Stops after this many distinct states, with the verdict "not exhausted". Default: 10 million. A guided search counts
   * every visit to a state, and stops after 200,000 by default.
   */
  readonly maxStates?: number
  /**
   * Does not explore states that are this many transitions from the start; if there are any, the verdict is "not
   * exhausted". Default: Infinity. Without a finite one, a guided run has at most 10 × nodes² steps, or 90 if that
   * is more.
   */
  readonly maxDepth?: number
  /**
   * Stops when the tables take about this many bytes, with the verdict "not exhausted" and what has grown. Default:
   * 2 GiB, and more in proportion if `maxStates` is raised to a finite number. A guided search starts afresh instead,
   * by default at 512 MiB.
   */
  readonly maxBytes?: number
  /** Continues after a counterexample, to find one for each broken property. Not if guided. Default: false. */
  readonly keepGoing?: boolean
  /**
   * Called with the progress at most once per `progressEvery`, and also before shrinking and at the end. Default: if
   * standard error is a terminal, one line there shows the progress until the end.
   */
  readonly onProgress?: (progress: Progress) => Effect.Effect<void>
  /** The shortest time between two calls of `onProgress`. Default: 1 second. */
  readonly progressEvery?: Duration.Input
}

const forms: Forms<Options> = {
  search: ["exhaustive", "guided"],
  seed: "number",
  maxStates: "number",
  maxDepth: "number",
  maxBytes: "number",
  keepGoing: "boolean",
  onProgress: "function",
  progressEvery: "duration",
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

function* problemsWith({ keepGoing, maxBytes, search = "exhaustive", seed }: Options): Generator<string> {
  if (maxBytes !== undefined && !(maxBytes > 0)) yield `maxBytes is ${maxBytes}; use a number above 0`
  if (search !== "exhaustive" && search !== "guided") yield `search is ${search}; use "exhaustive" or "guided"`
  if (search === "guided" && keepGoing === true) yield "a guided search ends at its first violation; remove keepGoing"
  if (seed === undefined) return
  if (search !== "guided") yield `an exhaustive search has no seed; remove it, or add search: "guided"`
  if (!Number.isSafeInteger(seed)) yield `seed is ${seed}; use a whole number`
}

/** The search that the options ask for. It has not begun. */
const searchOf = Effect.fnUntraced(function* <H>(model: Model<H>, options: Options) {
  for (const problem of problemsWith(options)) return yield* new InvalidModel({ model: model.name, problem })
  const layout = yield* Layout.make(model)
  const { keepGoing = false, maxDepth = Infinity } = options
  if (options.search === "guided") {
    const { maxBytes = defaultGuidedBytes, maxStates = defaultGuidedStates, seed = 0 } = options
    const dice = new Dice(yield* Random.withSeed(Random.Random, seed))
    const limits = { keepGoing, maxBytes, maxDepth, maxStates }
    return yield* guarded(() => new GuidedSearch(model, layout, limits, dice).explore(seed))
  }
  const { maxStates = defaultMaxStates } = options
  const { maxBytes = defaultMaxBytes * (maxStates === Infinity ? 1 : Math.max(1, maxStates / defaultMaxStates)) } =
    options
  return exploration(model, layout, { keepGoing, maxBytes, maxDepth, maxStates })
})

/**
 * Explores every behaviour of the model, or some of them if the `search` is guided. It can be interrupted. If it reaches
 * a bound, the verdict is "not exhausted" and no `eventually` property is checked.
 *
 * Two states are equal if all their parts are equal when encoded by the roles' Schemas. For the order within a Set or a
 * Map, see `distinctOrders`. States are never compared by a hash alone.
 */
export const check: <H>(model: Model<H>, options?: Options) => Effect.Effect<Report, InvalidModel> = Effect.fnUntraced(
  function* <H>(model: Model<H>, options: Options = {}): Effect.fn.Return<Report, InvalidModel, Scope.Scope> {
    checkOptions("Explore.check", options, forms)
    const { onProgress } = options
    const search = yield* searchOf(model, options)
    const show = yield* statusLine()
    const everyMs = Duration.toMillis(options.progressEvery ?? "1 second")
    const startMs = yield* Clock.currentTimeMillis
    let reportedMs = 0
    let yieldedMs = 0
    let violated: string | undefined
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
      if (progress.elapsedMs - reportedMs < everyMs && pause.value.violated === violated) continue
      violated = pause.value.violated
      reportedMs = progress.elapsedMs
      yield* onProgress?.({ ...pause.value, ...progress }) ?? show(formatProgress(progress))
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
