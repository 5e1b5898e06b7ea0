/**
 * Runs an author's scenario while nothing goes wrong: after each call, all messages arrive and all jobs end.
 *
 * @module
 */
import { Cause, Exit, Formatter } from "effect"
import { Dice } from "../../faults/Dice.ts"
import type { Scenarios } from "../Program.ts"
import { type Outcome, runAlone } from "../world/alone.ts"
import { Chance } from "../world/Chance.ts"
import { admit, callOf } from "../world/requests.ts"
import { firing, nextTimers, type Rules } from "../world/Rules.ts"
import type { World } from "../world/World.ts"
import { drain } from "./drain.ts"

/** Where a scenario has led, and why it has ended early, if it has. */
export interface Played {
  readonly world: World
  readonly obstacle: string | undefined
}

/** The most timers that fire during one sleep. */
const maxTimers = 2000

/** The results of jobs are drawn, and a scenario may need other ones. So it gets several seeds. */
const seeds = 8

const tooLong = `more than ${maxTimers} timers fire during one of its sleeps; sleep for a shorter time`

const obstacleIn = (outcome: Outcome): string | undefined => {
  if ("why" in outcome) return outcome.why
  if (outcome._tag === "Stopped" || Exit.isSuccess(outcome.exit)) return undefined
  return `it fails with ${Formatter.format(Cause.squash(outcome.exit.cause))}`
}

/** `undefined` if too many timers are due. */
const sleep = (rules: Rules, from: World, untilMs: number, dice: Dice): World | undefined => {
  let world = from
  for (let fired = 0; world.problem === undefined; fired++) {
    const due = nextTimers(world).find(({ entry: { dateMs } }) => dateMs !== null && dateMs <= untilMs)
    const next = due && rules.take(world, firing(due))
    if (next === undefined) break
    if (fired === maxTimers) return undefined
    world = drain(rules, next, dice)
  }
  return world.problem ? world : rules.take(world, { _tag: "Wait", ms: untilMs - world.nowMs }) ?? world
}

const playWith = (rules: Rules, scenario: Scenarios[string], seed: number): Played => {
  const dice = new Dice(new Chance(seed))
  let world = rules.start(seed)
  let refusal: string | undefined
  const outcome = runAlone(scenario, {
    chance: new Chance(seed),
    nowMs: () => world.nowMs,
    sleepUntil: (dateMs) => {
      const later = refusal === undefined ? sleep(rules, world, dateMs, dice) : undefined
      if (later === undefined) refusal ??= tooLong
      world = later ?? world
    },
    answer: ([{ call, context }]) => {
      if (world.problem !== undefined || refusal !== undefined) return undefined
      const request = admit(rules.catalog, call, context)
      const next = typeof request === "string" ? undefined : rules.take(world, callOf(rules.catalog, request))
      if (next?.last.event._tag !== "Called") {
        refusal = typeof request === "string" ? request : `its call of ${call.service}.${call.procedure} is refused`
        return undefined
      }
      world = drain(rules, next, dice)
      return { branch: 0, exit: next.last.event.exit }
    },
  })
  return { world, obstacle: refusal ?? obstacleIn(outcome) }
}

/** The first way through a scenario that reaches its end, or a problem. */
export const play = (rules: Rules, scenario: Scenarios[string]): Played => {
  let played = playWith(rules, scenario, 0)
  const mayGoBetter = ({ obstacle, world }: Played) =>
    obstacle !== undefined && obstacle !== tooLong && world.problem === undefined
  for (let seed = 1; seed < seeds && mayGoBetter(played); seed++) played = playWith(rules, scenario, seed)
  return played
}
