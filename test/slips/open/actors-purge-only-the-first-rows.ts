import { witness } from "../../actors/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "The delete of an actor ends after its first step, although rows are left.",
  hint: { service: "actors", program: "test/actors/days.ts" },
  edits: [{
    file: "src/actors/deletion/purge.ts",
    from: "if (!step.portion.isFull) return",
    to: "if (true) return",
  }],
  witness,
}
