/**
 * Decides whether an outbox has room for what one run sends.
 *
 * The first part of the room is common: anybody may fill it, and nothing is counted. Beyond that, each entry belongs to a *tier*,
 * which has as much room again. What calls send is one tier, what the handlers of that send is the next, and so on. So a full
 * tier can always drain into the next. Messages for a later day have tiers of their own.
 *
 * An entry is charged to three accounts: its origin, its sender and its receiver. Each account may use only a share of the tier's
 * free room, so no actor can fill a tier.
 *
 * @module
 */
import { Number, Option, Result } from "effect"
import { knobs } from "../internal/knobs.ts"
import * as Table from "../model/Table.ts"
import * as limits from "./limits.ts"
import * as Outbox from "./Outbox.ts"

interface Share {
  readonly account: Outbox.Account
  /** What one such account may hold, as a multiple of the free room. */
  readonly share: number
}

/** The origin meets its limit first, even with its largest run. So an actor that floods a receiver leaves room for the other senders. */
const shares: ReadonlyArray<Share> = [
  { account: "origin", share: 1 / 8 },
  { account: "sender", share: 3 },
  { account: "receiver", share: 3 },
]

/** What has no room for an entry: one of its accounts, or the whole tier. */
type Full = Outbox.Account | "type"

const prepositions: Record<Outbox.Account, string> = { origin: "that began at", sender: "from", receiver: "for" }

/** Completes "too many messages …". */
export const inWords = (full: Full, draft: Outbox.Charged): string =>
  full === "type" ? "of its type" : `${prepositions[full]} ${Outbox.accounts[full](draft)}`

const deepHops = 4

/** The tier that a run tries first. From `deepHops` on, that is always the same one. */
export const tierOf = (hops: number, isLater: boolean): string =>
  isLater ? `later ${Math.min(hops, 1)}` : `today ${Math.min(hops, deepHops)}`

/** A long chain may begin to grow at any step. So if one of these tiers is full, deep work uses the next. A storm ends in the last. */
const deepTiers = [0, 1, 2, 3].map((step) => `today ${deepHops + step}`)

/** What one tier of an outbox held when a run first looked, to within a factor of 1.5. It takes no lock, and waits for no index. */
export class Tier {
  /**
   * A run may add half of what was free. So it may exceed the share of its accounts, but only once. This counts exact weights, so
   * any run within its own limit fits an empty tier.
   */
  private leftForRun: number
  private readonly free: number
  /** The sizes that its entries have. */
  private readonly sizes: Array<number> = []
  private readonly weights = new Map<string, number>()
  private readonly outbox: Outbox.Outbox
  private readonly name: string

  constructor(outbox: Outbox.Outbox, name: string) {
    this.outbox = Table.unlocked(outbox)
    this.name = name
    this.free = knobs.outboxWeight
    let left = this.count("origin", [name])
    for (let size = Outbox.sizeOf(limits.entryWeight); left > 0; size++) {
      const count = this.count("origin", [name, size])
      if (count > 0) this.sizes.push(size)
      left -= count
      this.free -= count * 2 ** size
    }
    this.leftForRun = this.free / 2
  }

  /** Takes room for an entry, or says whose work is in the way. */
  take(draft: Outbox.Charged): Full | undefined {
    if ((this.leftForRun -= Outbox.weightOf(draft)) < 0) return "type"
    for (const { account, share } of shares) {
      if (this.heldBy(account, Outbox.accounts[account](draft)) > share * this.free) return account
    }
    return undefined
  }

  heldBy(account: Outbox.Account, name: string): number {
    const id = `${account} ${name}`
    const weight = this.weights.get(id) ??
      this.sizes.reduce((sum, size) => sum + this.count(account, [this.name, size, name]) * 2 ** size, 0)
    this.weights.set(id, weight)
    return weight
  }

  private count(index: Outbox.Account, prefix: Table.Prefix<readonly [string, number, string]>): number {
    return Outbox.isBuilt(this.outbox, index) ? Table.count(this.outbox, { index, prefix }) : 0
  }
}

export const fitsCommonRoom = (outbox: Outbox.Outbox, draft: Outbox.Draft): boolean =>
  Table.weight(Table.unlocked(outbox)) + Outbox.weightOf(draft) <= knobs.outboxWeight

/** A result may be far larger than its job, and cannot be refused. So results have a tier that holds up only their own actor's jobs. */
const ofResults = "results"

const shareOfResults = (): number => knobs.outboxWeight / 8

/**
 * Whether a job must wait until its actor has handled more results. If their handler has found no room, the job must run instead,
 * because that may be the only way to free some.
 */
export const hasTooManyResults = (outbox: Outbox.Outbox, { actor, service }: Outbox.Job): boolean => {
  if (Table.weight(Table.unlocked(outbox)) <= knobs.outboxWeight) return false
  const lane = Outbox.laneTo(service, actor)
  const first = Table.first(Table.unlocked(outbox), { prefix: [actor, "message", lane] })
  if (Option.isNone(first) || first.value.fault?.lackedRoom === true) return false
  return new Tier(outbox, ofResults).heldBy("receiver", lane) > shareOfResults()
}

/** The result of a job, as it is to be stored. */
export const chargeResult = (outbox: Outbox.Outbox, result: Outbox.Draft): Outbox.Draft =>
  fitsCommonRoom(outbox, result)
    ? result
    : { ...result, origin: Outbox.originOf(result.service, result), tier: ofResults }

/** Counting a lane takes two searches, which a small outbox does not need. */
const isLaneFull = (outbox: Outbox.Outbox, draft: Outbox.Draft): boolean =>
  Table.size(outbox) >= limits.maxLaneLength && Outbox.isLaneFull(outbox, draft)

/** Which limit the earlier jobs with the name of this one have reached, if any. */
const limitOfName = (outbox: Outbox.Outbox, draft: Outbox.Draft, name: string): "count" | "weight" | undefined => {
  if (!Outbox.isBuilt(outbox, "jobNames")) return undefined
  const range = { index: "jobNames", equals: [draft.actor, draft.procedure, name] } as const
  const count = Table.count(Table.unlocked(outbox), range)
  if (count >= limits.maxJobsPerName) return "count"
  // An index cannot weigh rows. So we read them only for a large job; the small ones add up to a few times the limit at most.
  if (count * Outbox.weightOf(draft) <= limits.maxWeightPerName) return undefined
  const weight = Number.sumAll(Array.from(Table.range(Table.unlocked(outbox), range), Outbox.weightOf))
  return weight > limits.maxWeightPerName ? "weight" : undefined
}

/** Where an entry is headed. */
export interface Place {
  /** The type of actor that has the outbox. */
  readonly type: string
  readonly outbox: Outbox.Outbox
  /** Whether it is due on a later day. */
  readonly isLater: boolean
}

/** Words a limit that one run exceeds all by itself. */
const forGood = (limit: string): string => `${limit}, so a retry will not help; send less at a time`

/** The entry whose handler runs, and the type of actor whose outbox it leaves. */
export interface Handled {
  readonly type: string
  readonly entry: Outbox.Entry
}

/** The room of one run, with its direct calls. */
export class Room {
  /** How many messages have led to this run. A call has none. */
  readonly hops: number
  /** Whether it has refused anything that the run has sent. */
  hasRefused = false
  private readonly handled: Handled | undefined
  /** The weight of all that it has sent. */
  private sent = 0
  private hasPassedOn = false
  /** How much it has sent to each lane, and under each name. */
  private counts: Map<string, number> | undefined
  private tiers: Map<string, Tier> | undefined

  constructor(hops = 0, handled?: Handled) {
    this.hops = hops
    this.handled = handled
  }

  /** The entry as it is to be stored, or why this run cannot send it. */
  admit(draft: Outbox.Draft, place: Place): Result.Result<Outbox.Draft, string> {
    const admitted = this.findRoom(draft, place)
    this.hasRefused ||= Result.isFailure(admitted)
    return admitted
  }

  /** The crowd of a new timer, if it has one. `type` is that of its actor. */
  crowdOfTimer(type: string, timer: Outbox.Draft, todayMs: number): Pick<Outbox.Draft, "crowd"> {
    const { handled } = this
    const origin = handled === undefined ? Outbox.originOf(type, timer) : Outbox.originOf(handled.type, handled.entry)
    const isOwn = origin === Outbox.originOf(type, { actor: timer.actor })
    // A timer may repeat for years, and must not wait for all later fan-outs of its origin. So the name includes the time.
    const crowd = `${origin} at ${Math.floor(todayMs / limits.crowdSpanMs)}`
    return { ...!isOwn && { crowd }, ...this.inheritedCrowd(timer) }
  }

  /** A run that fans out leaves its crowd, or the others in that would wait for it. Its own jobs are no fan-out. */
  private inheritedCrowd({ kind, origin }: Outbox.Draft): Pick<Outbox.Draft, "crowd"> {
    const crowd = this.handled?.entry.crowd
    if (crowd === undefined) return {}
    const isOwnJob = kind === "job" && origin === undefined
    return isOwnJob || this.count("in its crowd") <= limits.maxSentInCrowd ? { crowd } : {}
  }

  private findRoom(draft: Outbox.Draft, place: Place): Result.Result<Outbox.Draft, string> {
    const { handled } = this
    const lack = this.lackInLane(draft, place) ?? this.lackUnderName(draft, place)
    if (lack !== undefined) return Result.fail(lack)
    if ((this.sent += Outbox.weightOf(draft)) > limits.maxRunWeight) {
      return Result.fail(forGood(`one run may send at most ${limits.maxRunWeight / 2 ** 20} Mi characters`))
    }
    if (handled === undefined) return this.charge(draft, place)
    const { entry, entry: { tier }, type } = handled
    const isOverfill = this.isLong && isLaneFull(Table.unlocked(place.outbox), draft)
    const next = {
      ...draft,
      origin: Outbox.originOf(type, entry),
      ...this.inheritedCrowd(draft),
      ...isOverfill && { overfills: this.overfills + 1 },
    }
    const takesItsPlace = type === place.type && !place.isLater && this.sent <= Outbox.weightOf(entry)
    return takesItsPlace ? Result.succeed(tier === undefined ? next : { ...next, tier }) : this.charge(next, place)
  }

  /** Finds room for an entry, whatever its lane holds. */
  charge(draft: Outbox.Draft, { isLater, outbox, type }: Place): Result.Result<Outbox.Draft, string> {
    if (fitsCommonRoom(outbox, draft)) return Result.succeed(draft)
    // An actor's results and its messages to itself share one lane. A refusal there would keep the results from draining.
    if (draft.isAwaited === true && !this.handlesOwnMessage) {
      const held = this.tierIn(type, outbox, ofResults).heldBy("sender", draft.actor)
      if (held > shareOfResults()) return Result.fail("too many results of its jobs wait")
    }
    const take = (tier: string): Result.Result<Outbox.Draft, string> => {
      const charged = { ...draft, origin: Outbox.originOf(type, draft), tier }
      const full = this.tierIn(type, outbox, tier).take(charged)
      if (full === undefined) return Result.succeed(charged)
      return Result.fail(
        `too many ${isLater ? "scheduled messages" : "messages and jobs"} ${inWords(full, charged)} wait`,
      )
    }
    const further = isLater ? [] : this.furtherTiers
    return further.reduce((taken, tier) => Result.orElse(taken, () => take(tier)), take(tierOf(this.hops, isLater)))
  }

  /** The other tiers that a deep run may try. It may go one tier beyond that of its own message. */
  private get furtherTiers(): ReadonlyArray<string> {
    return deepTiers.slice(1, deepTiers.findIndex((tier) => tier === this.handled?.entry.tier) + 2)
  }

  private lackInLane(draft: Outbox.Draft, { outbox }: Place): string | undefined {
    if (!this.mindsLanes) return undefined
    const { actor, kind, lane } = draft
    const own = this.count(`${actor} ${kind} ${lane}`)
    if (!isLaneFull(Table.unlocked(outbox), draft) || this.passesOn()) return undefined
    return own > limits.maxLaneLength
      ? forGood(`one run may send at most ${limits.maxLaneLength} ${kind}s for ${lane}`)
      : `${limits.maxLaneLength} of its ${kind}s wait already for ${lane}, counting those of this run`
  }

  private lackUnderName(draft: Outbox.Draft, { outbox }: Place): string | undefined {
    const { actor, name, procedure } = draft
    if (name === undefined) return undefined
    const own = this.count(`${actor} ${procedure} named ${name}`)
    const weight = Outbox.weightOf(draft)
    const ownWeight = this.count(`weight of ${actor} ${procedure} named ${name}`, weight) - weight
    const limit = limitOfName(outbox, draft, name)
    if (limit === undefined) return undefined
    const jobs = limit === "count"
      ? `${limits.maxJobsPerName} jobs`
      : `${limits.maxWeightPerName / 2 ** 20} Mi characters of jobs`
    return own > limits.maxJobsPerName || ownWeight > limits.maxWeightPerName
      ? forGood(`one run may give the name "${name}" to at most ${jobs}`)
      : `${jobs} have the name "${name}" already, counting those of this run`
  }

  private count(group: string, amount = 1): number {
    const counts = this.counts ??= new Map<string, number>()
    const count = (counts.get(group) ?? 0) + amount
    counts.set(group, count)
    return count
  }

  private tierIn(type: string, outbox: Outbox.Outbox, name: string): Tier {
    const tiers = this.tiers ??= new Map<string, Tier>()
    const tier = tiers.get(`${type} ${name}`) ?? new Tier(outbox, name)
    tiers.set(`${type} ${name}`, tier)
    return tier
  }

  private get handlesOwnMessage(): boolean {
    const { handled } = this
    return handled?.entry.kind === "message" && handled.entry.lane === Outbox.laneTo(handled.type, handled.entry.actor)
  }

  /** A full lane refuses calls, and ends a storm. */
  private get mindsLanes(): boolean {
    return this.hops === 0 || (this.isLong && this.overfills >= limits.maxOverfills)
  }

  private get isLong(): boolean {
    return this.hops >= limits.stormHops
  }

  private get overfills(): number {
    return this.handled?.entry.overfills ?? 0
  }

  /** A handler may put one entry into a full lane, in place of its own message. That lane may be waiting for this very run. */
  private passesOn(): boolean {
    if (this.hops === 0 || this.hasPassedOn) return false
    return this.hasPassedOn = true
  }
}
