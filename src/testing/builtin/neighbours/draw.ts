/**
 * Draws the bad neighbour of a day.
 *
 * @module
 */
import type { Dice } from "../../faults/Dice.ts"
import type { Knobs } from "../../simulation/Knobs.ts"
import type { Burst, Neighbour, Way } from "./Neighbour.ts"
import { type RunMs, timeLimitsMs } from "./program.ts"

/** The room for the messages of one type of actor, in UTF-16 units, that a full backlog is made for. */
const roomLength = 2 ** 20

/** The internal sizes of these days. Tiny parts and batches would delay healthy work through no fault of the scheduler. */
export const knobs: Knobs = { outboxWeight: roomLength / 2 }

/** All runs of a burst together take at most so long. */
const maxBurstMs = 20_000

const drawWay = (dice: Dice): Way =>
  dice.oneOf("messages", "messages", "messages", "timers", "repeating timers", "calls", "reads", "due rows")

/** Timers that repeat go on all day, so there are few of them. */
const drawBurst = (dice: Dice, most: number, way = drawWay(dice)): Burst => ({
  way,
  spread: dice.oneOf("one actor", "fan-out", "fan-in"),
  count: Math.max(1, Math.min(Math.floor(most), way === "repeating timers" ? 3 : dice.oneOf(1, 25, 400, 400))),
  procedure: "Run",
})

const drawSlow = (dice: Dice): Neighbour => {
  const runMs = dice.oneOf(60, 60, 150, 300, 300, 1000, 3000)
  return { kind: "slow", runMs, ...drawBurst(dice, maxBurstMs / runMs) }
}

/** Its run needs the longer time limit of its procedure. */
const drawPatient = (dice: Dice): Neighbour => ({
  kind: "slow",
  runMs: timeLimitsMs.Run + 1000,
  ...drawBurst(dice, 1, dice.oneOf("messages", "timers", "calls")),
  procedure: "RunPatiently",
})

const drawEndless = (dice: Dice): Neighbour => {
  const burst = drawBurst(dice, 1)
  const hasChoice = burst.way !== "reads" && burst.way !== "due rows"
  return { kind: "endless", ...burst, procedure: hasChoice ? dice.oneOf("Run", "RunBriefly") : "Run" }
}

const drawDying = (dice: Dice): Neighbour => ({
  kind: "dying",
  runMs: dice.oneOf(0, 60),
  ...drawBurst(dice, 25, dice.oneOf("messages", "timers", "repeating timers", "calls", "due rows")),
})

const drawFlooding = (dice: Dice): Neighbour => ({
  kind: "flooding",
  runMs: dice.oneOf(1, 5),
  ...drawBurst(dice, 1, dice.oneOf("messages", "messages", "timers", "calls", "reads", "due rows")),
  count: 800,
})

const draws: readonly [(dice: Dice) => Neighbour, ...ReadonlyArray<(dice: Dice) => Neighbour>] = [
  drawSlow,
  drawSlow,
  drawSlow,
  drawSlow,
  drawPatient,
  drawEndless,
  drawEndless,
  drawDying,
  drawFlooding,
  (dice) => ({
    kind: "costly live query",
    runMs: dice.oneOf<RunMs>(150, 350, 1000, "endless"),
    writes: dice.isDrawn(1 / 2),
  }),
  (dice) => ({ kind: "many jobs", count: 120, sleepMs: dice.oneOf(500, 2000), runMs: dice.oneOf(0, 60) }),
  (dice) => ({
    kind: "huge result",
    of: dice.oneOf("job", "job", "read", "live query"),
    length: dice.oneOf(2e6, 2e6, 2e7),
  }),
  (dice) => ({ kind: "full backlog", length: roomLength * dice.oneOf(0.6, 1.2), isDueToday: dice.isDrawn(2 / 3) }),
  (dice) => ({ kind: "huge deletion", rows: dice.oneOf(500, 5000) }),
  () => ({ kind: "crashing worker" }),
]

/** Draws a neighbour. Every third one is slow. */
export const drawNeighbour = (dice: Dice): Neighbour => dice.oneOf(...draws)(dice)
