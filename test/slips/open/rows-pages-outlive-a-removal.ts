import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "The store keeps its cached pages when a row is removed.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/storage/rows/Store.ts",
    from: "if (this.cachedLength > 0)",
    to: "if (this.cachedLength > 0 && text !== undefined)",
  }],
  witness: onSite(
    Effect.fnUntraced(function* () {
      const store = yield* KeyValue.client
      // These rows move the table to the disk.
      for (let at = 10; at < 70; at++) yield* store.Put({ key: `k${at}`, value: "old".repeat(100) })
      yield* Effect.sleep("1 second")
      yield* Effect.replicateEffect(store.Range({ prefix: "k2" }), 2)
      yield* store.Delete({ key: "k25" })
      yield* Effect.sleep("100 millis")
      const { entries } = yield* store.Range({ prefix: "k2" })
      return entries.some(({ key }) => key === "k25") ? "a range has a key that was deleted" : undefined
    }),
    { snapshotBytes: 4096 },
  ),
}
