/**
 * The replicated services behind the stores.
 *
 * @module
 */
import type { ReplicatedService } from "../../replicated/mod.ts"
import { Circuits } from "./circuit-breaker/service.ts"
import { Shards } from "./cluster/service.ts"
import { Values } from "./key-value/service.ts"
import { Queues } from "./queue/service.ts"
import { RateLimits } from "./rate-limiter/service.ts"
import { Workflows } from "./workflow/service.ts"

/** The services that every node of the group must run. For a cluster beside the application, pass them to `main`. */
export const services: ReadonlyArray<ReplicatedService.Any> = [RateLimits, Circuits, Values, Queues, Shards, Workflows]
