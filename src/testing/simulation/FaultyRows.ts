/**
 * The store of rows on a simulated disk.
 *
 * @module
 */
import { Effect } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { type Database, MemoryEngine, type Staging } from "../../storage/rows/Engine.ts"

/** Decides whether an access fails: a use of an open database, or taking the files of another disk. */
export type RowFaults = (access: "use" | "stage") => boolean

/** The message of such a failure. */
export const plantedFailure = "a planted failure of the store of rows"

export const isPlanted = (defect: unknown): boolean => messageOf(defect).includes(plantedFailure)

/** An engine in memory that may fail. */
export class FaultyRows extends MemoryEngine {
  readonly #fails: RowFaults

  constructor(wait: Effect.Effect<void>, fails: RowFaults) {
    super(wait)
    this.#fails = fails
  }

  override open(from: string | undefined): Database {
    const { checkpoint, get, getMany, scan, set, ...rest } = super.open(from)
    const checked = <Args extends Array<unknown>, A>(use: (...args: Args) => A) => (...args: Args): A => {
      if (this.#fails("use")) throw new Error(plantedFailure)
      return use(...args)
    }
    return {
      ...rest,
      get: checked(get),
      getMany: checked(getMany),
      scan: checked(scan),
      set: checked(set),
      checkpoint: (name) => this.#fails("use") ? Effect.fail(new Error(plantedFailure)) : checkpoint(name),
    }
  }

  override stage(checkpoint: string): Staging {
    if (this.#fails("stage")) throw new Error(plantedFailure)
    return super.stage(checkpoint)
  }
}
