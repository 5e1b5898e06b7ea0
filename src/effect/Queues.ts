/**
 * Lets a program see and mend the jobs of queues, as `synod queues` does.
 *
 * @module
 */
import type { Effect } from "effect"
import type { ReplicatedClient, TypedClient } from "../replicated/mod.ts"
import type { Procedures } from "../services/stores/queue/admin.ts"
import * as All from "../services/stores/queue/all.ts"

export type { Procedures } from "../services/stores/queue/admin.ts"
export * from "../services/stores/queue/operators.ts"

/** A client of the procedures for operators. */
export const client: Effect.Effect<TypedClient<Procedures>, never, ReplicatedClient> = All.client
