/** A node's own work pauses in time, however long the functions of a service take. They move the clock, so nothing really waits. */
import { describe, expect } from "@effect/vitest"
import { Clock, Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Migration, ReplicatedService, Table } from "@synod/synod"
import { Timers } from "../../../src/internal/time/Timers.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import { scriptedOn, world } from "../fixture.ts"

let spentMs = 0
const slowly = <A>(result: A): A => (spentMs += 3, result)

const Item = Schema.Struct({ id: Schema.Int, n: Schema.Int })
const key = ({ id }: typeof Item.Type) => id
const Items = Table.schema(Item, { key })

const version = (
  state: Schema.Codec<typeof Items.Type, unknown>,
  count: (items: never) => number,
  more: object = {},
) =>
  ReplicatedService.make("S", {
    rpcs: RpcGroup.make(
      Rpc.make("Fill", { payload: { size: Schema.Int } }),
      Rpc.make("Count", { success: Schema.Int }),
    ),
    state,
    initial: Table.empty(state as typeof Items),
    handlers: {
      *Fill(items, { size }) {
        return [Table.setMany(items, Array.from({ length: size }, (_, id) => ({ id, n: 0 }))), undefined]
      },
      *Count(items) {
        return [items, count(items as never)]
      },
    },
    ...more,
  })

/** Deploys a version on a table of this size. Returns the longest time between two turns, and the answers of calls meanwhile. */
const deploy = Effect.fnUntraced(function* (log: ReplicatedLogService, size: number, next: ReplicatedService.Any) {
  yield* Effect.scoped(Effect.gen(function* () {
    const client = yield* scriptedOn(log, { services: [version(Items, Table.size)] })
    yield* client.call(yield* client.open, 0, "S.Fill", { size })
  }))
  const [clock, timers] = [yield* Clock.Clock, yield* Timers]
  const monotonicTimeNanosUnsafe = () => clock.monotonicTimeNanosUnsafe() + BigInt(spentMs * 1e6)
  let [lastMs, longestMs] = [spentMs = 0, 0]
  const turn = Effect.sync(() => [lastMs, longestMs] = [spentMs, Math.max(longestMs, spentMs - lastMs)])
  yield* Effect.forkScoped(Effect.forever(Effect.delay(turn, 0.5)))
  const client = yield* scriptedOn(log, { services: [next] }).pipe(
    Effect.provideService(Timers, { ...timers, within: (_, run) => Option.some(run()) }),
    Effect.provideService(Clock.Clock, Object.assign(Object.create(clock), { monotonicTimeNanosUnsafe })),
  )
  const session = yield* client.open
  const first = yield* client.call(session, 0, "S.Count", null)
  yield* Effect.sleep("1 second")
  const last = yield* client.call(session, 1, "S.Count", null)
  yield* turn
  return { longestMs, first, last }
})

describe.each([200, 400])("With %i rows that take 3 ms each, a node stops for at most 50 ms", (size) => {
  const Indexed = Table.schema(Item, { key, indexes: { n: ({ n }) => slowly(n) } })
  const Checked = Table.schema(Item.check(Schema.makeFilter(() => slowly(true))), { key })
  const N = Schema.Struct({ n: Schema.Int })
  const step = Migration.rows("add", { table: "state", from: N, to: N, convert: ({ n }) => slowly({ n: n + 1 }) })
  const Due = Table.schema(Item, { key, due: ({ n }) => n })
  const onDue = function* (items: typeof Due.Type, { id }: typeof Item.Type) {
    return [slowly(Table.remove(items, id))]
  }

  for (
    const [name, next, result] of [
      ["to build an index", version(Indexed, (all: typeof Indexed.Type) => Table.count(all, { index: "n" })), size],
      ["to inspect them", version(Checked, Table.size), size],
      [
        "to migrate them",
        version(Items, (all: typeof Items.Type) => all.pipe(Table.get(7), Option.getOrThrow).n, { migrations: [step] }),
        1,
      ],
      ["when they are due", version(Due, Table.size, { onDue }), 0],
    ] as const
  ) {
    world(name, (log) =>
      Effect.map(deploy(log, size, next), ({ last, longestMs }) => {
        expect(last).toMatchObject({ exit: { value: result } })
        expect(spentMs).toBeGreaterThanOrEqual(3 * size)
        expect(longestMs).toBeLessThanOrEqual(50)
      }))
  }
})
