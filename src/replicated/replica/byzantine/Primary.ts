/**
 * Proposes the waiting bundles, and ticks, while this node is the primary.
 *
 * @module
 */
import { Effect, Exit } from "effect"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import * as Limits from "../../machine/Limits.ts"
import * as Rules from "../../machine/Rules.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import type { MemoryBudget } from "../MemoryBudget.ts"
import type { Verified } from "./Bundles.ts"
import type { Pool } from "./Pool.ts"
import * as Proposal from "./Proposal.ts"

/** The parts that a primary works with. */
export interface Dependencies {
  readonly log: ReplicatedLogService
  readonly machine: StateMachine
  readonly pool: Pool
  readonly budget: MemoryBudget
  readonly limits: Limits.Limits
  readonly origin: string
  readonly seed: () => number
  readonly wallMs: () => number
  readonly after: Timers["after"]
  /** Runs an effect on its own fiber, at the end of this turn of the event loop. */
  readonly forkSoon: (effect: Effect.Effect<void>) => void
}

/** How many proposals may be under way. Each costs every node several signatures, so the others wait and share one. */
const mostInFlight = 2

/** The pause after a proposal that has failed. */
const retryMs = 50

/** Backups with other limits replace a primary that sets its own. So it tries that only this often. */
const configureEveryMs = 60_000

/** How often to look at the wall clock while something is due later. No timer notices when that clock is set. */
export const lookEveryMs = 1000

/** When a machine must next be given the time; `Infinity` if never. */
export const dueMsOf = ({ dateDue, due = Infinity }: StateMachine): number => Math.min(due, dateDue)

/** The proposals of this node. */
export class Primary {
  private leads = false
  private isScheduled = false
  private inFlight = 0
  /** The number of each client's bundle that is under way in this view. */
  private proposed = new Map<string, number>()
  private configuredMs = -Infinity
  private cancel: () => void = () => {}
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** Notes whether this node leads a new view. */
  lead(leads: boolean): void {
    this.leads = leads
    this.proposed = new Map()
    this.inFlight = 0
    this.cancel()
    this.wake()
  }

  /** Call it after a bundle of this client has been applied. */
  applied(signer: string, number: number): void {
    if (number >= (this.proposed.get(signer) ?? Infinity)) this.proposed.delete(signer)
  }

  /** Call it whenever there may be something to propose. */
  wake(): void {
    if (this.isScheduled || !this.leads || this.inFlight >= mostInFlight) return
    this.isScheduled = true
    this.with.forkSoon(Effect.suspend(() => this.propose()))
  }

  private *unproposed(): Generator<Verified> {
    const seen = new Set<string>()
    for (const verified of this.with.pool.inOrder()) {
      const { number, signer } = verified
      if (number <= (this.proposed.get(signer) ?? -1) || seen.has(signer)) continue
      seen.add(signer)
      yield verified
    }
  }

  private propose(): Effect.Effect<void> {
    const { after, limits, machine, pool, wallMs } = this.with
    this.isScheduled = false
    if (!this.leads) return Effect.void
    const nowMs = wallMs()
    const bundles = Proposal.fitting(this.unproposed())
    const configures = !Limits.equals(machine.limits, limits) && nowMs - this.configuredMs >= configureEveryMs
    const waitMs = dueMsOf(machine) - nowMs
    if (bundles.length > 0 || configures || (waitMs <= 0 && this.inFlight === 0)) {
      if (configures) this.configuredMs = nowMs
      return this.send(bundles, nowMs, configures)
    }
    this.cancel()
    if (pool.hasRelays) this.wake()
    else if (waitMs > 0 && waitMs < Infinity) this.cancel = after(Math.min(waitMs, lookEveryMs), () => this.wake())
    return Effect.void
  }

  private send(bundles: ReadonlyArray<Verified>, nowMs: number, configures: boolean): Effect.Effect<void> {
    const { after, budget: { full }, limits, log, machine, origin, seed } = this.with
    const { proposed } = this
    const command = Proposal.edge.encode({
      origin,
      nowMs,
      seed: seed(),
      rules: Rules.withCommands,
      unique: machine.uniqueIndexes,
      ...configures && { limits },
      ...full && { full: { ...full, mostBytes: Math.floor(full.mostBytes) } },
      bundles: bundles.map((one) => ({ bundle: one.bundle, notes: Proposal.notesOn(one, machine, full) })),
    })
    for (const { number, signer } of bundles) proposed.set(signer, number)
    this.inFlight++
    this.wake()
    return Effect.map(Effect.exit(log.propose(command)), (exit) => {
      if (proposed !== this.proposed) return
      this.inFlight--
      if (Exit.isSuccess(exit)) return this.wake()
      for (const { signer } of bundles) proposed.delete(signer)
      this.cancel()
      this.cancel = after(retryMs, () => this.wake())
    })
  }
}
