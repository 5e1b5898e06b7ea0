/** Due work of actors that use each other in a cycle. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import { Actor, ReplicatedService } from "@synod/synod"
import { TestActor } from "@synod/synod/testing"
import { Bench } from "../replicated/Bench.ts"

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

it("a deadline that another service of a cycle moves in the moment when it is due does not run early", () => {
  const rpcs = RpcGroup.make(Rpc.make("Move", { payload: { to: Schema.Int } }))
  const [a, b] = [ReplicatedService.contract("A", { rpcs }), ReplicatedService.contract("B", { rpcs })]
  const ran: Array<string> = []
  const moving = (own: typeof a | typeof b, other: typeof a | typeof b) =>
    ReplicatedService.make(own.name, {
      rpcs,
      state: Schema.NullOr(Schema.Int),
      initial: null,
      reentrant: true,
      contracts: [other],
      handlers: { Move: (_, { to }) => Effect.succeed([to, undefined] as const) },
      deadlines: {
        next: (atMs) => atMs ?? undefined,
        *onDue() {
          ran.push(own.name)
          yield* other.local.Move({ to: 500 })
          return [null]
        },
      },
    })
  const bench = new Bench(moving(a, b), moving(b, a))
  const session = bench.open()
  for (const name of ["A.Move", "B.Move"]) bench.call(session, name, { to: 100 })
  bench.nowMs = 100
  bench.keepAlive(session)
  expect([ran.length, bench.defects]).toEqual([1, []])
})
