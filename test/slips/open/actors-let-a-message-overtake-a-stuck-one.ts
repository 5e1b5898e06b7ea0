import { witness } from "../../actors/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A new message is due at once, even if its lane holds an earlier one.",
  hint: { service: "actors", program: "test/actors/days.ts" },
  edits: [{
    file: "src/actors/Outbox.ts",
    from: 'const isDue = last === undefined && (draft.kind === "message" || draft.kind === "job")',
    to: 'const isDue = draft.kind === "message" || (last === undefined && draft.kind === "job")',
  }],
  witness,
}
