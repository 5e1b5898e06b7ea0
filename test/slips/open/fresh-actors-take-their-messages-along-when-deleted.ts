import { Effect } from "effect"
import { Transaction } from "@synod/synod"
import { Account, first, fourth } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"
import { onAccounts } from "../support/accounts.ts"

export const slip: Slip = {
  mistake: "The delete of an actor removes all its entries from the outbox, not only its timers.",
  hint: { service: "actors", program: "test/actors/days.ts" },
  edits: [{
    file: "src/actors/deletion/purge.ts",
    from: '[actor, "timer"]',
    to: "[actor]",
  }],
  witness: onAccounts(function* () {
    const account = yield* Account.client
    yield* account(first).Add({ amount: 1 })
    yield* Transaction.run(Effect.andThen(account(first).Tell({ to: fourth, text: "bye" }), account(first).Close()))
    yield* Effect.sleep("5 seconds")
    return (yield* account(fourth).Heard()).includes("bye") ? undefined : "the last message of an actor is lost"
  }),
}
