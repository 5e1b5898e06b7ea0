/**
 * One instance of a role: its state, its timers and its steps.
 *
 * @module
 */
import type { Address } from "../model/Address.ts"
import type { Role, Stimulus } from "../role/Role.ts"
import type { Output, Step } from "../role/Step.ts"
import type { Write } from "../storage/Storage.ts"
import type { Durable } from "./Durable.ts"
import type { Redoable, Run } from "./guarded.ts"
import type { RoleTimers } from "./RoleTimers.ts"

/** One instance of a role. The outputs of its last step are in `step.outputs`. */
export class RoleInstance {
  readonly timers: RoleTimers
  /** Whether it has taken part in the current batch. */
  isTouched = false
  private readonly run: Run
  private readonly durable: Durable
  private readonly step: Redoable
  private state: object
  private stored: object
  /** The state before the last step. */
  private before: object

  constructor(
    role: Role,
    run: Run,
    durable: Durable,
    self: Address,
    recovered: object | undefined,
    timers: RoleTimers,
    { keys, members, randomInt }: Pick<Step, "keys" | "members" | "randomInt">,
  ) {
    const initial = role.initial({ self, members })
    this.run = run
    this.durable = durable
    this.timers = timers
    this.stored = durable.held(self.instance, initial, recovered)
    this.state = { ...initial, ...recovered }
    this.before = this.state
    this.step = { self, members, from: self, outputs: [], randomInt, keys }
  }

  get self(): Address {
    return this.step.self
  }

  /** Runs the handler for a stimulus and returns its outputs. */
  handle(stimulus: Stimulus, from: Address): ReadonlyArray<Output> {
    const { step } = this
    step.outputs = []
    step.from = from
    this.before = this.state
    this.state = this.run(this.state, stimulus, step)
    return step.outputs
  }

  /** The state after the last step. */
  get current(): object {
    return this.state
  }

  /** Whether the last step changed the state. */
  get hasChanged(): boolean {
    return this.before !== this.state
  }

  /** Whether the disk holds everything that was durable before the last step. */
  get hadSynced(): boolean {
    return this.before === this.stored || this.durable.isHeld(this.stored, this.before)
  }

  /** The writes that bring the disk up to date. The caller must perform them. */
  takeChanges(): ReadonlyArray<Write> {
    if (this.state === this.stored) return []
    const writes = this.durable.changes(this.step.self.instance, this.stored, this.state)
    // Lazy fields that were not written stay pending, since they still differ from `stored`.
    if (writes.length > 0) this.stored = this.state
    return writes
  }

  /** The writes that bring the disk up to date, including lazy fields. Call it last. */
  lastChanges(): ReadonlyArray<Write> {
    return this.durable.allChanges(this.step.self.instance, this.stored, this.state)
  }
}
