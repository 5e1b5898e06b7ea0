import { witness } from "../../actors/days.ts"
import type { Slip } from "../Slip.ts"

export const slip: Slip = {
  mistake: "A timer whose message cannot be read counts as fired.",
  hint: { service: "actors", program: "test/actors/days.ts" },
  edits: [{
    file: "src/actors/delivery.ts",
    from: "if (Exit.isFailure(ended)) return yield* backOff(",
    to: "if (Exit.isFailure(ended)) return isTimer ? handled : yield* backOff(",
  }],
  witness,
}
