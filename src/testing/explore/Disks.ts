/**
 * The durable state of the roles of a model.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { text } from "./Canonical.ts"
import { InvalidModel } from "./InvalidModel.ts"
import type { Layout, Slot } from "./Layout.ts"
import type { Local, Parts } from "./Parts.ts"

/** Finds the durable part of a state, and the state of a role that restarts from its disk. */
export class Disks {
  private readonly layout: Layout
  private readonly parts: Parts

  constructor(layout: Layout, parts: Parts) {
    this.layout = layout
    this.parts = parts
  }

  /** The initial state of a role with an empty disk. Throws `InvalidModel` if the role's `initial` throws. */
  initial({ role, self }: Slot): object {
    try {
      return role.initial({ self, members: this.layout.members })
    } catch (cause) {
      const problem = messageOf(cause)
      throw new InvalidModel({
        model: this.layout.world.name,
        problem: `the initial state of ${Address.format(self)} throws: ${problem}; correct its \`initial\``,
      })
    }
  }

  /** The state of a role that restarts from its disk, with its lazy fields kept or lost. */
  revived({ slot, state }: Local, lazy: "kept" | "lost"): object {
    const { durable, lazy: lazyFields } = slot.role
    const fields = new Set(lazy === "kept" ? [...durable, ...lazyFields] : durable)
    return {
      ...this.initial(slot),
      ...Object.fromEntries(Object.entries(state).filter(([key]) => fields.has(key))),
    }
  }

  /** The durable part of a state as text: equal texts mean equal disks of the same role. */
  durable({ role }: Slot, state: object): string {
    const json = this.parts.codecsOf(role).state.encode(state)
    return text(role.durable.map((field) => Object.entries(json ?? {}).find(([key]) => key === field)))
  }
}
