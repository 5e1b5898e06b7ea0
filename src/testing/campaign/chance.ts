/**
 * Seeded random choices and pauses for simulated runs.
 *
 * @module
 */
import { Clock, Context, Effect, Random } from "effect"
import { Link } from "../../network/mod.ts"

/**
 * Whether the day that a subject draws is a small one. That lasts a few seconds, so it should have few nodes, rows and
 * clients, and many conflicts.
 *
 * A subject of your own can read this in its `draw`.
 *
 * Small days of services often have one node, tables on the disk, short sessions, and faulty links to clients.
 * Ready-made services also draw the shape of their load: which procedures and keys it uses, and whether callers are
 * interrupted. Their small days add:
 *
 * - `key-value`: leases, transactions, stale reads, live queries, and watches of some keys.
 * - `key-value`, `bank`, `deploys`: the same for tables, with indexes, bounds, limits, both directions, and rows that
 *   are due.
 * - `lock-server`, `election`: short leases, and callers that hear answers late or are cut off.
 * - `multicast`: several members per process, members that leave together or have no state, and large states.
 * - `bank`: a third cluster.
 * - `deploys`: transactions that outlast a deploy.
 */
export const IsSmallDay: Context.Reference<boolean> = Context.Reference("synod/campaign/IsSmallDay", {
  defaultValue: () => false,
})

/** Draws in one way for a long day, and in another for a small one. */
export const bySize = <A>(long: Effect.Effect<A>, small: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.flatMap(IsSmallDay, (isSmall) => isSmall ? small : long)

/** One of the arguments. Repeat an argument to make it more likely. */
export const oneOf = <A>(...all: readonly [A, ...ReadonlyArray<A>]): Effect.Effect<A> => Random.choice(all)

/** One element of an array, which must not be empty. */
export const pick = <A>(all: ReadonlyArray<A>): Effect.Effect<A> => Effect.orDie(Random.choice(all))

/** A whole number from `min` to `max`. */
export const between = (min: number, max: number): Effect.Effect<number> => Random.nextIntBetween(min, max)

/** Sleeps for a random time with this mean. */
export const sleepAbout = (meanMs: number): Effect.Effect<void> =>
  Effect.flatMap(Random.nextBetween(0, 2 * meanMs), Effect.sleep)

/** Repeats an attempt until it returns true, with this pause after each other one. */
export const untilDone = (attempt: () => Effect.Effect<boolean>, pauseMs: number): Effect.Effect<void> =>
  Effect.flatMap(attempt(), (isDone) => isDone ? Effect.void : Effect.delay(untilDone(attempt, pauseMs), pauseMs))

/** Options that run all effects at once, and drop their results. */
export const together = { concurrency: "unbounded", discard: true } as const

/** A good link: 1 to 10 ms of delay, without losses. */
export const calm: Link.Link = { ...Link.perfect, delay: Link.uniform(1, 10) }

/**
 * Clients work for `busyMs`, rest for `quietMs`, and so on. Constant load hides bugs, because each new request repairs
 * what an earlier one has left undone.
 */
export interface DutyCycle {
  readonly busyMs: number
  readonly quietMs: number
}

/** Draws the rhythm of a day. Half of all days have no quiet periods. */
export const drawDutyCycle: Effect.Effect<DutyCycle> = Effect.all({
  busyMs: bySize(oneOf(1000, 3000, 10_000), oneOf(300, 1500, 3000)),
  quietMs: bySize(oneOf(0, 0, 0, 2000, 5000, 30_000), oneOf(0, 0, 700, 2000)),
})

/** Waits until the current quiet period is over. Returns at once if there is none. */
export const awaitBusy = ({ busyMs, quietMs }: DutyCycle): Effect.Effect<void> =>
  Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
    const intoMs = nowMs % (busyMs + quietMs)
    return intoMs < busyMs ? Effect.void : Effect.sleep(busyMs + quietMs - intoMs)
  })
