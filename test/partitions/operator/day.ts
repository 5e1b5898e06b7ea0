/** One day of an operator, in virtual time. README.md says what it draws and what it judges. */
import { Cause, Clock, Deferred, Effect, Logger, Option, References } from "effect"
import { between, oneOf } from "../../../src/testing/campaign/chance.ts"
import { Knobs } from "../../../src/testing/simulation/Knobs.ts"
import * as Simulation from "../../../src/testing/simulation/Simulation.ts"
import { rollOut } from "./deploys.ts"
import { drawEpisodes, type Episode, split } from "./episodes.ts"
import { inspect } from "./inspect.ts"
import { Ledger } from "./Ledger.ts"
import { drawHardware, type Hardware, Machines } from "./Machines.ts"
import { Operator } from "./Operator.ts"
import { typesOf } from "./program.ts"
import { backUp } from "./restores.ts"
import { Story } from "./Story.ts"
import { drawActors, Users } from "./Users.ts"

export interface Verdict {
  readonly violation: string | undefined
  /** It includes the warnings of the nodes. */
  readonly story: ReadonlyArray<string>
  readonly situations: ReadonlySet<string>
}

const longestDay = "30 minutes"

const check: Episode = Effect.fnUntraced(function* ({ story, version }, users) {
  story.tell("checks all actors")
  users.called = typesOf(version)
  yield* users.check(users.called)
})

/** Founds a cluster, does the work, and checks the actors of all types that it has ever had. */
const frame = Effect.fnUntraced(function* (story: Story, work: Episode, given: Partial<Hardware>) {
  const hardware = { ...yield* drawHardware, ...given }
  story.tell(JSON.stringify(hardware))
  const machines = yield* Machines.make(hardware, story)
  const operator = new Operator(machines, new Ledger(), story)
  const habits = { actors: yield* drawActors, trialsTell: yield* oneOf(true, false, false) }
  const users = new Users(habits, operator, yield* Effect.scope)
  operator.adopt(yield* operator.start(0))
  yield* users.watch()
  yield* check(operator, users)
  yield* work(operator, users)
  yield* inspect(operator)
  yield* rollOut(operator, { ...operator.version, hasTrials: true, roomKey: operator.lastRoomKey })
  yield* inspect(operator)
  yield* check(operator, users)
})

/** Lives a day on which the operator does this work. */
export const liveWith = Effect.fnUntraced(function* (work: Episode, seed: number, hardware: Partial<Hardware> = {}) {
  const story = new Story()
  const day = Effect.gen(function* () {
    story.begin(yield* Clock.Clock)
    const logger = Logger.make(({ message }) => story.tell(`    a node logs: ${message}`))
    const working = frame(story, work, hardware).pipe(
      Effect.timeoutOrElse({ duration: longestDay, orElse: () => story.violated("the operator never finishes") }),
      Effect.provide(Logger.layer([logger])),
      Effect.provideService(References.MinimumLogLevel, "Warn"),
    )
    return yield* Effect.raceFirst(Effect.as(working, undefined), Deferred.await(story.violation))
  })
  // In small pages, a split lasts long enough for something else to happen.
  const knobs = seed % 2 === 0 ? {} : { splitPageRows: 4 }
  const { exit } = yield* Effect.orDie(Effect.provideService(Simulation.runExit(day, { seed }), Knobs, knobs))
  const violation = exit._tag === "Success" ? Option.getOrUndefined(exit.value) : Cause.pretty(exit.cause)
  return { violation, story: story.lines, situations: story.situations } satisfies Verdict
})

/** A check teaches the clients much, so most episodes end without one. */
const settle: Episode = Effect.fnUntraced(function* (operator, users) {
  yield* inspect(operator)
  operator.endEpisode()
  users.called = typesOf(operator.version)
  if (yield* oneOf(true, false, false, false)) yield* check(operator, users)
})

const drawnWork: Episode = Effect.fnUntraced(function* (operator, users) {
  if (yield* oneOf(true, false, false, false)) yield* backUp(operator)
  const run = (episode: Episode) => Effect.andThen(episode(operator, users), settle(operator, users))
  yield* run(split)
  for (let left = yield* between(2, 4); left > 0; left--) {
    for (const episode of yield* drawEpisodes(operator)) {
      yield* run(episode)
    }
  }
})

/** Lives the day that a seed draws. */
export const live = (seed: number): Effect.Effect<Verdict> => liveWith(drawnWork, seed)
