import { witness } from "../../replicated/live/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A query that reads `call.index` does not run again when that moves.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/machine/run/ReadSet.ts",
    from: "if (now.nextIndex !== before.nextIndex) visitField(callIndex)",
    to: "if (now.nextIndex < before.nextIndex) visitField(callIndex)",
  }],
  witness,
}
