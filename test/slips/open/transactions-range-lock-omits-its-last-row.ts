import { Effect, Option, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService, Table, Transaction } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"

const Job = Schema.Struct({ id: Schema.Int, worker: Schema.NullOr(Schema.String) })
const Jobs = Table.schema(Job, { key: ({ id }) => id })
const Board = ReplicatedService.make("Board", {
  rpcs: RpcGroup.make(Rpc.make("First", { success: Job }), Rpc.make("Set", { payload: Job })),
  state: Jobs,
  initial: Table.make(Jobs, { id: 1, worker: null }, { id: 2, worker: null }),
  handlers: {
    *First(jobs) {
      return [jobs, Option.getOrThrow(Table.first(jobs, { gte: 0 }))]
    },
    *Set(jobs, job) {
      return [Table.set(jobs, job), undefined]
    },
  },
})

export const slip: Slip = {
  mistake: "A lock on a range that was read in part ends before the last row that was read.",
  hint: { service: "bank" },
  edits: [{
    file: "src/replicated/machine/transactions/locks.ts",
    from: "last[1])) <= 0",
    to: "last[1])) < 0",
  }],
  witness: Effect.gen(function* () {
    const board = yield* Board.client
    const take = (worker: string, thinkMs: number) =>
      Transaction.run(Effect.gen(function* () {
        const job = yield* board.First()
        if (job.worker !== null) return []
        yield* Effect.sleep(thinkMs)
        yield* board.Set({ ...job, worker })
        return [worker]
      }))
    const winners = (yield* Effect.all([take("Ada", 100), take("Grace", 300)], { concurrency: "unbounded" })).flat()
    return winners.length === 1 ? undefined : `one job was free for ${winners.join(" and ")}`
  }).pipe(Effect.provide(TestCluster.layer({ services: [Board] }))),
}
