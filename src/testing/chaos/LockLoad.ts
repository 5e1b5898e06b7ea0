/**
 * Clients of the lock server. They acquire a lock, hold it for a moment, and release it.
 *
 * @module
 */
import { Clock, Effect, Exit, Random } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { LockServer } from "../../services/lock/mod.ts"
import { LockHistory } from "../checking/mod.ts"
import { onlyCluster, outcomeOf, type Start, startWorkers, timeout, type Verdict } from "./Load.ts"

const locks = ["chaos/1", "chaos/2"]

/** How long a lock outlives a silent holder. */
const timeToLiveMs = 3000

/**
 * Holders stop this long before their lock expires. If this process is delayed for longer, a holder may rely on a lock
 * that it has lost.
 */
const marginMs = timeToLiveMs / 10

/** How often to check whether this process is delayed. */
const lookMs = 50

const maxHoldMs = 100

/** A time in which this process was delayed for longer than holders can tolerate. */
interface Delay {
  readonly fromMs: number
  readonly toMs: number
}

const watchDelays = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const delays: Array<Delay> = []
  yield* Effect.forkScoped(Effect.forever(Effect.suspend(() => {
    const fromMs = monotonicMs(clock)
    return Effect.map(Effect.sleep(lookMs), () => {
      const toMs = monotonicMs(clock)
      if (toMs - fromMs > marginMs) delays.push({ fromMs, toMs })
    })
  })))
  return delays
})

/** What the holders observed, and the times in which this process was delayed. */
interface Seen extends LockHistory.LockHistory {
  readonly delays: ReadonlyArray<Delay>
}

const judge = ({ accepted, delays, held }: Seen): Verdict => {
  const isSure = ({ fromMs, toMs }: LockHistory.Held) =>
    !delays.some((delay) => fromMs < delay.toMs && delay.fromMs < (toMs ?? Infinity))
  const sure = held.filter(isSure)
  const overlaps = LockHistory.overlaps({ held: sure, accepted: [] })
  const unfenced = LockHistory.unfenced({ held, accepted })
  const unsure = held.length - sure.length
  return {
    holds: [
      ...overlaps.length === 0 ? [`no lock had two owners at once, in ${sure.length} acquisitions`] : [],
      ...unfenced.length === 0 ? ["fencing tokens rise"] : [],
    ],
    violations: [...overlaps, ...unfenced],
    undecided: unsure === 0
      ? []
      : [`whether ${unsure} acquisitions overlapped with others, because this process was delayed meanwhile`],
  }
}

/** Starts the clients. */
export const start: Start = Effect.fnUntraced(function* (options) {
  const { all: urls } = options.urlsOf(onlyCluster)
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMs(clock)
  const held: Array<LockHistory.Held> = []
  const accepted: Array<{ readonly lock: string; readonly token: number }> = []
  const delays = yield* watchDelays

  /** Acquires a lock and holds it until it is lost or the time is up. Records how long it was held. */
  const hold = (lock: string, owner: string) =>
    Effect.scoped(Effect.gen(function* () {
      const askedMs = nowMs()
      const { lost, token } = yield* LockServer.lock(lock, { timeToLive: timeToLiveMs, wait: "5 seconds", owner })
      const place = held.push({ lock, owner, token, askedMs, fromMs: nowMs(), toMs: null }) - 1
      accepted.push({ lock, token })
      const note = Effect.sync(() => {
        const holding = held[place]
        if (holding !== undefined) held[place] = { ...holding, toMs: nowMs() }
      })
      const time = Effect.sleep(yield* Random.nextBetween(0, maxHoldMs))
      yield* Effect.ensuring(Effect.raceFirst(time, lost), note)
    }))

  const operation = (owner: string, lock: string) =>
    hold(lock, owner).pipe(
      Effect.as("answered" as const),
      Effect.catchTags({
        // Other clients held the lock for too long, or it was lost because nodes did not answer.
        LockBusy: () => Effect.succeed("refused" as const),
        LeaseLost: () => Effect.succeed("unknown" as const),
      }),
      Effect.exit,
      Effect.map((exit) => Exit.isSuccess(exit) ? exit.value : outcomeOf(exit, options.violated)),
    )

  const workers = yield* startWorkers(
    options,
    urls,
    [],
    (client) => Effect.flatMap(Effect.orDie(Random.choice(locks)), (lock) => operation(`client ${client}`, lock)),
  )

  return {
    ...workers,
    seen: () => ({ held, accepted }),
    judge: Effect.gen(function* () {
      // After the restart each lock is acquired once more. Its token must be higher than all before.
      const answers = yield* Effect.forEach(locks, (lock) => operation("the last", lock))
      const verdict = judge({ held, accepted, delays })
      const isTaken = answers.every((answer) => answer === "answered")
      return isTaken
        ? verdict
        : { ...verdict, undecided: [...verdict.undecided, "a lock could not be taken after the restart"] }
    }).pipe(Effect.provide(options.connect(urls, timeout))),
  }
})
