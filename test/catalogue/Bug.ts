/** A known way to get consensus wrong, planted on purpose, and what has to find it. */
import type { Effect } from "effect"

/** A planted bug. */
export interface Bug {
  readonly name: string
  /** Where it was described, or where it happened. */
  readonly source: string
  readonly foundBy: "campaign" | "explorer"
  /** The most seeds or states that finding it may take. */
  readonly budget: number
  /** Searches for the bug within its budget. Returns `undefined` if the bug escapes. */
  readonly hunt: Effect.Effect<Found | undefined>
  /**
   * Runs the scripted witness of a bug that a campaign hunts, with the bug and without it. Returns what is wrong: nothing,
   * if only the first run shows the bug. The seed orders the fibers, and must not matter.
   */
  readonly witness?: (seed: number) => Effect.Effect<ReadonlyArray<string>>
}

/** A planted bug that was found. */
export interface Found {
  /** How many seeds of a campaign, or states of the explorer, it took. */
  readonly after: number
  /** The violation, in the words of the campaign or the explorer. */
  readonly said: string
  /**
   * Runs the program without the bug, on the same day or for as many states, and returns what is wrong with it:
   * nothing, if all is well.
   */
  readonly control: Effect.Effect<ReadonlyArray<string>>
  /** The shortest trace of the bug that can be found quickly. */
  readonly shortest: Effect.Effect<Shortest>
}

/** The shortest trace of a bug. */
export interface Shortest {
  /** For example `9 steps`. */
  readonly length: string
  /** Shows the trace on the terminal. `args` are the arguments of the program. */
  readonly show: (args: ReadonlyArray<string>) => Effect.Effect<void>
}

/** The unit of a budget. */
export const units = { campaign: "seed", explorer: "state" } as const satisfies Record<Bug["foundBy"], string>
