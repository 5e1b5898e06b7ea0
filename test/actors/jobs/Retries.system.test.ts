/** The Schedule of a job, held to `Effect.retry` on drawn Schedules, while its attempts move between processes. */
import { expect, it } from "@effect/vitest"
import { Cause, Clock, Duration, Effect, Random, Schedule, Schema } from "effect"
import { Job } from "@synod/synod"
import { recentSteps } from "../../../src/actors/jobs/limits.ts"
import { History } from "../../../src/actors/jobs/Progress.ts"
import { Retries, type Verdict } from "../../../src/actors/jobs/Retries.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"

/** An error that no JSON could bring back. */
class Down {
  readonly attempt: number

  constructor(attempt: number) {
    this.attempt = attempt
  }
}

type Drawn = Schedule.Schedule<unknown, Down, unknown>

/** A clock on which a sleep takes no time. */
const clockAt = (startMs: number): Clock.Clock => {
  let nowMs = startMs
  const nanos = () => BigInt(Math.round(nowMs)) * 1_000_000n
  return {
    currentTimeMillisUnsafe: () => nowMs,
    currentTimeMillis: Effect.sync(() => nowMs),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) => Effect.sync(() => void (nowMs += Duration.toMillis(duration))),
  }
}

/** Its pauses grow with the time since its set-up. */
const byAge: Drawn = Schedule.fromStep(Effect.map(
  Clock.currentTimeMillis,
  (startMs) => (nowMs) => Effect.succeed([0, Duration.millis(Math.ceil((nowMs - startMs) / 10))]),
))

/** Each callback notes all that it sees, when its Effect runs. */
const drawSchedule = (dice: Dice, depth: number, note: (line: string) => void): Drawn => {
  const ms = dice.oneOf(0, 70, 1000, 45_000)
  if (depth === 0) {
    return dice.oneOf<Drawn>(
      Schedule.spaced(ms),
      Schedule.fixed(ms),
      Schedule.windowed(ms),
      Schedule.exponential(ms, 1.1),
      Schedule.upTo(Schedule.fibonacci(ms), { times: 12 }),
      Schedule.recurs(dice.below(30)),
      Schedule.during(10 * ms),
      Schedule.duration(ms),
      Schedule.cron("*/5 * * * *", "UTC"),
      byAge,
    )
  }
  const [inner, other] = [0, 1].map(() => drawSchedule(dice, dice.below(depth), note)) as [Drawn, Drawn]
  const last = dice.below(40)
  const seeing = <A>(what: string, f: (error: Down) => A) => ({ input, ...seen }: Schedule.Metadata<unknown, Down>) =>
    Effect.sync(() => (note(`${what} ${input.attempt} ${JSON.stringify(seen)}`), f(input)))
  return dice.oneOf<Drawn>(
    Schedule.tap(inner, seeing("tap", () => {})),
    Schedule.tap(Schedule.concat(inner, other), seeing("tap", () => {})),
    Schedule.while(inner, seeing("while", ({ attempt }) => attempt !== last)),
    Schedule.concat(
      Schedule.while(inner, ({ input }) => input.attempt < last),
      Schedule.tap(other, seeing("tap", () => {})),
    ),
    Schedule.addDelay(inner, seeing("delay", ({ attempt }) => 10 * attempt)),
    Schedule.map(inner, seeing("map", ({ attempt }) => attempt)),
    Schedule.upTo(inner, { times: last, duration: dice.oneOf(5000, 3_600_000) }),
    Schedule.jittered(inner),
    Schedule.max([inner, other]),
    Schedule.min([inner, other]),
    Schedule.concat(inner, other),
  )
}

const maxAttempts = 3 * recentSteps

type Retry = (attempt: Effect.Effect<void, Down>, schedule: Drawn) => Effect.Effect<unknown, unknown>

/** All that happens when this retries a drawn Schedule. */
const storyOf = (seed: number, retry: Retry): ReadonlyArray<string> => {
  const lines: Array<string> = []
  const dice = new Dice(Effect.runSync(Random.withSeed(Random.Random, seed)))
  const schedule = drawSchedule(dice, 4, (line) => lines.push(line))
  let attempts = 0
  const attempt = Effect.gen(function* () {
    const { attempt, elapsed } = yield* Schedule.CurrentMetadata
    lines.push(`attempt at ${yield* Clock.currentTimeMillis}, after ${attempt} in ${elapsed}`)
    yield* Effect.sleep(dice.oneOf(0, 3, 400, 2500))
    if (++attempts < maxAttempts) return yield* Effect.fail(new Down(attempts))
  })
  const clock = clockAt(1.8e12 + dice.below(1e6))
  Effect.runSync(
    Effect.provideService(Random.withSeed(Effect.exit(retry(attempt, schedule)), seed), Clock.Clock, clock),
  )
  return lines
}

const stored = (history: History) => Schema.decodeUnknownSync(History)(JSON.parse(JSON.stringify(history)))

/** Retries as workers do. `processOf` says which takes an attempt. */
const asJob = (processOf: (attempt: number) => number, onHistory = (_: History) => {}): Retry =>
  Effect.fnUntraced(function* (attempt, schedule) {
    const processes = new Map<number, Retries>()
    let history: History | null = null
    for (let number = 0;; number++) {
      const retries = processes.get(processOf(number)) ?? new Retries(schedule as Schedule.Schedule<unknown>)
      processes.set(processOf(number), retries)
      const beganMs = yield* Clock.currentTimeMillis
      const error = yield* Effect.flip(
        Effect.provideService(attempt, Schedule.CurrentMetadata, retries.metadataOf("id", history)),
      )
      const verdict: Effect.Success<ReturnType<Retries["decide"]>> = yield* retries.decide(
        "id",
        history,
        error,
        beganMs,
      )
      if (verdict._tag !== "Retry") return
      history = stored(verdict.history)
      onHistory(history)
      retries.keep("id", verdict.running)
      yield* Effect.sleep(verdict.pause)
    }
  })

const moves = { "one process": () => 0, "three in turn": (n: number) => n % 3, "a new one each time": (n: number) => n }

for (const [name, processOf] of Object.entries(moves)) {
  it(`a drawn Schedule does the same as under Effect.retry, in ${name}`, () => {
    let long = 0
    for (let seed = 0; seed < 30; seed++) {
      const expected = storyOf(seed, (attempt, schedule) => Effect.retry(attempt, schedule))
      expect(storyOf(seed, asJob(processOf)), `seed ${seed}`).toEqual(expected)
      if (expected.length > maxAttempts) long++
    }
    expect(long).toBeGreaterThan(3)
  })
}

it("a part that has ended early does not push a later turn out of the history", () => {
  const upTo = (times: number) => Schedule.upTo(Schedule.spaced(100), { times })
  // It asks its short part again at every step, as `Schedule.min` does in Effect 4.1.
  const retry = Schedule.fromStep(Effect.map(
    Effect.all([Schedule.toStep(upTo(3)), Schedule.toStep(Schedule.concat(upTo(55), upTo(65)))]),
    ([short, long]) => (nowMs, error: Down) => Effect.andThen(Effect.ignore(short(nowMs, error)), long(nowMs, error)),
  ))
  const attemptsUnder = (retrying: Retry) => {
    let attempts = 0
    const attempt = Effect.suspend(() => ++attempts < 200 ? Effect.fail(new Down(attempts)) : Effect.void)
    Effect.runSync(Effect.provideService(Effect.exit(retrying(attempt, retry)), Clock.Clock, clockAt(0)))
    return attempts
  }
  const plain: Retry = (attempt, schedule) => Effect.retry(attempt, schedule)
  expect([plain, asJob((attempt) => Math.floor(attempt / 25))].map(attemptsUnder)).toEqual([121, 121])
})

it("a process takes each step once, and the history stays short", () => {
  let [steps, marks] = [0, 0]
  const counting = Schedule.fromStep(
    Effect.succeed(() => Effect.sync(() => [steps++, Duration.millis(1)] as [number, Duration.Duration])),
  )
  const retry = asJob((attempt) => attempt % 2, (history) => marks = Math.max(marks, history.marks.length))
  const failing = retry(Effect.fail(new Down(0)), Schedule.upTo(counting, { times: 499 }))
  Effect.runSync(Effect.provideService(failing, Clock.Clock, clockAt(0)))
  expect([steps, marks]).toEqual([2 * 500 - 1, 1 + recentSteps])
})

it.effect("the attempts of an older version count, and their taps do not run again", () =>
  Effect.gen(function* () {
    const taps: Array<number> = []
    const phases = Schedule.concat(Schedule.recurs(2), Schedule.upTo(Schedule.exponential(100), { times: 3 }))
    const retries = new Retries(Schedule.tap(phases, ({ attempt }) => Effect.sync(() => taps.push(attempt))))
    const after = (uncounted: number) => retries.decide("id", { steps: 0, marks: [], uncounted }, "down", 0)
    expect(yield* after(4)).toMatchObject({ _tag: "Retry", pause: Duration.millis(400), history: { steps: 5 } })
    expect([yield* after(5), taps]).toEqual([{ _tag: "GiveUp" }, [5]])
  }))

it.effect("after a deploy, a job stays in the part of a concat that it has reached, under the new limits", () =>
  Effect.gen(function* () {
    const parts = (quick: number, slow: number) =>
      Schedule.concat(Schedule.recurs(quick), Schedule.upTo(Schedule.spaced(100), { times: slow }))
    const pausesAfter = Effect.fnUntraced(function* (failures: number, before: Retries, after: Retries) {
      const pauses: Array<number> = []
      for (let history: History | null = null;;) {
        const retries = pauses.length < failures ? before : after
        const verdict: Verdict = yield* retries.decide("id", history, "down", 0)
        if (verdict._tag !== "Retry") return pauses.slice(failures)
        pauses.push(Duration.toMillis(verdict.pause))
        history = verdict.history
      }
    })
    expect(yield* pausesAfter(3, new Retries(parts(2, 2)), new Retries(parts(20, 3)))).toEqual([100, 100])
    expect(yield* pausesAfter(3, new Retries(parts(4, 1)), new Retries(parts(5, 1)))).toEqual([0, 0, 100])
    expect(yield* pausesAfter(3, new Retries(parts(20, 2)), new Retries(parts(1, 2)))).toEqual([100, 100])
  }))

it.effect("a Schedule that dies is told from one that has ended", () =>
  Effect.gen(function* () {
    const verdict = yield* new Retries(Schedule.tap(Schedule.forever, () => Effect.die("bug"))).decide(
      "id",
      null,
      "down",
      0,
    )
    expect(verdict._tag === "Broken" && Cause.squash(verdict.cause)).toBe("bug")
  }))

it("a job refuses what is no Schedule, and an invalid cron expression within one", () => {
  const make = (retry: unknown) => () =>
    Job.make("J", { payload: Schema.Null, retry: retry as Schedule.Schedule<unknown>, run: () => Effect.void })
  expect(make({ times: 3 })).toThrow('"retry" of the job "J" is no Schedule; write one, such as')
  expect(make(Schedule.upTo(Schedule.cron("61 * * * *"), { times: 3 }))).toThrow("has an invalid cron expression")
})

it("a job refuses a concurrency that no claim could carry", () => {
  expect(() => Job.make("J", { payload: Schema.Null, concurrency: 1e20, run: () => Effect.void })).toThrow("2 ** 53")
})
