/**
 * What a node and the workers of jobs know of each other. A service lists each worker among its singletons.
 *
 * @module
 */
import { Context } from "effect"

/** The singletons that are workers. Their leases keep them apart, so every node starts them, without an election. */
export const workers: WeakSet<object> = new WeakSet()

/** Whether the workers of this node take jobs. Otherwise they only warn of jobs that nobody takes. Default: true. */
export const TakesJobs: Context.Reference<boolean> = Context.Reference<boolean>("@synod/synod/services/TakesJobs", {
  defaultValue: () => true,
})

/** The command whose process this is. A process that belongs to the program is never ended for a job. Default: none. */
export const HostCommand: Context.Reference<"serve" | "work" | undefined> = Context.Reference<
  "serve" | "work" | undefined
>(
  "@synod/synod/services/HostCommand",
  { defaultValue: () => undefined },
)
