/** Due work of actors that use each other in a cycle. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import { Actor } from "@synod/synod"
import { TestActor } from "@synod/synod/testing"

const Alarm = Actor.make("Alarm", {
  rpcs: RpcGroup.make(
    Rpc.make("Set", { payload: { after: Schema.Int } }),
    Rpc.make("Ring"),
    Rpc.make("Rung", { success: Schema.Array(Schema.Finite) }),
  ),
})
const Sleeper = Actor.make("Sleeper", { rpcs: RpcGroup.make(Rpc.make("Sleep"), Rpc.make("Snooze")) })

const alarm = Actor.implement(Alarm, {
  state: Schema.Array(Schema.Finite),
  initial: [],
  uses: [Sleeper],
  handlers: {
    Set: ({ after }, self) => self.timer("ring", { after }).Ring(),
    Ring: (_, self) => Effect.flatMap(self.date, (dateMs) => Effect.asVoid(self.update((rung) => [...rung, dateMs]))),
    Rung: (_, self) => self.state,
  },
})

const sleeper = Actor.implement(Sleeper, {
  uses: [Alarm],
  handlers: {
    Sleep: (_, self) =>
      Effect.andThen(Alarm.local().Set({ after: 100 }), self.timer("snooze", { after: 100 }).Snooze()),
    Snooze: () => Alarm.local().Set({ after: 500 }),
  },
})

it.effect("a timer that another type of actor replaces in the moment when it is due does not fire early", () =>
  Effect.gen(function* () {
    yield* (yield* Sleeper.client)().Sleep()
    yield* TestClock.adjust("1 second")
    expect(yield* (yield* Alarm.client)().Rung()).toEqual([600])
  }).pipe(Effect.provide(TestActor.layer({ services: [alarm, sleeper] }))))
