import { witness } from "../../replicated/live/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A changed row invalidates the readers of its new keys in the indexes, but not those of its old ones.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/machine/run/ReadSet.ts",
    from: "if (row?.keys !== last?.keys) visitEntries(key, last)",
    to: "if (row === undefined) visitEntries(key, last)",
  }],
  witness,
}
