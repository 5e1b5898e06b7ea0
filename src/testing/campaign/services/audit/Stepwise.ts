/**
 * An evaluator that pauses wherever a state may have changed: after due work, after each call, and after each commit.
 *
 * @module
 */
import type { Batch, Call } from "../../../../replicated/machine/Batch.ts"
import { CommandEvaluator } from "../../../../replicated/machine/commands/CommandEvaluator.ts"
import type { Evaluation } from "../../../../replicated/machine/Evaluator.ts"
import type { ServiceInstance } from "../../../../replicated/machine/ServiceInstance.ts"
import type { Kept } from "../../../../replicated/machine/Sessions.ts"
import { type Answer, StateMachine } from "../../../../replicated/machine/StateMachine.ts"
import type { Trial } from "../../../../replicated/machine/transactions/Trial.ts"
import type { Exit } from "../../../../replicated/wire/messages.ts"
import type { Ran } from "./Failure.ts"

/** A call has run. It does not count if a lock was in its way: then it runs again in its turn, or never. */
export interface Turn extends Ran {
  readonly counts: boolean
}

/** The base of a replay and of its twin. It runs commands, so it shares nothing with the way in which the nodes store states. */
export abstract class Stepwise extends CommandEvaluator {
  /** The exit of the latest handler. */
  #exit: Exit | undefined

  /** Called before each call and after each batch, and with its turn after each call. */
  protected abstract paused(turn?: Turn): void

  constructor(...parts: ConstructorParameters<typeof StateMachine>) {
    super(new StateMachine(...parts))
    this.settle()
  }

  override evaluate(batch: Batch): Evaluation {
    const evaluation = super.evaluate(batch)
    this.paused()
    return evaluation
  }

  /** Runs a call without a session. Returns `undefined` if it does not count. */
  take(call: Call, seed: number, ordinal: number): Exit | undefined {
    this.ordinal = ordinal
    const kept = this.schedule(call, seed)
    return "_tag" in kept ? undefined : kept.exit
  }

  protected override schedule(call: Call, seed: number): Kept | Answer {
    this.paused()
    const { ordinal } = this
    this.#exit = undefined
    const kept = super.schedule(call, seed)
    const exit = "_tag" in kept ? this.#exit : kept.exit
    this.paused(exit && { call, ordinal, exit, counts: !("_tag" in kept) })
    return kept
  }

  protected override run(call: Call, seed: number, trial?: Trial): Kept | Answer {
    const kept = super.run(call, seed, trial)
    if (!("_tag" in kept)) this.#exit = kept.exit
    return kept
  }

  protected instanceOf(name: string): ServiceInstance {
    const instance = this.services.get(name)
    if (instance === undefined) throw new Error(`the nodes do not run the service "${name}"`)
    return instance
  }

  /** The digests of a state, and of the answers and changes since the last call of this method. */
  protected takeDigests(name: string): string {
    const instance = this.instanceOf(name)
    const { outputs, state } = this.digestOf(instance)
    instance.digests?.checkpointed()
    return `${state} ${outputs}`
  }
}
