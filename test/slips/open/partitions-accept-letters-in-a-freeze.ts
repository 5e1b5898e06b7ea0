import { Effect } from "effect"
import { type Entry, laneTo } from "../../../src/actors/Outbox.ts"
import { bucketOf } from "../../../src/model/Partition.ts"
import { fourth, third } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { SplitScript } from "../support/SplitScript.ts"

export const slip: Slip = {
  mistake: "A freeze holds up only the writes that name a bucket, so letters still arrive after the last page.",
  hint: { service: "partitions" },
  edits: [{
    file: "src/partitions/machine/PartitionState.ts",
    from: "bucket === undefined || bucket >=",
    to: "bucket !== undefined && bucket >=",
  }],
  witness: Effect.sync(() => {
    const run = new SplitScript()
    const [sender, receiver] = [JSON.stringify(fourth), JSON.stringify(third)]
    const message: Entry = {
      actor: sender,
      kind: "message",
      lane: laneTo("Account", receiver),
      number: 0,
      service: "Account",
      procedure: "Hear",
      payload: JSON.stringify({ key: third, payload: { text: "hello" } }),
      hops: 0,
      dueMs: 0,
      dateMs: null,
    }
    const letters = [{
      source: bucketOf(sender),
      target: bucketOf(receiver),
      number: 1,
      text: JSON.stringify(message),
      isLast: true,
    }]
    run.freezeAndCatchUp()
    const isDropped = run.source.accepts(letters)
    run.cut()
    if (!isDropped) run.target.accepts(letters)
    run.target.bench.nowMs += 1000
    run.target.call("Add", third, { amount: 1 })
    return JSON.stringify(run.target.call("Heard", third)) === '["hello"]' ? undefined : "an accepted message is lost"
  }),
}
