/**
 * Takes the digests of a state machine at slots on which all replicas agree without a word: after each slot that takes
 * the service's time into another second.
 *
 * @module
 */
import type { StateMachine } from "../machine/StateMachine.ts"
import type { Checkpoint } from "../wire/Digests.ts"

/** Peers ask every few seconds, so they see each checkpoint several times. */
const kept = 12

const secondOf = ({ nowMs }: StateMachine): number => Math.floor(nowMs / 1000)

/** The latest checkpoints of a replica. */
export class Checkpoints {
  private taken: ReadonlyArray<Checkpoint> = []
  private from = 0
  private end = 0
  private second = 0
  private readonly machine: StateMachine

  constructor(machine: StateMachine) {
    this.machine = machine
  }

  /** The latest checkpoints, and the present digests. Replicas that are at rest can compare those. */
  get latest(): ReadonlyArray<Checkpoint> {
    return this.end === this.taken.at(-1)?.end ? this.taken : [...this.taken, this.present]
  }

  /** Notes that the slots below `end` are applied. */
  applied(end: number): void {
    this.end = end
    if (secondOf(this.machine) === this.second) return
    this.taken = [...this.taken, this.present].slice(-kept)
    this.begin()
  }

  /** Notes that a snapshot of the slots below `end` has replaced the state. */
  restored(end: number): void {
    this.end = end
    this.taken = []
    this.begin()
  }

  private get present(): Checkpoint {
    const { history } = this.machine
    return {
      from: this.from,
      end: this.end,
      log: history === undefined ? null : { since: history.since, digest: history.digest },
      services: this.machine.digests(),
    }
  }

  private begin(): void {
    this.from = this.end
    this.second = secondOf(this.machine)
    this.machine.commands?.services.forEach(({ digests }) => digests?.checkpointed())
  }
}
