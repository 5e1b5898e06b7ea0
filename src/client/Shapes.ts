/**
 * Notices when a deploy has changed answers or payloads, so that they no longer have the types of the page's code.
 * `replicated/wire/shapes.ts` has the protocol. A page that was out of date from its start cannot notice that.
 *
 * @module
 */
import type { Answered, Invalid, Response } from "../replicated/wire/messages.ts"
import { fits, type Shape } from "../replicated/wire/shapes.ts"
import type { SynodError } from "./errors.ts"
import { type Invocation, nameOf, outdated } from "./Invocation.ts"

export class Shapes {
  /** By the full names of procedures. */
  private readonly first = new Map<string, Shape>()
  private readonly changed = new Set<string>()
  /** The fingerprints of the payloads that nodes have taken. */
  private readonly payloads = new Set<number>()

  /** Returns whether all answers fit. */
  learn(response: Answered | Invalid): boolean {
    if (response.payloads !== undefined) this.payloads.add(response.payloads)
    const { shapes = {} } = response._tag === "Answered" ? response : {}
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

  /** Whether a deploy explains this refusal. A payload that only fails a check may be the user's mistake. */
  explains(refusal: Response): boolean {
    const failsCheck = refusal._tag === "Invalid" && refusal.code === "BadPayload" && refusal.isMistyped !== true
    return this.payloads.size > 1 && !failsCheck
  }

  /** The error to give in place of this procedure's answers, if they have changed. */
  errorOf(invocation: Invocation): SynodError<never> | undefined {
    return this.changed.has(nameOf(invocation)) ? outdated(invocation, "its answers have another shape") : undefined
  }
}
