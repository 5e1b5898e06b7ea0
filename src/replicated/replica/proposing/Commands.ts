/**
 * Proposes batches as commands, for as long as some member runs a version without write sets.
 *
 * @module
 */
import { Effect } from "effect"
import { InFlight } from "../../../internal/InFlight.ts"
import type { Batch } from "../../machine/Batch.ts"
import { toCommand } from "../../machine/commands/packing.ts"
import * as Rules from "../../machine/Rules.ts"
import type { Answer } from "../../machine/StateMachine.ts"
import type { Dependencies } from "./Pipeline.ts"
import { answerIn, type Draft, type Outcome, outcomeOf, type Queue, type Request, unknown } from "./requests.ts"

/** If a batch is ignored because another replica has proposed one meanwhile, its requests go back into the queue. */
export class Commands {
  private readonly proposed = new InFlight<number, ReadonlyArray<Request>>()
  private readonly with: Dependencies
  private readonly queue: Queue

  constructor(dependencies: Dependencies, queue: Queue) {
    this.with = dependencies
    this.queue = queue
  }

  /** Proposes all that waits. Once all members know write sets, it proposes only the empty batch that ends the commands. */
  advance(rules: number, isSealed: boolean): void {
    const { queue, with: { machine } } = this
    if (rules < Rules.withWriteSets) {
      while (!queue.isEmpty) this.propose(queue.take(rules, machine), isSealed)
    } else if (this.proposed.size === 0 && !machine.mustConvert) this.propose(queue.take(rules, machine, 0), isSealed)
  }

  /** Answers the requests of a batch that has been applied. An ignored batch has no answers. */
  applied({ number, origin }: Batch, answers: ReadonlyArray<Answer> | undefined): void {
    const requests = origin === this.with.origin ? this.proposed.get(number) : undefined
    if (requests === undefined) return
    if (answers !== undefined) return this.resolve(number, answerIn(answers))
    this.proposed.delete(number)
    this.queue.retry(requests)
  }

  forget(): void {
    for (const number of this.proposed.keys()) this.resolve(number, () => unknown)
  }

  private propose({ batch, requests }: Draft, isSealed: boolean): void {
    const { fork, log, machine } = this.with
    this.proposed.set(batch.number, requests)
    const command = toCommand({ ...batch, ...isSealed && { isSealed }, unique: machine.uniqueIndexes })
    fork(Effect.matchCause(log.propose(command), {
      onSuccess: () => {},
      onFailure: (cause) => this.resolve(batch.number, () => outcomeOf(cause)),
    }))
  }

  private resolve(number: number, outcomeAt: (index: number) => Outcome): void {
    const requests = this.proposed.get(number)
    if (requests === undefined) return
    this.proposed.delete(number)
    this.queue.resolve(requests, outcomeAt)
  }
}
