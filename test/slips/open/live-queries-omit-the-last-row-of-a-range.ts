import { witness } from "../../replicated/live/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A range that was read in part ends before the last row that was read.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/machine/run/ReadSet.ts",
    from: "{ from: whole.from, to }",
    to: "{ from: whole.from, to: from }",
  }],
  witness,
}
