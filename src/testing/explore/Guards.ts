/**
 * Actions with a guard. A guard may read the whole state, so a site alone does not say whether they are possible.
 *
 * @module
 */
import type { Choice, Choices } from "./Choices.ts"
import { Judge } from "./Judge.ts"
import type { Tables } from "./Tables.ts"

/** An action of one slot, and its guard. */
export interface Guarded<H> {
  readonly choice: Choice
  readonly guard: Judge<H>
}

/** The guarded actions of all slots. */
export const guardedActions = <H>(tables: Tables<H>, choices: Choices<H>): ReadonlyArray<Guarded<H>> => {
  const { members, slots, world } = tables.layout
  return slots.flatMap((slot) =>
    slot.actions.flatMap((index) => {
      const { name, when } = world.actions?.[index] ?? {}
      if (when === undefined) return []
      const { role, self } = slot
      const guard = new Judge(
        tables,
        `guard of "${name}"`,
        (view) => !view.down(self.node) && when(view.state(role, self.node), { self, members, from: self }, view),
      )
      return { choice: choices.action(slot, index), guard }
    })
  )
}
