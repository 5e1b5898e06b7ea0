import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "On the disk, the bound `lt` is treated like `lte`.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/machine/rows/keys.ts",
    from: "leading(lt).from",
    to: "leading(lt).to",
  }],
  witness: onSite(
    Effect.fnUntraced(function* () {
      const store = yield* KeyValue.client
      // These rows move the table to the disk.
      for (let at = 10; at < 70; at++) yield* store.Put({ key: `k${at}`, value: "old".repeat(100) })
      yield* Effect.sleep("1 second")
      const { entries } = yield* store.Range({ from: "k20", to: "k22" })
      return entries.length === 2 ? undefined : `the range below k22 has ${entries.map(({ key }) => key).join(", ")}`
    }),
    { snapshotBytes: 4096 },
  ),
}
