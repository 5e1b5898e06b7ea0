/**
 * The write sets that a leader has proposed, with the answers that it must hold back until they are installed.
 *
 * A leader evaluates each batch on top of those that are still under way, so it knows the answers before the log has decided.
 * Only `release` gives them out. On every other way out, a request is evaluated again, or ends without an answer.
 *
 * @module
 */
import { invariant } from "../../../internal/invariant.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import type { Request, RequestQueue, Unanswered } from "../RequestQueue.ts"

/** A write set that is proposed and not yet installed. */
export interface Proposal {
  readonly id: string
  /** Invariant: `evaluation.answers.length === requests.length`. */
  readonly evaluation: Evaluation
  readonly requests: ReadonlyArray<Request>
  /** Whether it asks for a hold, needed one, or has several parts. Then nothing may follow it yet. */
  readonly isAlone: boolean
  readonly hasUpkeep: boolean
  /** Whether its due rows have used up their slice. */
  readonly isFullOfRows: boolean
  /** When it was proposed, by the scheduler's clock, and `Turns.workedMs` at that time. */
  readonly sinceMs: number
  readonly workedMs: number
}

/** Invariant: each proposal was evaluated on top of the one before it, and the first on top of the installed state. */
export class HeldAnswers {
  private readonly proposals: Array<Proposal> = []
  private readonly machine: Pick<StateMachine, "batches" | "chain">
  private readonly queue: RequestQueue

  constructor(machine: HeldAnswers["machine"], queue: RequestQueue) {
    this.machine = machine
    this.queue = queue
  }

  get size(): number {
    return this.proposals.length
  }

  get oldest(): Proposal | undefined {
    return this.proposals[0]
  }

  /** The id of the write set that the next one must follow. */
  get lastId(): string {
    return this.proposals.at(-1)?.id ?? this.machine.chain.last
  }

  /** Whether another write set may follow. */
  get isOpen(): boolean {
    return this.proposals.at(-1)?.isAlone !== true
  }

  get hasUpkeep(): boolean {
    return this.proposals.some(({ hasUpkeep }) => hasUpkeep)
  }

  get isFullOfRows(): boolean {
    return this.proposals.some(({ isFullOfRows }) => isFullOfRows)
  }

  has(id: string): boolean {
    return this.proposals.some((one) => one.id === id)
  }

  /** The evaluation of the write set that the log has just completed, if that is the oldest one here. */
  evaluationOf(id: string): Evaluation | undefined {
    return this.oldest?.id === id ? this.oldest.evaluation : undefined
  }

  add(proposal: Proposal): void {
    const { evaluation: { answers, writeSet: { head } }, requests } = proposal
    invariant(this.isOpen, "a write set follows one that must be alone")
    invariant(head.seen === this.machine.batches + this.size, "a write set was computed on top of other batches")
    invariant(answers.length === requests.length, "a write set has other answers than requests")
    this.proposals.push(proposal)
  }

  /** Answers the requests of the oldest write set, which must be the last one that was installed. */
  release(): void {
    const oldest = this.proposals.shift()
    invariant(oldest?.id === this.machine.chain.last, "answers would leave before their write set is installed")
    const { answers, writeSet: { head } } = oldest.evaluation
    invariant(head.seen + 1 === this.machine.batches, "a write set was installed on top of other batches")
    this.queue.answer(oldest.requests, answers)
  }

  /** Gives up a write set and all after it. Without an outcome, their requests are evaluated again. */
  dropFrom(id: string, outcome: Unanswered | undefined): void {
    const at = this.proposals.findIndex((one) => one.id === id)
    invariant(at >= 0, "a write set is dropped that is not under way")
    for (const { requests } of this.proposals.splice(at)) {
      if (outcome === undefined) this.queue.retry(requests)
      else this.queue.fail(requests, outcome)
    }
  }

  /** Has all write sets installed as a follower would, because the states of their evaluations are out of date. */
  forgetStates(): void {
    for (const { evaluation } of this.proposals) evaluation.states = []
  }
}
