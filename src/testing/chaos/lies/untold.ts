/**
 * What a run with liars has left open.
 *
 * @module
 */
import * as Orders from "./orders.ts"

/** The questions that these lies did not put to the cluster. `faults` says how often each fault struck. */
export const untold = (lies: Orders.Counts, faults: { readonly [tag: string]: number }): ReadonlyArray<string> => {
  if (!Orders.isAny(lies)) return ["whether the cluster tolerates lies, because none was told"]
  return "Twin" in faults && lies.ofTwins === 0
    ? ["whether the cluster tolerates twins, because none reached a peer"]
    : []
}
