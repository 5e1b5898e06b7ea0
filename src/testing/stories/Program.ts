/**
 * What an author gives to the search.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { problemWithStandIns } from "../../actors/jobs/problemWithStandIns.ts"
import type { StandIn } from "../../actors/jobs/StandIn.ts"
import { worksOf } from "../../actors/jobs/Work.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Invariant } from "../../replicated/Invariant.ts"
import type { Services } from "../../serve/services.ts"

/** Calls that lead the search to states which random calls would not reach, by a name for the reader. */
export type Scenarios = { readonly [name: string]: Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope> }

/** Actors, and what must hold for them. */
export interface Actors {
  readonly services: Services
  /** Default: none. */
  readonly invariants?: ReadonlyArray<Invariant> | undefined
  /** Default: none. */
  readonly standIns?: ReadonlyArray<StandIn> | undefined
}

/** Actors as a search or a replay runs them. */
export interface Program extends Actors {
  /** Default: none. */
  readonly scenarios?: Scenarios | undefined
  /**
   * The jobs without a stand-in whose own `run` may be used, up to its first promise. The others end with results that are
   * drawn from their Schemas. That code is made to act on the outside, so name it only in a sandbox. Default: none.
   */
  readonly runJobs?: ReadonlyArray<string> | undefined
  /** As in a `Story`. */
  readonly recordedJobs?: ReadonlyArray<string> | undefined
}

/** The names of the jobs that its actors use. */
export const jobsOf = ({ services }: Program): ReadonlySet<string> =>
  new Set(services.flatMap(worksOf).map(({ name }) => name))

/** What is wrong with a program's stand-ins or scenarios, and the cure; `undefined` if nothing is. */
export const problemWithProgram = (program: Program): string | undefined => {
  const { scenarios = {}, standIns = [] } = program
  const [unfit] = Object.entries(scenarios).find(([, scenario]) => !Effect.isEffect(scenario)) ?? []
  if (unfit !== undefined) return `the scenario "${unfit}" is not an Effect; write it with Effect.gen`
  return problemWithStandIns(standIns, jobsOf(program))
}
