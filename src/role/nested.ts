/**
 * Commands for a role that runs another role inside itself.
 *
 * @module
 */
import { Command } from "./Command.ts"
import type { Role, Stimulus } from "./Role.ts"
import { runStep } from "./runStep.ts"
import type { Output, Situation, Step } from "./Step.ts"

/** The result of a step whose outputs have not left. */
export interface Outcome<State> {
  readonly state: State
  readonly outputs: ReadonlyArray<Output>
}

class OnStep<A> extends Command<A, never> {
  override readonly perform: (step: Step) => A
  constructor(perform: (step: Step) => A) {
    super()
    this.perform = perform
  }
}

/** Runs one step of the inner role, and holds its outputs back. */
export const nested = <State extends object>(
  role: Role<State>,
  state: State,
  stimulus: Stimulus,
  { from, members, self }: Situation,
): Command<Outcome<State>, never> =>
  new OnStep(({ keys, randomInt }) => {
    const outputs: Array<Output> = []
    return { state: runStep(role, state, stimulus, { self, members, from, outputs, randomInt, keys }), outputs }
  })

/** Makes these outputs the outer role's own. */
export const release = (outputs: ReadonlyArray<Output>): Command<void, never> =>
  new OnStep((step) => {
    for (const output of outputs) step.outputs.push(output)
  })
