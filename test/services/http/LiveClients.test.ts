/** Which streams share a client. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ReplicatedClient } from "@synod/synod"
import * as LiveClients from "../../../src/services/http/LiveClients.ts"
import { alone } from "./fixture.ts"

it.effect("A caller with many streams leaves others clients of their own, and an ended stream frees its client", () =>
  Effect.gen(function* () {
    const lend = yield* LiveClients.make(yield* ReplicatedClient)
    const ofEnded = yield* Effect.scoped(lend("ann"))
    const ofBob = new Set(yield* Effect.replicateEffect(lend("bob"), 200))
    const ofOthers = new Set(yield* Effect.forEach(Array.from({ length: 48 }, (_, at) => `user ${at}`), lend))
    expect([ofBob.size, ofOthers.size, ofBob.isDisjointFrom(ofOthers), ofBob.has(ofEnded)]).toEqual([
      16,
      48,
      true,
      true,
    ])
  }).pipe(Effect.provide(alone([]))))
