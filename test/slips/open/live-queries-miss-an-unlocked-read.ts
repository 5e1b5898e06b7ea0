import { witness } from "../../replicated/live/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A read that takes no lock is in no read set either.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/machine/run/ReadSet.ts",
    from: 'this.hearsUnlocked = purpose === "live query"',
    to: "this.hearsUnlocked = false",
  }],
  witness,
}
