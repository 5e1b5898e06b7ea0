/**
 * Actions and requests with a guard. A guard may read the whole state, so a site alone does not say whether they are possible.
 *
 * @module
 */
import type { Choice, Choices } from "./Choices.ts"
import { Judge } from "./Judge.ts"
import type { Tables } from "./Tables.ts"

/** An action or a request of one slot, and its guard. */
export interface Guarded<H> {
  readonly choice: Choice
  readonly guard: Judge<H>
}

/** The guarded requests and actions of all slots. */
export const guardedChoices = <H>(tables: Tables<H>, choices: Choices<H>): ReadonlyArray<Guarded<H>> => [
  ...guardedRequests(tables, choices),
  ...guardedActions(tables, choices),
]

const guardedRequests = <H>(tables: Tables<H>, { requests }: Choices<H>): ReadonlyArray<Guarded<H>> =>
  requests.flatMap((choice, index) => {
    const { name, node, when } = tables.layout.world.clients?.[index] ?? {}
    if (node === undefined || when === undefined) return []
    return { choice, guard: new Judge(tables, `guard of "${name}"`, (view) => !view.down(node) && when(view)) }
  })

const guardedActions = <H>(tables: Tables<H>, choices: Choices<H>): ReadonlyArray<Guarded<H>> => {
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
