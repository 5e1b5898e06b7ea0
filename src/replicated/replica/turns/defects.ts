/**
 * The defects of runs that were stopped. Each says why, and what to do about it. Older clients know them by their first words.
 *
 * @module
 */
import { Duration } from "effect"
import { CutShort, Overrun, type Runnable } from "../../machine/run/Runnable.ts"

const inWords = (ms: number): string => Duration.format(Duration.millis(ms))

const moreTime = "give the procedure a longer TimeLimit (an onResult or onDue must split its work instead)"

/** The defect of a handler that has exceeded its time limit. */
export const overrun = (limitMs: number): Overrun =>
  new Overrun(
    `it was stopped after ${inWords(limitMs)}; look for an endless loop, read large ranges in pages, or ${moreTime}`,
    true,
  )

/** The defect of a procedure that does only a bounded amount of work, and has still exceeded its time limit. */
export const tooBusy = (ms: number): Overrun =>
  new Overrun(
    `it was stopped after ${
      inWords(ms)
    }; the machine or the disk of the node may be too busy, so try again in a minute`,
    true,
  )

/** The defect of a handler that was stopped early, because of an earlier run for its own actor. */
export const repeated = (allowedMs: number, { limitMs, procedure }: Runnable): Overrun =>
  new Overrun(
    `it was stopped after ${inWords(allowedMs)}, because an earlier run of ${procedure} had used up its time limit ` +
      `of ${inWords(limitMs)} or its memory, or had ended its node; this short limit lasts for five minutes or more. ` +
      `Wait, look for an endless loop, or ${moreTime}`,
    false,
  )

/** The defect of a handler that was stopped early, because of the runs for other actors. */
export const cutShort = (allowedMs: number, { limitMs, procedure }: Runnable): Overrun =>
  new CutShort(
    `it was stopped after ${inWords(allowedMs)}, because other runs of ${procedure} have just used up its time limit ` +
      `of ${inWords(limitMs)}; wait for a minute, or look for an endless loop`,
    false,
  )

/** The defect of a run that would have ended its node. */
export class FatalOverrun extends Overrun {}

/** The defect of a handler that was about to fill the heap. */
export const tooGreedy = (ms: number): Overrun =>
  new FatalOverrun(
    `it was stopped after ${
      inWords(Math.round(ms))
    }, because it was filling the node's memory; look for an endless loop, or ` +
      "do less in one run",
    true,
  )

export const endsNodes = (): Overrun =>
  new FatalOverrun(
    "it was stopped, because its node had ended during an earlier try, and not for the first time; look for a loop that " +
      "fills the memory, or for a crash in native code",
    true,
  )

const nativeCure = `look for an endless loop, move long calls of native code into a job, or ${moreTime}`

/** The defect of a handler that has exceeded its time limit, and could not be stopped then. */
export const nativeOverrun = (ms: number): Overrun =>
  new Overrun(
    `it was stopped after ${inWords(ms)}, and could not be interrupted sooner; ${nativeCure}`,
    true,
  )

export const notRun = ({ procedure }: Runnable): Overrun =>
  new Overrun(
    `it was not run, because ${procedure} had exceeded its time limit, and could not be interrupted; ${nativeCure}`,
    false,
  )
