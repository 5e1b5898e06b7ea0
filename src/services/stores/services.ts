import type * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { Circuits } from "./circuitBreaker.ts"
import { Shards } from "./cluster/service.ts"
import { Values } from "./keyValue.ts"
import { Queues } from "./queue/service.ts"
import { RateLimits } from "./rateLimiter.ts"
import { Workflows } from "./workflow/service.ts"

/** The services of the stores. Every deployed node runs them. Only a `Replica.layer` of your own needs this list. */
export const services: ReadonlyArray<ReplicatedService.Any> = [RateLimits, Circuits, Values, Queues, Shards, Workflows]
