/**
 * What clients do with a service on a day, and how to check their observations.
 *
 * @module
 */
import type { Effect, Scope } from "effect"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ClientOperations, Stage } from "../Subject.ts"

/** The behaviour of clients. */
export interface Workload {
  /** One operation of a client, which repeats it. Fails if it gets no answer, or not the one that it needs. */
  readonly act: (client: string) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
  /** Called after all nodes have restarted. Reads everything that must still be there, and fails without an answer. */
  readonly look: (client: string) => Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>
  /** The violations in everything that clients observed. */
  readonly verdict: () => ReadonlyArray<string>
  /** The operations of clients, if they can be drawn. */
  readonly told?: () => ClientOperations
}

/**
 * Makes the workload of a day. The workload reports situations and violations to `stage` as soon as it observes them.
 */
export type MakeWorkload = (stage: Stage) => Workload
