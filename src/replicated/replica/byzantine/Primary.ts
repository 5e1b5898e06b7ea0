/**
 * Gets waiting bundles and ticks into the log. `Primary` proposes them while this node leads, and `Watchdog` checks
 * that another primary does.
 *
 * @module
 */
import { Effect, Exit } from "effect"
import { uniqueIndexesOf } from "../../machine/commands/CommandMachine.ts"
import * as ClusterVersion from "../../machine/log/ClusterVersion.ts"
import * as Limits from "../../machine/limits.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { safeLength } from "../../wire/signed.ts"
import type { Core } from "../core.ts"
import type { Pool, Signers, Verified } from "./Bundles.ts"
import * as Proposal from "./Proposal.ts"

interface Dependencies
  extends Pick<Core, "origin" | "log" | "machine" | "budget" | "after" | "seed" | "fork" | "soon"> {
  readonly pool: Pool
  readonly limits: Limits.Limits
  readonly wallMs: () => number
}

/** How many proposals may be under way. Each costs every node several signatures, so the others wait and share one. */
const maxInFlight = 2

/** The pause after a proposal that has failed. */
const retryMs = 50

/** Backups with other limits replace a primary that sets its own. So it tries that only this often. */
const configureEveryMs = 60_000

/** How often to look at the wall clock while something is due later. No timer notices when that clock is set. */
const lookEveryMs = 1000

/** When a machine must next be given the time; `Infinity` if never. */
const dueMsOf = ({ dateDue, due = Infinity }: StateMachine): number => Math.min(due, dateDue)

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
    if (this.isScheduled || !this.leads || this.inFlight >= maxInFlight) return
    this.isScheduled = true
    this.with.soon(() => this.with.fork(this.propose()))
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
    const command = Proposal.codec.encode({
      origin,
      nowMs,
      seed: seed(),
      rules: ClusterVersion.withCommands,
      unique: uniqueIndexesOf(machine),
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

// ---------------------------------------------------------------------------------------------------------------------
// Suspects a primary that keeps the log going, but leaves out a client's bundle, or the time at which something is due.

interface WatchdogDependencies extends Pick<Core, "machine" | "after" | "nowMs"> {
  readonly pool: Pool
  readonly signers: Signers
  /** How long the primary may take for a relayed bundle, or for a tick. */
  readonly timeoutMs: number
  /** Sends bundles to all other nodes. */
  readonly relay: (bundles: ReadonlyArray<Verified>) => void
  readonly suspect: (reason: string) => void
  readonly wallMs: () => number
}

/** How often a backup checks per timeout. A bundle that has waited from one check to the next is relayed. */
const checksPerTimeout = 8

/** A bundle is dropped after this many times the timeout. So one that other versions refuse causes few view changes. */
const timeoutsPerBundle = 4

/** How many checks per view a backup skips because it seems to lag. A faulty primary can make it seem so for ever. */
const maxSkippedChecks = 2 * checksPerTimeout

const shortestFirst = (one: Verified, other: Verified): number => one.bundle.text.length - other.bundle.text.length

/**
 * A client may have sent its bundle to this node alone. So the node first relays it to all others, and blames the primary
 * only for a bundle that it has relayed. It counts checks rather than time, so a pause of its own blames nobody.
 */
export class Watchdog {
  private follows = false
  private relayed: ReadonlyArray<Verified> = []
  /** The checks since the relay, and those at which the same time has been overdue. */
  private relayChecks = 0
  private dueChecks = 0
  private overdueMs = Infinity
  private relays = 0
  private seemsToLag = false
  private skippedChecks = 0
  private armedMs = Infinity
  private isStopped = false
  private cancel: () => void = () => {}
  private readonly with: WatchdogDependencies

  constructor(dependencies: WatchdogDependencies) {
    this.with = dependencies
  }

  /** Notes whether this node follows the primary of a new view. */
  follow(follows: boolean): void {
    this.follows = follows
    this.relayChecks = this.dueChecks = this.skippedChecks = 0
    this.arm()
  }

  /** Notes a sign that this node lags behind the log, which may already hold what it waits for. */
  noteLag(): void {
    this.seemsToLag = true
    this.arm()
  }

  /** Call it after a change of the pool or the machine. */
  arm(): void {
    const { after, machine, nowMs, timeoutMs, pool, wallMs } = this.with
    const waitMs = pool.isEmpty && this.relayed.length === 0 ? dueMsOf(machine) - wallMs() : 0
    const delayMs = Math.max(Math.min(waitMs, lookEveryMs), timeoutMs / checksPerTimeout)
    if (this.isStopped || waitMs === Infinity || nowMs() + delayMs >= this.armedMs) return
    this.cancel()
    this.armedMs = nowMs() + delayMs
    this.cancel = after(delayMs, () => this.check())
  }

  stop(): void {
    this.isStopped = true
    this.cancel()
  }

  private check(): void {
    const { nowMs, timeoutMs, pool, signers } = this.with
    this.armedMs = Infinity
    pool.sweep(nowMs() - timeoutsPerBundle * timeoutMs)
    this.relayed = this.follows ? this.relayed.filter((verified) => !signers.isSpent(verified)) : []
    if (this.seemsToLag && this.skippedChecks < maxSkippedChecks) this.skippedChecks++
    else if (this.follows) {
      this.checkBundles()
      this.checkTime()
    }
    this.seemsToLag = false
    this.arm()
  }

  private checkBundles(): void {
    const { nowMs, timeoutMs, pool, relay, suspect } = this.with
    if (this.relayed.length === 0) {
      const waiting = Array.from(pool.since(nowMs() - timeoutMs / checksPerTimeout))
      // Every other relay serves as many clients as it can, so that a few long bundles do not hide all the others.
      this.relayed = Proposal.fitting(this.relays++ % 2 === 0 ? waiting : waiting.sort(shortestFirst), safeLength)
      this.relayChecks = 0
    }
    if (this.relayed.length === 0) return
    if (this.relayChecks++ < checksPerTimeout) return relay(this.relayed)
    this.relayed = []
    suspect("it does not order the requests of a client")
  }

  private checkTime(): void {
    const { machine, suspect, wallMs } = this.with
    // Due rows are handled in portions, so each later time is progress.
    const dueMs = Math.max(dueMsOf(machine), machine.nowMs)
    this.dueChecks = dueMs === this.overdueMs && dueMs <= wallMs() ? this.dueChecks + 1 : 0
    this.overdueMs = dueMs
    if (this.dueChecks < checksPerTimeout) return
    this.dueChecks = 0
    suspect("it does not put the time into the log, although something is due")
  }
}
