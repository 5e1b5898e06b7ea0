/**
 * A second state machine that takes the same steps as a replay. If the two differ, a handler is not deterministic.
 *
 * @module
 */
import type { Compiled } from "../../../../replicated/machine/Procedure.ts"
import { Stepwise, type Turn } from "./Stepwise.ts"

/** Makes a change in place a defect. */
export const refuseCopy = (_: string, why: Error): never => {
  throw why
}

/** What the twin was like at one pause. */
export interface Likeness {
  readonly turn: Turn | undefined
  /** By the name of each service under test. */
  readonly services: ReadonlyMap<string, { readonly state: unknown; readonly digests: string }>
}

/** It takes each batch before the replay does, and leaves a likeness for each pause. */
export class Twin extends Stepwise {
  /** The oldest first. The replay takes them out. */
  readonly likenesses: Array<Likeness> = []
  readonly #tested: ReadonlyArray<string>

  constructor(services: ReadonlyArray<Compiled>, tested: ReadonlyArray<string>) {
    super(services, () => {}, () => {}, refuseCopy)
    this.#tested = tested
  }

  protected paused(turn?: Turn): void {
    const of = (name: string) => ({ digests: this.takeDigests(name), state: this.instanceOf(name).value })
    this.likenesses.push({ turn, services: new Map(this.#tested.map((name) => [name, of(name)])) })
  }
}
