/**
 * Puts the requests of clients into the log, and reports their outcome.
 *
 * @module
 */
import { Cause, Effect, Option } from "effect"
import { InFlight } from "../../internal/InFlight.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { ProposeError, ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { type Batch, Configure, type Entry } from "../machine/Batch.ts"
import * as Limits from "../machine/Limits.ts"
import { toCommand } from "../machine/packing.ts"
import * as Rules from "../machine/Rules.ts"
import type { Answer, StateMachine } from "../machine/StateMachine.ts"
import type { NotLeader, Unknown } from "../wire/messages.ts"
import type { CommonRules } from "./CommonRules.ts"
import type { Identification } from "./Identification.ts"
import type { ServiceClock } from "./ServiceClock.ts"
import { bytesIn } from "./TextSize.ts"

/** The outcome of a request. */
export type Outcome = Answer | Omit<NotLeader, "id"> | Omit<Unknown, "id">

/** Receives the outcome. Called once, unless the replica stops first. */
export type Resolve = (outcome: Outcome) => void

/** The parts that a proposer works with. */
export interface Dependencies {
  readonly self: NodeId
  readonly log: ReplicatedLogService
  readonly machine: StateMachine
  readonly clock: ServiceClock
  /** The limits for batches under these rules. */
  readonly limits: (rules: number) => Limits.Limits
  readonly rules: CommonRules
  readonly identification: Identification
  /** Identifies this run of the replica. */
  readonly origin: string
  /** Draws any safe integer. */
  readonly seed: () => number
  /** Runs an effect on its own fiber. It ends with the replica at the latest. */
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Like `fork`, but starts at the end of this turn of the event loop. */
  readonly forkSoon: (effect: Effect.Effect<void>) => void
}

interface Request {
  readonly entry: Entry
  /** The length of its JSON in UTF-16 units, roughly. */
  readonly length: number
  readonly resolve: Resolve
}

/** A batch is full when it has this many entries, or this length in UTF-16 units. */
const maxEntries = 256
const enoughLength = 131_072

/** The memory of a batch without entries, roughly. */
const batchBytes = 150

/** The same for a call without its payload. */
const callBytes = 130

const bytesOfEntry = (entry: Entry): number =>
  entry._tag === "Call" && entry.provided === undefined && entry.keys === undefined && entry.transaction === undefined
    ? callBytes + bytesIn(entry.payload)
    : bytesIn(entry)

/** The most requests that may wait for their outcome. */
const maxWaiting = 65_536

const unknown: Outcome = { _tag: "Unknown" }
const unavailable = (why: string): Outcome => ({ _tag: "Unavailable", why })
const overloaded = unavailable("too many requests wait at this replica; try again later")
const ignore: Resolve = () => {}

const outcomeOf = (error: ProposeError): Outcome => {
  switch (error._tag) {
    case "ProposalTimeout":
    case "LeaderChanged":
      return unknown
    case "NoLeader":
    case "Overloaded":
    case "CommandTooLong":
      return unavailable(error.message)
  }
}

/**
 * Proposes batches. All requests of one turn of the event loop go into the log together, and batches do not wait for
 * each other. If a batch is ignored because another replica has proposed one meanwhile, its requests are proposed again;
 * or they are refused if this node no longer leads.
 */
export class Proposer {
  private waiting: Array<Request> = []
  /** The requests of ignored batches, in order. They come before the waiting ones. */
  private again: Array<Request> = []
  private isFlushing = false
  private lastNumber = 0
  private readonly proposed = new InFlight<number, ReadonlyArray<Request>>()
  private open = 0
  private isTicking = false
  private readonly with: Dependencies
  private readonly flush: Effect.Effect<void>

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.flush = Effect.flatMap(dependencies.log.leader, (leader) => this.flushTo(Option.getOrNull(leader)))
  }

  /** Proposes an entry, or reports why it cannot. */
  add(entry: Entry, length: number, resolve: Resolve): void {
    if (this.open >= maxWaiting) return resolve(overloaded)
    this.open++
    this.waiting.push({ entry, length, resolve })
    this.flushSoon()
  }

  /** Advances the service's time, unless a tick is already under way. */
  tick(): void {
    if (this.isTicking) return
    this.isTicking = true
    this.flushSoon()
  }

  /** Answers the requests of a batch that has been applied. An ignored batch has no answers. */
  applied({ number, origin }: Batch, answers: ReadonlyArray<Answer> | undefined): void {
    if (origin !== this.with.origin) return
    if (answers === undefined) this.proposeAgain(number)
    else this.resolve(number, (index) => answers[index] ?? unknown)
  }

  /** Ends all proposed requests as unknown. A snapshot may contain them, and then their answers never come. */
  forget(): void {
    for (const number of this.proposed.keys()) this.resolve(number, () => unknown)
  }

  /** Ends all requests, because the replica stops. */
  stop(why: string): void {
    this.isTicking = false
    this.forget()
    this.refuse(unavailable(why))
  }

  private flushSoon(): void {
    if (this.isFlushing) return
    this.isFlushing = true
    this.with.forkSoon(this.flush)
  }

  private flushTo(leader: NodeId | null): Effect.Effect<void> {
    this.isFlushing = false
    if (leader !== this.with.self) {
      this.isTicking = false
      this.refuse({ _tag: "NotLeader", leader })
      return Effect.void
    }
    const requests = this.takeAll()
    if (requests.length === 0 && !this.isTicking) return Effect.void
    let batch: Array<Request> = []
    let length = 0
    for (const request of requests) {
      if (batch.length === maxEntries || length >= enoughLength) {
        this.with.fork(this.propose(batch))
        batch = []
        length = 0
      }
      batch.push(request)
      length += request.length
    }
    return this.propose(batch)
  }

  private propose(asked: ReadonlyArray<Request>): Effect.Effect<void> {
    const { clock, identification: { founding }, log, machine, origin, seed } = this.with
    const rules = this.with.rules.latest
    const limits = this.with.limits(rules)
    const isConfigured = Limits.equals(machine.limits, limits)
    const configure: Request = { entry: Configure({ limits }), length: 0, resolve: ignore }
    const requests = isConfigured ? asked : [configure, ...asked]
    const number = this.lastNumber++
    this.proposed.set(number, requests)
    const entries = requests.map(({ entry }) => entry)
    const { dateMs, nowMs } = clock.read()
    const command = toCommand({
      origin,
      number,
      seen: machine.batches,
      nowMs,
      ...rules >= Rules.withDates && dateMs !== nowMs && { dateOffsetMs: dateMs - nowMs },
      seed: seed(),
      rules,
      ...!this.with.rules.canAdopt && { isSealed: true },
      ...founding && { founding },
      unique: machine.unique.names,
      length: requests.reduce((sum, { length }) => sum + length, 0),
      bytes: entries.reduce((sum, entry) => sum + bytesOfEntry(entry), batchBytes),
      entries,
    })
    return Effect.matchCause(log.propose(command), {
      onSuccess: () => {},
      onFailure: (cause) => {
        const error = Cause.findErrorOption(cause)
        const outcome = Option.isSome(error) ? outcomeOf(error.value) : unknown
        this.resolve(number, () => outcome)
      },
    })
  }

  private proposeAgain(number: number): void {
    const requests = this.proposed.get(number)
    if (requests === undefined) return
    this.proposed.delete(number)
    // If the limits still need to be set, the next batch does that.
    for (const request of requests) if (request.entry._tag !== "Configure") this.again.push(request)
    this.flushSoon()
  }

  private resolve(number: number, outcome: (index: number) => Outcome): void {
    const requests = this.proposed.get(number)
    if (requests === undefined) return
    this.proposed.delete(number)
    this.isTicking = false
    requests.forEach(({ entry, resolve }, index) => {
      if (entry._tag !== "Configure") this.open--
      resolve(outcome(index))
    })
  }

  private takeAll(): Array<Request> {
    const all = this.again.length === 0 ? this.waiting : [...this.again, ...this.waiting]
    this.waiting = []
    this.again = []
    return all
  }

  private refuse(outcome: Outcome): void {
    const requests = this.takeAll()
    this.open -= requests.length
    for (const { resolve } of requests) resolve(outcome)
  }
}
