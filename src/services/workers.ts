/**
 * What a node and the workers of jobs know of each other. A service lists each worker among its singletons.
 *
 * @module
 */
import { Context, type Effect } from "effect"

/** The singletons that are workers. Their leases keep them apart, so every node starts them, without an election. */
export const workers: WeakSet<object> = new WeakSet()

/** Whether the workers of this node take jobs. Otherwise they only warn of jobs that nobody takes. Default: true. */
export const TakesJobs: Context.Reference<boolean> = Context.Reference<boolean>("@synod/synod/services/TakesJobs", {
  defaultValue: () => true,
})

/** The exit code of a command whose job has called exit. By convention, it means a fault in the software. */
export const endedByJobCode = 70

type Command = "serve" | "dev" | "work"

/** The command whose process this is. A process that belongs to the program is never ended for a job. Default: none. */
export const HostCommand: Context.Reference<Command | undefined> = Context.Reference<Command | undefined>(
  "@synod/synod/services/HostCommand",
  { defaultValue: () => undefined },
)

/** How a node keeps its jobs from harming the cluster. */
export interface Isolation {
  /** Whether all other members answer. Otherwise the cluster may not survive the loss of this node. */
  readonly arePeersUp: Effect.Effect<boolean>
  /** How many members go before this one as the place for jobs. */
  readonly rank: Effect.Effect<number>
  /** Has a child process take the jobs of one name, until it is interrupted. If no child can start, it returns the reason. */
  readonly workInChild: (job: string) => Effect.Effect<string>
}

/** Only a node that owns its process has it. Default: none. */
export const Isolation: Context.Reference<Isolation | undefined> = Context.Reference<Isolation | undefined>(
  "@synod/synod/services/Isolation",
  { defaultValue: () => undefined },
)
