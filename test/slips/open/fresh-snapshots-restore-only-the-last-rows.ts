import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { nodes, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: "Each step that restores a table begins with an empty one.",
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/machine/stored/image.ts",
    from: "const draft = rows.draft()",
    to: "const draft = Rows.of(image[1]).draft()",
  }],
  witness: onSite(
    Effect.fnUntraced(function* (site) {
      const store = yield* KeyValue.client
      const keys = Array.from({ length: 300 }, (_, at) => `k${at}`)
      yield* Effect.forEach(keys, (key) => store.Put({ key, value: "x" }), { concurrency: 100 })
      // These writes cause a snapshot, and the table stays in the heap.
      for (let count = 100; count < 200; count++) yield* store.Put({ key: "z", value: `${count}`.repeat(10_000) })
      yield* Effect.sleep("2 seconds")
      const read = Effect.andThen(Effect.forEach(nodes, site.restart), store.Get({ key: "k0" }))
      return yield* Effect.match(read, {
        onFailure: ({ message }) => `the cluster does not survive a restart: ${message}`,
        onSuccess: (entry) => entry?.value === "x" ? undefined : "a restart has lost a key",
      })
    }),
    { snapshotBytes: 2 ** 21 },
  ),
}
