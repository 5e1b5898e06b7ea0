/**
 * Lets an attempt say that it only waits for work that goes on elsewhere. It keeps its place until another job needs that. Then
 * its job pauses, and a later attempt looks again. If such a job is cancelled, a later attempt stops that work.
 *
 * @module
 */
import { Context, Effect } from "effect"
import { violated } from "../../internal/invariant.ts"
import { type Work, type Worker, works } from "./Work.ts"

export interface Waiting {
  /** Whether an earlier attempt has waited. Then the work must not be started again. */
  readonly hasWaited: boolean
  /** Whether this attempt must stop the work. Unless the work still has a result, the job then ends as cancelled. */
  readonly isCancelled: boolean
  /**
   * Takes the id that this version would give the work, and returns the one that counts. The first attempt stores its own before it
   * starts the work, since a deploy may change how the id is made.
   */
  readonly identify: (id: string) => Effect.Effect<string>
  /** From now on, this attempt only waits. */
  readonly begin: Effect.Effect<void>
}

export const Waiting: Context.Reference<Waiting> = Context.Reference<Waiting>("@synod/synod/actors/jobs/Waiting", {
  defaultValue: () => ({ hasWaited: false, isCancelled: false, identify: Effect.succeed, begin: Effect.void }),
})

const waiters = new WeakSet<Work>()

/** Says that the work of a job goes on elsewhere. */
export const noteWaiter = ({ offer }: Worker): void =>
  void waiters.add(works.get(offer) ?? violated("a job does not come from Job.make"))

export const isWaiter = (work: Work | undefined): boolean => work !== undefined && waiters.has(work)

const maxPauseMs = 300_000

/** How long a job pauses when this attempt gives up its place. */
export const pauseMsAfter = (attempt: number): number => Math.min(500 * 2 ** attempt, maxPauseMs)
