/**
 * Test actors without a cluster. `@synod/synod/testing` has the same names, but takes longer to load.
 *
 * @example Let a day pass
 * ```ts
 * import { Actor } from "@synod/synod"
 * import { TestActor } from "@synod/synod/testing/actor"
 * import { Effect, Schema } from "effect"
 * import { Rpc, RpcGroup } from "effect/rpc"
 * import { TestClock } from "effect/testing"
 *
 * const Lamp = Actor.make("Lamp", { rpcs: RpcGroup.make(Rpc.make("On"), Rpc.make("Off")) })
 *
 * const LampServer = Actor.implement(Lamp, {
 *   state: Schema.Boolean,
 *   initial: false,
 *   handlers: {
 *     On: (_, lamp) => Effect.andThen(lamp.set(true), lamp.timer("off", { after: "1 day" }).Off()),
 *     Off: (_, lamp) => lamp.set(false),
 *   },
 * })
 *
 * const test = Effect.gen(function* () {
 *   yield* (yield* Lamp.client)().On()
 *   yield* TestClock.adjust("1 day")
 * })
 * await Effect.runPromise(Effect.provide(test, TestActor.layer({ services: [LampServer] })))
 * ```
 * @module
 */
export type { EnqueuedJob } from "./EnqueuedJob.ts"
export { type SentMessage, TestActor, type TestActorService } from "./TestActor.ts"
