/**
 * Takes the jobs of one name from one partition, as long as there is room for them.
 *
 * The leases in the outboxes count against `concurrency`, so any number of workers may claim at once. Where several types of actor
 * use a job, no claim sees all leases. So a worker counts them after its claim, and gives back what is too much. Of two claims at
 * once, the later one sees both.
 *
 * @module
 */
import { Array as Arr, Clock, Effect, Latch, Order, Random } from "effect"
import { lookEveryMs } from "../../internal/time/DateTimers.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { maxKeyLength } from "../limits.ts"
import type { Feed, Feeds } from "./Feed.ts"
import { Lease } from "./Lease.ts"
import { maxJobsPerCall } from "./limits.ts"
import type { Claim, Claimed, Demand, Held } from "./procedures.ts"
import type { Runner } from "./Runner.ts"
import type { Started } from "./Trials.ts"
import type { Standing } from "./turns.ts"

/** How long a feed rests after a claim in vain. It doubles each time, until the feed has news. */
const minRestMs = 50
const maxRestMs = 1000

/** A worker with slow attempts waits up to this long before a claim, so that workers with fewer of them get their share. */
const maxCourtesyMs = 20

/** The head start that an outdated worker gives to others. */
const headStartMs = 100

/** A pause that has not ended so long after its date needs a claim to end it. */
const overdueMs = 1000

/** A report that takes this long is likely to wait for a transaction. */
const slowReportMs = 500

/** So many attempts that only wait give up their places together. */
const displacedAtOnce = 8

/** The end of an attempt, and whether it has made the next job of its lane ready. */
interface End {
  readonly freesLane: boolean
}

/** The live query may take a while to show an end, and a claim checks the room anyway. */
const afterEnd = (demand: Demand, { freesLane }: End): Demand => ({
  ...demand,
  isReady: demand.isReady || freesLane,
  running: Math.max(0, demand.running - 1),
})

/** What a worker remembers of a feed. */
interface Line {
  readonly feed: Feed
  standing: Standing
  /** Set after a claim, until the live query answers again or `atMs` has come. */
  check: { readonly heard: Demand; readonly atMs: number; readonly isResting: boolean } | undefined
  restMs: number
  /** The attempts that have ended since the latest claim was sent. Its answer does not know of them. */
  ends: Array<End>
  /** The attempts whose reports are under way, and from when each of those counts as slow. */
  readonly reporting: Map<Held, number>
}

/** What to do when jobs wait. */
export type Permit = "claim" | "look again" | "stop"

const always = Effect.succeed<Permit>("claim")

const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((a, b) => a + b, 0)

export class Claimer {
  /** The one that has waited longest for a claim comes first. */
  private lines: ReadonlyArray<Line>
  /** The attempts of this worker in this partition, and how long the latest one took. */
  private held = 0
  private attemptMs = Infinity
  /** Each of these ends an attempt that only waits. */
  private readonly displaceable = new Set<() => void>()
  private wasTrial = false
  /** Whether the next claim goes to the line that has waited longest, whatever attempts its actors have. */
  private isNextInOrder = false
  /** When an outdated worker last found jobs ready. */
  private lookedMs = -Infinity
  private readonly feeds: Feeds
  private readonly runner: Runner
  private readonly node: string | null
  private readonly clock: Clock.Clock

  /** Runs until it is interrupted, or is told to stop. The attempts go on after that. */
  static readonly run = Effect.fnUntraced(
    function* (runner: Runner, feeds: Feeds, node: string | null, permit: Effect.Effect<Permit> = always) {
      const claimer = new Claimer(runner, feeds, node, yield* Clock.Clock)
      while (true) {
        const [line, ...rivals] = yield* claimer.look()
        const next = line && (yield* permit)
        if (next === "stop") return
        if (line === undefined) yield* claimer.awaitNews()
        else if (next === "claim") yield* claimer.serve(line, rivals.length)
        yield* Effect.yieldNow
      }
    },
  )

  private constructor(runner: Runner, feeds: Feeds, node: string | null, clock: Clock.Clock) {
    this.lines = feeds.all.map((feed) => ({
      feed,
      standing: { after: "" },
      check: undefined,
      restMs: minRestMs,
      ends: [],
      reporting: new Map(),
    }))
    this.feeds = feeds
    this.runner = runner
    this.node = node
    this.clock = clock
  }

  private look(): Effect.Effect<ReadonlyArray<Line>> {
    // The reports of the attempts that have just ended go first, and then share a slot of the log with the claim.
    return Effect.map(Effect.yieldNow, () => {
      this.feeds.news.closeUnsafe()
      for (const line of this.lines) this.endCheck(line)
      this.displaceWaiting()
      return this.waitingLines()
    })
  }

  /** Takes the places of the attempts that have waited longest, if other jobs need some. */
  private displaceWaiting(): void {
    const { displaceable, lines } = this
    if (displaceable.size === 0 || this.room > 0 || !lines.some(({ feed }) => feed.demand.isReady)) return
    for (const displace of displaceable.values().take(displacedAtOnce)) displace()
  }

  private serve(line: Line, rivals: number) {
    return Effect.gen({ self: this }, function* () {
      this.lines = [...this.lines.filter((other) => other !== line), line]
      this.isNextInOrder = !this.isNextInOrder
      this.wasTrial = this.untilTrialMs(line) === 0 && !(line.feed.demand.isReady && this.wasTrial)
      const claimed = this.wasTrial ? this.holdTrial(line) : this.claimReady(line, 1 + rivals)
      yield* Effect.catchCause(claimed, (cause) => {
        this.beginCheck(line, line.feed.heard, true)
        return line.feed.complain(cause)
      })
    })
  }

  private get room(): number {
    const { intake, work } = this.runner
    return Math.min(work.concurrency - this.takenIn(this.lines), intake.room)
  }

  private takenIn(lines: ReadonlyArray<Line>): number {
    return sum(lines.map((line) => Math.max(0, line.feed.demand.running - this.endedIn(line).length)))
  }

  /** The attempts that hold their leases only for a slow report, as many as fit into a claim. */
  private endedIn({ reporting }: Line): ReadonlyArray<Held> {
    const nowMs = monotonicMs(this.clock)
    const slow = Arr.takeWhile(reporting.entries().take(maxJobsPerCall), ([, slowFromMs]) => slowFromMs <= nowMs)
    let length = 0
    return Arr.takeWhile(
      slow.map(([held]) => held),
      ({ entry }) => (length += JSON.stringify(entry).length) <= maxKeyLength,
    )
  }

  /**
   * The lines that are worth a claim. The one whose next actor has the fewest running attempts comes first. But a crowd always has
   * an actor without any, so that holds only for every other claim.
   */
  private waitingLines(): ReadonlyArray<Line> {
    const isElsewhere = this.node !== null &&
      this.lines.some(({ feed: { demand } }) => demand.node !== null && demand.node !== this.node)
    const hasRoom = this.room > 0 && !isElsewhere
    const waiting = this.lines.filter((line) => {
      const hasJobs = line.feed.demand.isReady || this.untilTrialMs(line) === 0
      return line.check?.isResting !== true && (hasRoom && hasJobs || this.untilOverdueMs(line) <= 0)
    })
    return this.isNextInOrder ? waiting : Arr.sortWith(waiting, ({ feed }) => feed.demand.leastRunning, Order.Number)
  }

  private untilTrialMs({ feed: { demand: { isPrime, suspectMs } } }: Line): number {
    return suspectMs === null ? Infinity : this.runner.trials.untilNextMs(isPrime)
  }

  private untilOverdueMs({ feed: { demand } }: Line): number {
    return (demand.pausedUntilMs ?? Infinity) + overdueMs - this.clock.currentTimeMillisUnsafe()
  }

  /** The wall clock may be set past the end of a pause at any time. */
  private untilLookMs(line: Line): number {
    if (line.check !== undefined) return line.check.atMs - monotonicMs(this.clock)
    return line.feed.demand.pausedUntilMs === null ? Infinity : Math.min(this.untilOverdueMs(line), lookEveryMs)
  }

  private awaitNews(): Effect.Effect<unknown> {
    const waitsMs = this.lines.map((line) => this.untilLookMs(line))
    // Nothing announces that a report has become slow, that the next trial may begin, or that the intake has risen.
    const mustPoll = this.runner.intake.room <= 0 ||
      this.lines.some(({ feed, reporting }) => reporting.size > 0 || feed.demand.suspectMs !== null)
    const waitMs = Math.min(...waitsMs, mustPoll ? slowReportMs : Infinity)
    const { news } = this.feeds
    return waitMs === Infinity ? news.await : Effect.timeoutOption(news.await, Math.max(1, Math.ceil(waitMs)))
  }

  /** A live query skips a change that is undone at once. So what a claim has answered counts only for a while. */
  private beginCheck(line: Line, heard: Demand, isResting: boolean): void {
    line.check = { heard, atMs: monotonicMs(this.clock) + (isResting ? line.restMs : minRestMs), isResting }
    line.restMs = isResting ? Math.min(2 * line.restMs, maxRestMs) : minRestMs
  }

  private endCheck(line: Line): void {
    const { check, feed } = line
    if (check === undefined || (check.heard === feed.heard && monotonicMs(this.clock) < check.atMs)) return
    if (check.heard !== feed.heard) line.restMs = minRestMs
    line.check = undefined
    feed.demand = feed.heard
  }

  /** Quick attempts are not worth sharing, so their worker takes all the room at once. */
  private claimReady(line: Line, lines: number) {
    return Effect.gen({ self: this }, function* () {
      const courtesyMs = Math.min(maxCourtesyMs, this.attemptMs / 10)
      const isQuick = courtesyMs < maxCourtesyMs / 4
      if (!isQuick && this.held > 0) yield* Effect.sleep(courtesyMs * this.held / this.runner.work.concurrency)
      yield* this.giveWayIfOutdated()
      const count = () => Math.ceil(Math.max(0, this.room) / lines / (isQuick ? 1 : 2))
      yield* this.runner.trials.admit(Effect.suspend(() => this.claim(line, count(), "ready")))
    })
  }

  /** An outdated worker might always be the first at a job that only another can read. In a backlog, it does not wait. */
  private giveWayIfOutdated(): Effect.Effect<void> {
    if (!this.runner.isOutdated) return Effect.void
    const earlierMs = this.lookedMs
    this.lookedMs = monotonicMs(this.clock)
    return this.lookedMs - earlierMs > 2 * headStartMs ? Effect.sleep(headStartMs) : Effect.void
  }

  /** It asks first, since a trial must not hold up its process for a partition that is down. */
  private holdTrial(line: Line) {
    return Effect.gen({ self: this }, function* () {
      const { feed, feed: { heard } } = line
      const { isPrime, suspectMs } = feed.demand = yield* feed.local._demand({ job: this.runner.work.name })
      if (suspectMs === null) return this.beginCheck(line, heard, false)
      yield* this.runner.trials.hold(
        { aloneMs: suspectMs, isPrime },
        (isAlone) => Effect.map(this.claim(line, 1, isAlone ? "suspect alone" : "suspect"), ([started]) => started),
      )
    })
  }

  /** It cannot be interrupted, because jobs that were claimed and not begun would count as lost. */
  private claim(line: Line, count: number, wants: Claim["wants"]) {
    return Effect.uninterruptible(Effect.gen({ self: this }, function* () {
      const { clock, node, runner: { trials, work: { concurrency, name: job } } } = this
      const { feed } = line
      const others = this.lines.filter((other) => other !== line)
      const left = Math.max(0, concurrency - this.takenIn(others))
      const ended = this.endedIn(line)
      const sentMs = monotonicMs(clock)
      line.ends = []
      const skipsLost = trials.headStart.holdsLost
      const asked = { job, count, concurrency: left, wants, skipsLost, ...line.standing, ended, node }
      const answer = yield* feed.local._claim(asked)
      const leaseOf = (job: Claimed) => new Lease(job, feed.owner, clock, sentMs)
      const excess = answer.jobs.length === 0
        ? 0
        : answer.demand.running - ended.length + (yield* this.runningIn(others)) - concurrency
      const [kept, returned] = Arr.splitAt(answer.jobs, Math.max(0, answer.jobs.length - Math.max(0, excess)))
      // A search that has passed many locked jobs goes on soon.
      if (answer.after !== line.standing.after) line.restMs = minRestMs
      line.standing = { after: answer.after, ...answer.origins && { origins: answer.origins } }
      feed.demand = line.ends.reduce(afterEnd, answer.demand)
      this.beginCheck(line, feed.heard, answer.jobs.length === 0 && line.ends.length === 0)
      const attempts = yield* Effect.forEach(kept, (one) => this.start(line, one, leaseOf(one), wants !== "ready"))
      if (returned.length > 0) yield* this.giveBack(returned.map(leaseOf))
      return attempts
    }))
  }

  /** The leases that these feeds have now. A type that the cluster does not serve gets no new ones, and none is renewed. */
  private runningIn(lines: ReadonlyArray<Line>): Effect.Effect<number> {
    const runningOf = (line: Line) =>
      line.feed.local._demand({ job: this.runner.work.name }).pipe(
        // A slow report may have taken effect already, and then its lease is not among these.
        Effect.zipWith(
          Effect.filter(this.endedIn(line), (held) => line.feed.owner.client._holds(held)),
          ({ running }, ended) => running - ended.length,
        ),
        Effect.catch((error) => {
          if (error._tag === "Unavailable" && error.isRefused) return Effect.succeed(line.feed.heard.running)
          return Effect.succeed(error._tag === "Rejected" ? 0 : Infinity)
        }),
        Effect.catchDefect(() => Effect.succeed(0)),
      )
    return Effect.map(Effect.forEach(lines, runningOf, { concurrency: "unbounded" }), sum)
  }

  /** Two workers may both give back, so each waits for a random time afterwards. */
  private giveBack(leases: ReadonlyArray<Lease>): Effect.Effect<void> {
    const decline = (lease: Lease) => Effect.ignore(lease.report({ _tag: "Declined", fault: null }), { log: "Warn" })
    return Effect.andThen(
      Effect.forEach(leases, decline, { concurrency: "unbounded" }),
      Effect.flatMap(Random.nextBetween(0, minRestMs), Effect.sleep),
    )
  }

  private start(line: Line, job: Claimed, lease: Lease, isTrial: boolean) {
    const beganMs = monotonicMs(this.clock)
    this.held++
    const displaced = Latch.makeUnsafe(false)
    const displace = () => void displaced.openUnsafe()
    const onWaiting = () => {
      this.displaceable.add(displace)
      this.feeds.news.openUnsafe()
    }
    const onEnd = (isLast: boolean) => {
      this.displaceable.delete(displace)
      const end = { freesLane: isLast && job.hasNext }
      this.held--
      this.attemptMs = monotonicMs(this.clock) - beganMs
      line.reporting.set(job.held, monotonicMs(this.clock) + slowReportMs)
      line.ends.push(end)
      line.feed.demand = afterEnd(line.feed.demand, end)
      this.feeds.news.openUnsafe()
    }
    const started = this.runner.start(job, lease, isTrial, { displaced, onWaiting, onEnd })
    return Effect.map(started, (fiber): Started => {
      fiber.addObserver(() => line.reporting.delete(job.held))
      return { fiber, job }
    })
  }
}
