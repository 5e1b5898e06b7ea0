import { Effect } from "effect"
import { Migration } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import type { Slip } from "../Slip.ts"
import { Amount, Amounts, amountsAfter } from "../support/amounts.ts"

const times = (factor: number) =>
  Migration.rows(`times ${factor}`, {
    table: "state",
    from: Amount,
    to: Amount,
    convert: ({ amount, id }) => ({ id, amount: amount * factor }),
  })

export const slip: Slip = {
  mistake: "A row that is several migrations behind gets only the last one.",
  hint: { service: "deploys" },
  edits: [{
    file: "src/replicated/machine/codec/TableCodec.ts",
    from: "passThrough(migrations.slice(row.version)",
    to: "passThrough(migrations.slice(-1)",
  }],
  witness: Effect.gen(function* () {
    const [amounts, cluster] = [yield* Amounts.client, yield* TestCluster]
    yield* amounts.Set({ id: 1, amount: 1 })
    yield* cluster.deploy([amountsAfter(times(2), times(3))])
    yield* Effect.sleep("10 seconds")
    const sum = yield* amounts.Sum({ ids: [1] })
    return sum === 6 ? undefined : `1 was doubled and tripled, and has become ${sum}`
  }).pipe(Effect.provide(TestCluster.layer({ services: [Amounts] }))),
}
