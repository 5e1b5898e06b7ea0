import { Effect } from "effect"
import { KeyValue } from "@synod/synod"
import type { Slip } from "../Slip.ts"
import { nodes, onSite } from "../support/services.ts"

export const slip: Slip = {
  mistake: 'A write set takes a new value of 0, false, null or "" for no change.',
  hint: { service: "key-value" },
  edits: [{
    file: "src/replicated/machine/stored/Patch.ts",
    from: "if (patch !== undefined) setField(",
    to: "if (patch) setField(",
  }],
  witness: onSite(Effect.fnUntraced(function* (site) {
    const store = yield* KeyValue.client
    for (const value of ["leek", ""]) yield* store.Put({ key: "soup", value })
    const read = Effect.andThen(Effect.forEach(nodes, site.restart), store.Get({ key: "soup" }))
    return yield* Effect.match(read, {
      onFailure: ({ message }) => `the cluster does not survive a restart: ${message}`,
      onSuccess: (entry) => entry?.value === "" ? undefined : "a key has its old value again",
    })
  })),
}
