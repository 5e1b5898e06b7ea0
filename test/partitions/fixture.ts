/** Accounts that pay each other, for the tests of partitions. */
import { it } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Job, ReadOnly, ReplicatedClient, Table } from "@synod/synod"
import { TestCluster, type TestClusterOptions } from "@synod/synod/testing"
import { bucketOf } from "../../src/model/Partition.ts"
import { reportOf } from "../../src/partitions/operator/splits.ts"

const Line = Schema.Struct({ number: Schema.Int, text: Schema.String })
const text = Schema.String

export const rpcs = RpcGroup.make(
  Rpc.make("Add", { payload: { amount: Schema.Int }, success: Schema.Int }),
  Rpc.make("AddOnce", { payload: { id: text }, success: Schema.Int, primaryKey: ({ id }) => id }),
  Rpc.make("Tell", { payload: { to: text, text, times: Schema.optional(Schema.Int) } }),
  Rpc.make("Hear", { payload: { text } }).annotate(Internal, true),
  Rpc.make("Remind", { payload: { text, afterMs: Schema.Int } }),
  Rpc.make("Work", { payload: { text } }),
  Rpc.make("Close"),
  Rpc.make("Balance", { success: Schema.Int }).annotate(ReadOnly, true),
  Rpc.make("Heard", { success: Schema.Array(text) }).annotate(ReadOnly, true),
)

export const Account = Actor.make("Account", { key: Schema.String, rpcs })

const Shout = Job.make("Shout", {
  payload: text,
  success: text,
  run: (text) => Effect.delay(Effect.succeed(text.toUpperCase()), "20 seconds"),
})

export const accounts = (contract = Account, { diesAt = "" } = {}) =>
  Actor.implement(contract, {
    state: Schema.Int,
    initial: 0,
    tables: { lines: Table.schema(Line, { key: ({ number }) => number }) },
    indexes: { balance: (balance) => balance },
    uses: [Shout],
    handlers: {
      Add: ({ amount }, self) => self.update((balance) => balance + amount),
      AddOnce: (_, self) => self.update((balance) => balance + 1),
      Tell: ({ text, times = 1, to }) => contract.send(to).Hear({ text: text.repeat(times) }),
      *Hear({ text }, self) {
        if (text === diesAt) throw new Error("a bug")
        yield* self.lines.set({ number: yield* self.lines.count(), text })
      },
      Remind: ({ afterMs, text }, self) => self.timer(text, { after: afterMs }).Hear({ text }),
      Work: ({ text }) => Shout.enqueue(text),
      Close: (_, self) => self.delete,
      Balance: (_, self) => self.state,
      Heard: (_, self) => Effect.map(self.lines.range(), (lines) => lines.map(({ text }) => text)),
    },
    onResult: { Shout: ({ result }, self) => contract.send(self.key).Hear({ text: Result.getOrThrow(result) }) },
  })

/** The first keys whose buckets are in a range. */
export const keysIn = (from: number, to: number, count: number) =>
  Array.from({ length: 20_000 }, (_, at) => `k${at}`)
    .filter((key) => from <= bucketOf(JSON.stringify(key)) && bucketOf(JSON.stringify(key)) < to).slice(0, count)

/** One key in each quarter of the buckets. */
export const [first, second, third, fourth] = [0, 64, 128, 192].map((from) => keysIn(from, from + 64, 1).join()) as [
  string,
  string,
  string,
  string,
]

/** Runs an effect with the nodes and the client of a partition. */
export const at = <A, E>(number: number, effect: Effect.Effect<A, E, TestCluster | ReplicatedClient>) =>
  Effect.flatMap(
    TestCluster,
    ({ other }) => Effect.provide(effect, other(number === 0 ? "synod" : `partition-${number}`)),
  )

export const { split } = TestCluster
export const crashAll = Effect.flatMap(TestCluster, ({ crash, nodes }) => Effect.forEach(nodes, crash))
export const restartAll = Effect.flatMap(
  TestCluster,
  ({ nodes, restart }) => Effect.forEach(nodes, restart, { concurrency: 3 }),
)
export const report = Effect.flatMap(ReplicatedClient, reportOf)

export const inCluster = (
  name: string,
  test: () => Generator<Effect.Effect<unknown, unknown, TestCluster | ReplicatedClient>, void>,
  options: TestClusterOptions = {},
) => it.effect(name, () => Effect.provide(Effect.gen(test), TestCluster.layer({ services: [accounts()], ...options })))
