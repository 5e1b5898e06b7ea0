/**
 * Holds back the answers to calls and reads that wait for locks.
 *
 * @module
 */
import { AwaitLocks, type Call } from "../../machine/Batch.ts"
import type { ServiceInstance } from "../../machine/ServiceInstance.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { isWaiting } from "../../machine/transactions/Scheduler.ts"
import { Trial } from "../../machine/transactions/Trial.ts"
import { nameOfJob } from "../../machine/transactions/Waiters.ts"
import type { Exit } from "../../wire/messages.ts"
import type { Outcome, Proposer, Resolve } from "../Proposer.ts"

/** A linearizable read, once the replica is up to date. */
export interface Read {
  readonly service: ServiceInstance
  readonly run: (trial?: Trial) => Exit
  readonly onAnswer: (exit: Exit) => void
  /** The client must ask again, here or at another node. */
  readonly onRefused: Resolve
  /** It has to wait, perhaps not for the first time. */
  readonly onParked: () => void
}

const unknown: Outcome = { _tag: "Unknown" }

/** The requests of one replica that have a place in the state machine's queue. */
export class Parking {
  private readonly calls = new Map<string, Resolve>()
  private readonly reads = new Map<string, Read>()
  private lastRead = 0
  private readonly machine: StateMachine
  private readonly proposer: Proposer
  private readonly origin: string

  /** `origin` identifies this run of the replica. */
  constructor(machine: StateMachine, proposer: Proposer, origin: string) {
    this.machine = machine
    this.proposer = proposer
    this.origin = origin
    machine.scheduler.onTurn = (job) => {
      const read = this.takeRead(job)
      if (read !== undefined) this.read(read)
    }
  }

  /** Takes the outcome of a call. If the call waits, `resolve` gets its later answer; otherwise this one. */
  call(call: Call, outcome: Outcome, resolve: Resolve, onParked: () => void): void {
    if (!isWaiting(outcome)) return resolve(outcome)
    const job = nameOfJob(call)
    // The client has sent it again, and no longer listens for the first answer.
    this.calls.get(job)?.(outcome)
    this.calls.set(job, resolve)
    onParked()
  }

  /** Runs a read now, or when no transaction can have changed its rows unseen. */
  read(read: Read): void {
    const { scheduler } = this.machine
    if (!scheduler.concerns(read.service)) return read.onAnswer(read.run())
    const trial = new Trial()
    const exit = read.run(trial)
    const locks = scheduler.locksToAwait(trial)
    if (locks === undefined) return read.onAnswer(exit)
    const name = `${this.origin} ${++this.lastRead}`
    const job = nameOfJob({ _tag: "Read", name })
    this.reads.set(job, read)
    this.proposer.add(AwaitLocks({ name, locks }), JSON.stringify(locks).length, (outcome) => {
      if (!isWaiting(outcome)) this.takeRead(job)?.onRefused(outcome)
    })
    read.onParked()
  }

  /** Call it after the entries of a batch have been answered. */
  applied(): void {
    if (this.calls.size === 0 && this.reads.size === 0) return
    for (const [job, answer] of this.machine.scheduler.late) {
      const resolve = this.calls.get(job) ?? this.takeRead(job)?.onRefused
      this.calls.delete(job)
      resolve?.(answer)
    }
  }

  /** Sends all clients away, because their answers may never come here. */
  dismiss(): void {
    const waiting = [...this.calls.values(), ...Array.from(this.reads.values(), ({ onRefused }) => onRefused)]
    this.calls.clear()
    this.reads.clear()
    for (const resolve of waiting) resolve(unknown)
  }

  private takeRead(job: string): Read | undefined {
    const read = this.reads.get(job)
    this.reads.delete(job)
    return read
  }
}
