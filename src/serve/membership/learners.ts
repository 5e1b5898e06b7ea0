/**
 * Keeps a learner from becoming a member until it has applied the log. One with other services can hold the log and still
 * stop at one of its entries. As a member, it would then count against the majority.
 *
 * @module
 */
import { Effect } from "effect"
import { counted } from "../../internal/counted.ts"
import type { Slot } from "../../model/Slot.ts"
import type { Contact } from "../../model/View.ts"
import { askStatus } from "./askStatus.ts"
import type { Reach } from "./lookUp.ts"

/** Asks a learner for its status. Returns what it lacks, or `undefined` once it has applied the slots below `decided`. */
export const obstacleOf = (reach: Reach) => (learner: Contact, decided: Slot): Effect.Effect<string | undefined> =>
  Effect.match(askStatus(learner, reach, ({ applied }) => applied < decided), {
    onFailure: (problem) => `waiting for ${learner.node} to answer at its port for clients (${problem}): see its log`,
    onSuccess: ({ applied }) =>
      applied >= decided
        ? undefined
        : `${learner.node} is applying the log: ${counted(decided - applied, "slot")} to go`,
  })
