/**
 * Checks the stand-ins that an author gives to a test or a search.
 *
 * @module
 */
import { Predicate } from "effect"
import type { StandIn } from "./StandIn.ts"

/** Why a list of stand-ins does not fit the jobs with these names; `undefined` if it does. */
export const problemWithStandIns = (
  standIns: ReadonlyArray<StandIn>,
  jobs: ReadonlySet<string>,
): string | undefined => {
  if (!standIns.every(Predicate.isTagged("StandIn"))) return "make each stand-in with Job.standIn"
  const names = standIns.map(({ job }) => job.name)
  const repeated = names.find((name, index) => names.indexOf(name) !== index)
  if (repeated !== undefined) return `the job "${repeated}" has two stand-ins; remove one`
  const stray = names.find((name) => !jobs.has(name))
  return stray && `no actor uses the job "${stray}"; remove its stand-in, or add its actor to the services`
}
