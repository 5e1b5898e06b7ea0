import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, ReadOnly } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

const Trial = Actor.make("Trial", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Begin"),
    Rpc.make("End").annotate(Internal, true),
    Rpc.make("HasEnded", { success: Schema.Boolean }).annotate(ReadOnly, true),
  ),
})

const services = [Actor.implement(Trial, {
  state: Schema.Boolean,
  initial: false,
  handlers: {
    Begin: (_, trial) => trial.timer("end", { after: "30 days" }).End(),
    End: (_, trial) => trial.set(true),
    HasEnded: (_, trial) => trial.state,
  },
})]

it.effect("skipped days add up, over restarts and in a partition that starts later", () =>
  Effect.gen(function* () {
    const trials = Array.from("abcdef", yield* Trial.client)
    const ended = Effect.map(Effect.forEach(trials, (trial) => trial.HasEnded()), (all) => new Set(all))
    yield* Effect.forEach(trials, (trial) => trial.Begin())
    yield* TestCluster.skip("29 days")
    expect(yield* ended).toEqual(new Set([false]))
    yield* (yield* TestCluster).deploy(services)
    yield* TestCluster.split
    yield* TestCluster.skip("1 day")
    expect(yield* ended).toEqual(new Set([true]))
    expect(String(yield* Effect.exit(TestCluster.skip(Infinity)))).toContain("takes a finite duration")
  }).pipe(Effect.provide(TestCluster.layer({ services }))))
