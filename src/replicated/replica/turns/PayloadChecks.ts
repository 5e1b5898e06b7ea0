/**
 * Checks the payloads of one procedure under a time limit. A node does that as a request arrives, before any turn, and a pattern
 * that backtracks can take years over a short text.
 *
 * A stop puts the procedure on probation, so the full limit is lost only once. After each slow check, further ones wait for a
 * moment, and then their owners take turns.
 *
 * @module
 */
import { type Clock, Option, type Schema } from "effect"
import { memoize } from "effect/Function"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import type { Procedure } from "../../machine/service/Procedure.ts"
import { slowMs } from "./Costs.ts"
import { briefMs } from "./times.ts"
import { shortTryMs } from "./ShortTries.ts"

/** A check gets this part of its procedure's time limit. */
const shareOfLimit = 1 / 5

/** The least time that a check gets, unless it is on probation. */
export const minCheckLimitMs = 1000

/** On probation it gets a millisecond for so many characters, or twice its usual time. */
const charactersPerMs = 1024

/** Payloads of one size take about the same time. */
const sizeOf = (length: number): number => Math.floor(Math.log2(1 + length / charactersPerMs))

/** A node that has seen no valid payload of this size must be able to learn how long those take. */
const shortLimitOf = (length: number, usualMs: number | undefined): number =>
  usualMs === undefined ? briefMs : shortTryMs + Math.max(2 * usualMs, Math.min(length / charactersPerMs, briefMs))

const fading = 0.9
const probationMs = 3_600_000

/** A procedure, or the callers of a service, which are checked in the same way. */
export type Subject = Pick<Procedure, "actorKeys" | "fullName" | "hasQuickPayload" | "timeLimitMs">

/** What a check has found. */
export interface Finding {
  readonly problem?: string
}

/** A payload to check. It must not nest too deeply. */
export interface Check<A extends Finding> {
  readonly payload: Schema.Json
  /** Whose turn it takes, unless it is for an actor. */
  readonly client: string
  readonly run: () => A
  readonly onEnd: (finding: A | typeof tooSlow) => void
  readonly warn: (message: string) => void
  /** Called if it has to wait. */
  readonly onParked?: () => void
}

const tooSlow = {
  problem: "its check took too long; look for a pattern that backtracks, or a slow filter, primaryKey or partitionKey",
  code: "BadRequest",
} as const

type Dependencies = Required<Pick<Timers, "after" | "clock" | "within">>

export class PayloadChecks {
  private readonly lanes = new Map<string, Array<() => void>>()
  /** The owners of those lanes, the next one last. A new one goes first, so it does not queue with an earlier burst. */
  private readonly order: Array<string> = []
  private isResting = false
  private probationEndsMs = -Infinity
  /** About the longest that a valid payload has taken lately, by its size. */
  private readonly usualMs = new Map<number, number>()
  private readonly procedure: Subject
  private readonly with: Dependencies

  constructor(procedure: Subject, dependencies: Dependencies) {
    this.procedure = procedure
    this.with = dependencies
  }

  /** Runs a check now, or in its turn. */
  submit<A extends Finding>(check: Check<A>): void {
    const task = () => check.onEnd(this.run(check))
    if (!this.isResting && this.lanes.size === 0) return task()
    const owner = this.procedure.actorKeys ? JSON.stringify([partAt(check.payload, ["key"])]) : check.client
    const lane = this.lanes.get(owner)
    if (lane === undefined) {
      this.lanes.set(owner, [task])
      this.order.push(owner)
    } else lane.push(task)
    check.onParked?.()
  }

  private run<A extends Finding>({ payload, run, warn }: Check<A>): A | typeof tooSlow {
    const { procedure, with: { clock } } = this
    const length = JsonLength.of(payload)
    const size = sizeOf(length)
    const usualMs = this.usualMs.get(size)
    const shortMs = shortLimitOf(length, usualMs)
    const fullMs = Math.max(minCheckLimitMs, shareOfLimit * procedure.timeLimitMs)
    const beginMs = clock()
    const isOnProbation = beginMs < this.probationEndsMs
    const finding = this.attempt(run, isOnProbation ? Math.min(shortMs, fullMs) : fullMs, shortMs)
    const ms = clock() - beginMs
    if (finding.problem === undefined) this.usualMs.set(size, Math.max(ms, fading * (usualMs ?? ms)))
    else if (ms >= shortMs + briefMs && !isOnProbation) {
      this.probationEndsMs = beginMs + probationMs
      warn(`${procedure.fullName} was refused: ${tooSlow.problem}`)
    }
    if (ms >= shortTryMs) this.rest(Math.min(ms, briefMs))
    return finding
  }

  /** A stop may be the fault of a busy machine. So there is a second try if that is cheap, or if the stop has come late. */
  private attempt<A>(run: () => A, limitMs: number, shortMs: number): A | typeof tooSlow {
    const { clock, within } = this.with
    const lateFromMs = clock() + limitMs + 2 * slowMs
    const again = () => shortMs < slowMs || clock() > lateFromMs ? within(shortMs, run) : Option.none()
    return Option.getOrElse(Option.orElse(within(limitMs, run), again), () => tooSlow)
  }

  private rest(ms: number): void {
    this.isResting = true
    this.with.after(ms, () => this.resume())
  }

  private resume(): void {
    this.isResting = false
    for (let owner; !this.isResting && (owner = this.order.pop()) !== undefined;) {
      const task = this.lanes.get(owner)?.shift()
      if (task === undefined) this.lanes.delete(owner)
      else this.order.unshift(owner)
      task?.()
    }
  }
}

const ofNode = memoize((_: Timers) => new WeakMap<Subject, PayloadChecks>())

/** The checks of a procedure at the node with these timers; `undefined` if they need no limit, or can have none. */
export const payloadChecksOf = (procedure: Subject, timers: Timers, host: Clock.Clock): PayloadChecks | undefined => {
  if (timers.within === undefined || procedure.hasQuickPayload()) return undefined
  const { after, clock = () => monotonicMs(host), within } = timers
  const checks = ofNode(timers).get(procedure) ?? new PayloadChecks(procedure, { after, clock, within })
  ofNode(timers).set(procedure, checks)
  return checks
}
