/**
 * Tries this version's code on the changes of a transaction that an earlier leader has run. That is outside any handler, so it needs
 * a time limit of its own.
 *
 * @module
 */
import { Option, Result } from "effect"
import type { ServiceInstance } from "../ServiceInstance.ts"
import type { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import { storedStateOf } from "./Upkeep.ts"

const passes = (service: ServiceInstance, writes: UncommittedWrites): boolean => {
  const { limits, obstacles } = storedStateOf(service).reader
  const { met } = obstacles
  const attempt = () => writes.fits(service.service) && Result.isSuccess(Result.try(() => writes.asItIs(service)))
  const hasPassed = limits === undefined ? attempt() : Option.contains(limits.runOnWrites(writes.length, attempt), true)
  // A state that it cannot read is no obstacle to the call under way.
  obstacles.met = met
  return hasPassed
}

/** Whether this version's code fails or overruns on these changes. While a service cannot be served, none of it runs. */
export const isRefusedBy = (service: ServiceInstance, writes: UncommittedWrites): boolean => {
  if (writes.standing === "untried" && service.state.obstacle === undefined) {
    writes.standing = passes(service, writes) ? "sound" : "refused"
  }
  return writes.standing === "refused"
}
