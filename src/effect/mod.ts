/**
 * Effect's stores on a Synod group, in place of Redis or SQL. Each is a Layer that needs a client of the group, and `Group`
 * provides that client.
 *
 * @example A rate limiter that several processes share
 * ```ts
 * import { Group, RateLimiterStore } from "@synod/synod/effect"
 * import { Layer } from "effect"
 * import { RateLimiter } from "effect/persistence"
 *
 * const Limiter = RateLimiter.layer.pipe(Layer.provide(RateLimiterStore.layer), Layer.provide(Group.layerEmbedded()))
 * ```
 * @module
 */
export * as CircuitBreakerStore from "./CircuitBreakerStore.ts"
export { fencingToken, FencingTokens, type FencingTokensService } from "./cluster/FencingTokens.ts"
export * as MessageStorage from "./cluster/MessageStorage.ts"
export * as RunnerStorage from "./cluster/RunnerStorage.ts"
export { subjects } from "../testing/builtin/stores/subjects.ts"
export * as Group from "./Group.ts"
export * as KeyValueStore from "./KeyValueStore.ts"
export * as PersistedQueueStore from "./PersistedQueueStore.ts"
export * as Queues from "./Queues.ts"
export * as RateLimiterStore from "./RateLimiterStore.ts"
export { services } from "../services/stores/services.ts"
export * as WorkflowEngine from "./workflow/WorkflowEngine.ts"
export * as Workflows from "./workflow/Workflows.ts"
export * as WorkflowJob from "../actors/WorkflowJob.ts"
