/**
 * A second state machine that takes the same steps as a replay. If the two differ, a handler is not deterministic.
 *
 * @module
 */
import type { Batch, Call } from "../../../../replicated/machine/Batch.ts"
import type { Compiled } from "../../../../replicated/machine/Procedure.ts"
import type { ServiceInstance } from "../../../../replicated/machine/ServiceInstance.ts"
import { StateMachine } from "../../../../replicated/machine/StateMachine.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"

/** Makes a change in place a defect. */
export const refuseCopy = (_: string, why: Error): never => {
  throw why
}

/** The digests of a state, and of the answers and changes since the last call of this function. */
const takeDigests = (instance: ServiceInstance): string => {
  const { outputs, state } = instance.digest()
  instance.digests.checkpointed()
  return `${state} ${outputs}`
}

/** It has no sessions, so each step takes from the first machine what they would decide. */
export class Twin extends StateMachine {
  constructor(services: ReadonlyArray<Compiled>) {
    super(services, () => {}, () => {}, refuseCopy)
  }

  /** Begins a batch, and runs what is due. */
  begin(batch: Batch, first: StateMachine, ordinal: number): void {
    this.limits = first.limits
    this.ordinal = ordinal
    this.apply({ ...batch, entries: [] })
  }

  /** Runs a call of that batch. */
  repeat(call: Call, seed: number, first: StateMachine, ordinal: number): Exit {
    this.limits = first.limits
    this.ordinal = ordinal
    return this.run(call, seed).exit
  }

  /** Whether a service of the first machine has another state, or has had other outputs since the last comparison. */
  differsFrom(theirs: ServiceInstance): boolean {
    const own = this.services.get(theirs.service.name)
    return own === undefined || takeDigests(own) !== takeDigests(theirs)
  }
}
