/**
 * Gathers the requests of clients into batches, and counts each until it has an outcome. An `Engine` takes the batches to the log.
 *
 * @module
 */
import { Cause, Option } from "effect"
import { invariant, violated } from "../../internal/invariant.ts"
import { knobs } from "../../internal/knobs.ts"
import type { ProposeError } from "../../protocols/ReplicatedLog.ts"
import { type Answer, type Batch, Configure, type Entry } from "../machine/Batch.ts"
import * as ClusterVersion from "../machine/log/ClusterVersion.ts"
import * as Limits from "../machine/limits.ts"
import type { MachineState } from "../machine/MachineState.ts"
import * as Runnable from "../machine/run/Runnable.ts"
import type { NotLeader, Unavailable, Unknown } from "../wire/messages.ts"
import { service as transactions } from "../wire/transactions.ts"
import type { ServiceClock } from "./clocks.ts"
import type { Identification } from "./peers/cluster.ts"
import type { Core } from "./core.ts"
import { maxCallsPerActor, maxOpenRequests } from "./limits.ts"
import { Backlog, type Item } from "./turns/Backlog.ts"
import { nameOfCall } from "./turns/names.ts"
import type { Turns } from "./turns/Turns.ts"

/** The outcome of a request whose batch is not known to be decided. It reveals nothing that a handler has computed. */
export type Unanswered = Omit<NotLeader, "id"> | Omit<Unavailable, "id"> | Omit<Unknown, "id">

/** The outcome of a request. */
export type Outcome = Answer | Unanswered

/** Receives the outcome. Called once, unless the replica stops first. */
export type Resolve = (outcome: Outcome) => void

/**
 * An entry, and the callback for its outcome. If it were a literal, V8 would see a whole burst survive a collection, and make all
 * later ones in its old space. Each would then keep its payload and its closures alive until the next full collection.
 */
export class Request implements Item {
  readonly entry: Entry
  /** The `JsonLength` of its payload. */
  readonly length: number
  readonly resolve: Resolve
  readonly runnable: Runnable.Runnable
  readonly onSetAside?: (() => void) | undefined

  constructor(entry: Entry, length: number, resolve: Resolve, runnable: Runnable.Runnable, onSetAside?: () => void) {
    this.entry = entry
    this.length = length
    this.resolve = resolve
    this.runnable = runnable
    this.onSetAside = onSetAside
  }
}

/** A batch, and a request for each of its entries. */
export interface Draft {
  readonly batch: Batch
  readonly requests: ReadonlyArray<Request>
}

/** The request may or may not take effect. */
export const unknown: Unanswered = { _tag: "Unknown" }

/** The request has had no effect. */
export const unavailable = (why: string): Unanswered => ({ _tag: "Unavailable", why })

/** The outcome of the requests in a command that the log has not confirmed. */
export const outcomeOf = (cause: Cause.Cause<ProposeError>): Unanswered => {
  const error = Option.getOrUndefined(Cause.findErrorOption(cause))
  const isInDoubt = error === undefined || error._tag === "ProposalTimeout" || error._tag === "LeaderChanged"
  return isInDoubt ? unknown : unavailable(error.message)
}

interface Dependencies extends Pick<Core, "machine" | "origin" | "seed" | "soon" | "isolated"> {
  readonly turns: Turns
  /** Whether an entry must wait for the due rows of its service. */
  readonly awaitsRows: (entry: Entry) => boolean
  readonly clock: ServiceClock
  readonly identification: Identification
  /** The limits for batches under these rules. */
  readonly limits: (rules: number) => Limits.Limits
  /** Called at the end of a turn of the event loop in which there was something to do. */
  readonly onTurn: () => void
}

const overloaded = unavailable("too many requests wait at this replica; try again later")
const crowded: Unanswered = {
  _tag: "Unavailable",
  why: `${maxCallsPerActor} calls wait already for this actor; try again later`,
  isFinal: true,
  code: "NoRoom",
}

/** A commit may take a while, and may wake runs. So orders about transactions take turns with calls, unlike other bookkeeping. */
const order: Runnable.Runnable = { ...Runnable.bookkeeping, procedure: `${transactions}.Order` }

const ignore: Resolve = () => {}

/**
 * All requests of one turn of the event loop go into the log together, and batches do not wait for each other.
 * If they are too many or too slow for one batch, their actors take turns.
 */
export class RequestQueue {
  private readonly waiting: Backlog<Request>
  /** The requests of batches that did not count, in order. They come before the waiting ones. */
  private again: Array<Request> = []
  /** How many requests have no outcome yet: those that wait, and those that an engine has taken. */
  private open = 0
  private ticking: "wanted" | "under way" | undefined
  private isAwake = false
  private nextNumber = 0
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    const { awaitsRows, turns } = this.with = dependencies
    this.waiting = new Backlog({
      turns,
      laneOf: ({ entry, runnable }) => entry._tag === "Call" ? `${entry.service} ${runnable.actor}` : "",
      isSlow: (request) => this.isSlow(request),
      isBlocked: ({ entry }) => awaitsRows(entry),
      wake: () => this.wake(),
    })
  }

  /** Whether neither a request nor a tick could be taken now. */
  get isEmpty(): boolean {
    return !this.waiting.isReady && this.again.length === 0 && !this.wantsTick
  }

  get wantsTick(): boolean {
    return this.ticking === "wanted"
  }

  /** Whether any request has been taken, and has no outcome yet. */
  get isUnderWay(): boolean {
    return this.open > this.waiting.size + this.again.length
  }

  /** The slow call that has the turn. The next batch has no other. */
  get slow(): Request | undefined {
    return this.waiting.slow
  }

  /** Queues an entry, or reports why it cannot. `onSetAside` is called if it has to wait for a slow call. */
  add(entry: Entry, length: number, resolve: Resolve, onSetAside?: () => void): void {
    if (this.open >= maxOpenRequests) return resolve(overloaded)
    const request = new Request(entry, length, resolve, this.runnableOf(entry), onSetAside)
    if (this.waiting.aheadOf(request) >= maxCallsPerActor) return resolve(crowded)
    this.open++
    this.waiting.push(request)
    this.wake()
  }

  /** Asks for a batch that advances the service's time, unless one is already under way. */
  tick(): void {
    if (this.ticking === "under way") return
    this.ticking = "wanted"
    this.wake()
  }

  /** Call it when calls may no longer have to wait for due rows. */
  unblock(): void {
    this.waiting.unblock()
  }

  /** Gives the engine a turn, even if nothing waits. */
  wake(): void {
    if (this.isAwake) return
    this.isAwake = true
    this.with.soon(() => this.with.isolated(this.turn))
  }

  /** Makes the batch that follows a state, with at most so many requests. */
  take(
    rules: number,
    after: Pick<MachineState, "batches" | "limits">,
    maxCount: number = knobs.maxBatchRequests,
  ): Draft {
    const requests = this.shift(maxCount)
    const limits = this.with.limits(rules)
    if (maxCount > 0 && !Limits.equals(after.limits, limits)) {
      requests.unshift(new Request(Configure({ limits }), 0, ignore, Runnable.bookkeeping))
    }
    if (this.ticking === "wanted") this.ticking = "under way"
    return { requests, batch: this.batchOf(requests, rules, after.batches) }
  }

  /** Takes back requests whose batch can never count. */
  retry(requests: ReadonlyArray<Request>): void {
    // If the limits still need to be set, the next batch does that.
    for (const request of requests) if (request.entry._tag !== "Configure") this.again.push(request)
    if (this.ticking === "under way") this.ticking = "wanted"
    this.wake()
  }

  /** Gives each request its answer. Their batch must be decided and installed. */
  answer(requests: ReadonlyArray<Request>, answers: ReadonlyArray<Answer>): void {
    this.resolve(requests, (index) => answers[index] ?? violated(`entry ${index} of a batch has no answer`))
  }

  /** Ends requests without their answers. */
  fail(requests: ReadonlyArray<Request>, outcome: Unanswered): void {
    this.resolve(requests, () => outcome)
  }

  /** Ends all requests that have no batch yet. */
  refuse(outcome: Unanswered): void {
    this.ticking = undefined
    this.fail([...this.again.splice(0), ...this.waiting.clear()], outcome)
  }

  private readonly turn = (): void => {
    this.isAwake = false
    this.with.onTurn()
  }

  private runnableOf(entry: Entry): Runnable.Runnable {
    if (entry._tag !== "Call") return Runnable.bookkeeping
    if (entry.service === transactions) return order
    const found = this.with.machine.find(entry.service, entry.procedure)
    return typeof found === "string" ? Runnable.bookkeeping : Runnable.ofCall(found.procedure, entry)
  }

  /** A call that has its answer already, or dies at once, needs no turn of its own. */
  private isSlow({ entry, runnable }: Request): boolean {
    const { machine: { sessions }, turns } = this.with
    if (entry._tag !== "Call" || !turns.isSlow(runnable)) return false
    return !sessions.knows(entry.session, entry.request) && turns.overruns.defectOf(entry, nameOfCall) === undefined
  }

  private shift(maxCount: number): Array<Request> {
    if (maxCount === 0) return []
    const slow = this.waiting.takeSlow()
    if (slow !== undefined) {
      const { entry, runnable } = slow
      if (entry._tag === "Call") this.with.turns.overruns.screen(runnable, () => nameOfCall(entry))
      return [slow]
    }
    if (this.again.length > 0) this.waiting.unshift(this.again.splice(0))
    let length = 0
    return this.waiting.takeSlice((request, at) => {
      if (at === 0) length = 0
      const fits = at < maxCount && length < knobs.fullBatchLength
      length += request.length
      return fits
    })
  }

  private batchOf(requests: ReadonlyArray<Request>, rules: number, seen: number): Batch {
    const { clock, identification, identification: { founding }, origin, seed } = this.with
    const { dateMs, nowMs } = clock.read()
    const entries = requests.map(({ entry }) => entry)
    const length = requests.reduce((sum, request) => sum + request.length, 0)
    const plain = { origin, number: this.nextNumber++, seen, nowMs, seed: seed(), rules, length, entries }
    const dated = rules >= ClusterVersion.withDates && dateMs !== nowMs
      ? { ...plain, dateOffsetMs: dateMs - nowMs }
      : plain
    const batch = founding === undefined ? dated : { ...dated, founding }
    const restoration = rules < ClusterVersion.withRestorations ? undefined : identification.restorationAt(dateMs)
    return restoration === undefined ? batch : { ...batch, restoration }
  }

  private resolve(requests: ReadonlyArray<Request>, outcomeAt: (index: number) => Outcome): void {
    if (this.ticking === "under way") this.ticking = undefined
    requests.forEach(({ entry, resolve }, index) => {
      if (entry._tag !== "Configure") this.open--
      invariant(this.open >= 0, "a request has had two outcomes")
      resolve(outcomeAt(index))
    })
  }
}
