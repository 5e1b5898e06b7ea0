/**
 * Notices when a deploy has changed the answers of a procedure, so that they no longer have the types of the page's code.
 * `replicated/wire/shapes.ts` has the protocol. A page that was out of date from its start cannot notice that.
 *
 * @module
 */
import type { Answered } from "../replicated/wire/messages.ts"
import { fits, type Shape } from "../replicated/wire/shapes.ts"
import type { SynodError } from "./errors.ts"
import { type Invocation, nameOf, outdated } from "./Invocation.ts"

export class Shapes {
  /** By the full names of procedures. */
  private readonly first = new Map<string, Shape>()
  private readonly changed = new Set<string>()

  /** Returns whether all fit. */
  learn({ shapes = {} }: Answered): boolean {
    for (const [name, text] of Object.entries(shapes)) {
      const shape: Shape = JSON.parse(text)
      const first = this.first.get(name) ?? shape
      this.first.set(name, first)
      // The deploy may have been rolled back.
      if (fits(first, shape)) this.changed.delete(name)
      else this.changed.add(name)
    }
    return this.changed.size === 0
  }

  /** The error to give in place of this procedure's answers, if they have changed. */
  errorOf(invocation: Invocation): SynodError<never> | undefined {
    return this.changed.has(nameOf(invocation)) ? outdated(invocation, "its answers have another shape") : undefined
  }
}
