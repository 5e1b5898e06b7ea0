import { Effect } from "effect"
import { Account, first, fourth } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { onAccounts } from "../support/accounts.ts"

export const slip: Slip = {
  mistake: "A sender takes the receiver's counter for one that starts at 0, and drops one letter too many.",
  hint: { service: "partitions" },
  edits: [{
    file: "src/actors/Channels.ts",
    from: "lte: [target, source, number]",
    to: "lte: [target, source, number + 1]",
  }],
  witness: onAccounts(function* () {
    const account = yield* Account.client
    yield* Effect.replicateEffect(account(first).Tell({ to: fourth, text: "hello" }), 30)
    yield* Effect.sleep("20 seconds")
    const { length } = yield* account(fourth).Heard()
    return length === 30 ? undefined : `${length} of 30 messages have arrived`
  }, { partitions: 2 }),
}
