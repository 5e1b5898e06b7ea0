/**
 * Suspects a primary that keeps the log going, but leaves out a client's bundle, or the time at which something is due.
 *
 * @module
 */
import type { Timers } from "../../../internal/time/Timers.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { safeLength } from "../../wire/signed.ts"
import type { Verified } from "./Bundles.ts"
import type { Pool } from "./Pool.ts"
import { dueMsOf, lookEveryMs } from "./Primary.ts"
import { fitting } from "./Proposal.ts"
import type { Signers } from "./Signers.ts"

/** The parts that a watchdog works with. */
export interface Dependencies {
  readonly machine: StateMachine
  readonly pool: Pool
  readonly signers: Signers
  /** How long the primary may take for a relayed bundle, or for a tick. */
  readonly patienceMs: number
  /** Sends bundles to all other nodes. */
  readonly relay: (bundles: ReadonlyArray<Verified>) => void
  readonly suspect: (reason: string) => void
  readonly nowMs: () => number
  readonly wallMs: () => number
  readonly after: Timers["after"]
}

/** How often a backup looks within its patience. A bundle that has waited from one look to the next is relayed. */
const looks = 8

/** A bundle is dropped after this many times the patience. So one that other versions refuse causes few view changes. */
const patiencesPerBundle = 4

/**
 * A client may have sent its bundle to this node alone. So the node first relays it to all others, and blames the primary
 * only for a bundle that it has relayed. It counts looks rather than time, so a pause of its own blames nobody.
 */
export class Watchdog {
  private follows = false
  private relayed: ReadonlyArray<Verified> = []
  /** The looks since the relay, and those at which the same time has been overdue. */
  private relayLooks = 0
  private dueLooks = 0
  private overdueMs = Infinity
  private armedMs = Infinity
  private isStopped = false
  private cancel: () => void = () => {}
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Notes whether this node follows the primary of a new view. */
  follow(follows: boolean): void {
    this.follows = follows
    this.forgive()
  }

  /** Starts to count again, for example because this node lags behind the log. */
  forgive(): void {
    this.relayLooks = this.dueLooks = 0
    this.arm()
  }

  /** Call it after a change of the pool or the machine. */
  arm(): void {
    const { after, machine, nowMs, patienceMs, pool, wallMs } = this.with
    const waitMs = pool.isEmpty && this.relayed.length === 0 ? dueMsOf(machine) - wallMs() : 0
    const delayMs = Math.max(Math.min(waitMs, lookEveryMs), patienceMs / looks)
    if (this.isStopped || waitMs === Infinity || nowMs() + delayMs >= this.armedMs) return
    this.cancel()
    this.armedMs = nowMs() + delayMs
    this.cancel = after(delayMs, () => this.look())
  }

  stop(): void {
    this.isStopped = true
    this.cancel()
  }

  private look(): void {
    const { nowMs, patienceMs, pool, signers } = this.with
    this.armedMs = Infinity
    pool.sweep(nowMs() - patiencesPerBundle * patienceMs)
    this.relayed = this.follows ? this.relayed.filter((verified) => !signers.isSpent(verified)) : []
    if (this.follows) {
      this.lookAtBundles()
      this.lookAtTime()
    }
    this.arm()
  }

  private lookAtBundles(): void {
    const { nowMs, patienceMs, pool, relay, suspect } = this.with
    if (this.relayed.length === 0) {
      this.relayed = fitting(pool.since(nowMs() - patienceMs / looks), safeLength)
      this.relayLooks = 0
    }
    if (this.relayed.length === 0) return
    if (this.relayLooks++ < looks) return relay(this.relayed)
    this.relayed = []
    suspect("it does not order the requests of a client")
  }

  private lookAtTime(): void {
    const { machine, suspect, wallMs } = this.with
    // Due rows are handled in portions, so each later time is progress.
    const dueMs = Math.max(dueMsOf(machine), machine.nowMs)
    this.dueLooks = dueMs === this.overdueMs && dueMs <= wallMs() ? this.dueLooks + 1 : 0
    this.overdueMs = dueMs
    if (this.dueLooks < looks) return
    this.dueLooks = 0
    suspect("it does not put the time into the log, although something is due")
  }
}
