/**
 * Lets a program see and mend the executions of workflows, as `synod workflows` does.
 *
 * @module
 */
import type { Effect } from "effect"
import type { ReplicatedClient, TypedClient } from "../../replicated/mod.ts"
import type { Procedures } from "../../services/stores/workflow/admin.ts"
import { Workflows } from "../../services/stores/workflow/service.ts"

export type { Procedures } from "../../services/stores/workflow/admin.ts"
export * from "../../services/stores/workflow/operators.ts"

/** A client of the procedures for operators. */
export const client: Effect.Effect<TypedClient<Procedures>, never, ReplicatedClient> = Workflows.client
