import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "A scan ends at a stretch that has no keys for it, although more stretches follow.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/storage/rows/Stretches.ts",
    from: "const isOver = ",
    to: "const isOver = pairs.length === 0 || ",
  }],
  witness: onSite(
    Effect.fnUntraced(function* () {
      const store = yield* KeyValue.client
      const keys = Array.from({ length: 12 }, (_, at) => `k${10 + at}`)
      // These rows fill two stretches. The first one outlasts its part of the range.
      for (const key of ["a", ...keys]) yield* store.Put({ key, value: "x".repeat(50_000) })
      yield* Effect.sleep("1 second")
      for (const key of keys.slice(0, -1)) yield* store.Delete({ key })
      yield* Effect.sleep("1 second")
      const { entries } = yield* store.Range({ prefix: "k" })
      return entries.length === 1 ? undefined : "a range lacks a key that was never deleted"
    }),
    { snapshotBytes: 4096 },
  ),
}
