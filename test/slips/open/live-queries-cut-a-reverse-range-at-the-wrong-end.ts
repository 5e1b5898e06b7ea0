import { witness } from "../../replicated/live/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A range that was read in part is cut as if it had been read upwards.",
  hint: { service: "live-queries", program: "test/replicated/live/days.ts" },
  edits: [{
    file: "src/replicated/machine/run/ReadSet.ts",
    from: "return reverse === true ? { from, to: whole.to } : { from: whole.from, to }",
    to: "return { from: whole.from, to }",
  }],
  witness,
}
