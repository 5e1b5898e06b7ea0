/**
 * Accounts as actors, their loads, and the program that serves them.
 *
 * @module
 */
import { Duration, Effect, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Table } from "@synod/synod"
import { main } from "@synod/synod/cli"

export const Account = Actor.make("Account", {
  key: Schema.Int,
  rpcs: RpcGroup.make(
    Rpc.make("Add", { payload: { tell: Schema.Array(Schema.Int) } }),
    Rpc.make("Fill", { payload: { rows: Schema.Int } }),
  ),
})

const Line = Schema.Struct({ number: Schema.Int, text: Schema.String })

export const AccountServer = Actor.implement(Account, {
  state: Schema.Int,
  initial: 0,
  tables: { lines: Table.schema(Line, { key: ({ number }) => number }) },
  handlers: {
    *Add({ tell }, account) {
      yield* account.update((count) => count + 1)
      for (const other of tell) yield* Account.send(other).Add({ tell: [] })
    },
    *Fill({ rows }, account) {
      for (let number = 0; number < rows; number++) {
        yield* account.lines.set({ number, text: `${yield* Random.next}`.padEnd(100, ".") })
      }
    },
  },
})

/** The shares of the calls that go to one key, and that send a message to any other. */
export interface Load {
  readonly hot: number
  readonly telling: number
}

export const loads = {
  "uniform keys": { hot: 0, telling: 0 },
  "a hot key": { hot: 0.1, telling: 0 },
  "with messages": { hot: 0, telling: 0.1 },
} satisfies Record<string, Load>

export const callersPerPartition = 64

const anyKey = Random.nextIntBetween(1, 100_000)

export const makeCalls = Effect.fnUntraced(function* ({ hot, telling }: Load, calls: number, callers: number) {
  const account = yield* Account.client
  const call = Effect.gen(function* () {
    const drawn = yield* Random.next
    yield* account(drawn < hot ? 0 : yield* anyKey).Add({ tell: drawn < telling ? [yield* anyKey] : [] })
  })
  yield* Effect.replicateEffect(call, calls, { concurrency: callers, discard: true })
})

/** The calls per second under each load, after a round to warm up. A round ends when `drained` finds no message left. */
export const ratesOf = <E, R>(partitions: number, callsPerPartition: number, drained: Effect.Effect<unknown, E, R>) => {
  const rateOf = (load: Load, calls = partitions * callsPerPartition) =>
    Effect.timed(Effect.andThen(makeCalls(load, calls, partitions * callersPerPartition), drained)).pipe(
      Effect.map(([time]) => calls / Duration.toSeconds(time)),
    )
  const warmUp = rateOf({ hot: 0, telling: 1 / 2 }, partitions * callsPerPartition / 5)
  return Effect.andThen(warmUp, Effect.forEach(Object.values(loads), (load) => rateOf(load)))
}

if (import.meta.main) main({ services: [AccountServer] })
