/**
 * What a worker knows of the jobs of one name in one partition. It follows each type of actor by a live query, so an idle worker
 * puts nothing into the log.
 *
 * @module
 */
import { Cause, Clock, Effect, Latch, Predicate, type Scope, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { hasCode, OutcomeUnknown, Unavailable } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import type { Owner } from "./Lease.ts"
import { findLeader, keepAdopting } from "./legacy.ts"
import { leaseMs } from "./limits.ts"
import { type Demand, type Source, sourceOf } from "./procedures.ts"
import { TransferWindow } from "./TransferWindow.ts"
import type { Work } from "./Work.ts"

const noDemand: Demand = {
  isReady: false,
  suspectMs: null,
  isPrime: false,
  running: 0,
  leastRunning: 0,
  node: null,
  losses: 0,
  pausedUntilMs: null,
}

/** The pause before a live query that has failed begins again. */
const resumeMs = 2000

const problemOf = (error: unknown): string =>
  Predicate.hasProperty(error, "problem") ? String(error.problem) : messageOf(error)

/** The jobs of one type of actor. */
export class Feed {
  /** The latest answer of the live query. */
  heard: Demand = noDemand
  /** That answer, or a later one that came with a claim. */
  demand: Demand = noDemand
  readonly type: string
  /** Reaches this partition. */
  readonly local: Owner["client"]
  readonly owner: Owner
  /** The latest warning, and whether it has said that it waits for an upgrade. */
  private warning: string | undefined
  private hasMetOlder = false
  /** When the leases that it knows of end. Set while the cluster refuses its live query. */
  private leasesEndMs: number | undefined

  constructor(type: string, local: Owner["client"], owner: Owner) {
    this.type = type
    this.local = local
    this.owner = owner
  }

  hear(demand: Demand): void {
    this.heard = this.demand = demand
    this.leasesEndMs = undefined
  }

  /** The live query has ended. If its type is not served, the attempts that it has shown may go on until their leases end. */
  lose(cause: Cause.Cause<unknown>, nowMs: number): void {
    const error = Cause.squash(cause)
    const mayGoOn = error instanceof Unavailable && error.isRefused &&
      nowMs < (this.leasesEndMs ??= nowMs + leaseMs + (this.heard.extensionMs ?? 0))
    this.heard = this.demand = mayGoOn ? { ...noDemand, running: this.heard.running } : noDemand
  }

  /** Logs each new problem once. A worker runs on a program that may have more types of actor than its cluster. */
  complain(cause: Cause.Cause<unknown>): Effect.Effect<void> {
    const error = Cause.squash(cause)
    const problem = problemOf(error)
    const line = `cannot take the jobs of ${this.type}, and keeps trying: ${problem}`
    if (hasCode(error, "NoProcedure") && !this.hasMetOlder) {
      this.hasMetOlder = true
      return Effect.logInfo(`leaves the jobs of ${this.type} to older workers, until their nodes are upgraded`)
    }
    // A node reports by itself that it reaches no majority.
    const isOutage = error instanceof Unavailable ? error.isRefused !== true : error instanceof OutcomeUnknown
    if (isOutage || hasCode(error, "NoService", "NoProcedure") || line === this.warning) {
      return Effect.logDebug(line)
    }
    this.warning = line
    return Effect.logWarning(line)
  }
}

/** The feeds of all types of actor that use a job. */
export interface Feeds {
  readonly all: ReadonlyArray<Feed>
  /** Opens whenever a demand changes. */
  readonly news: Latch.Latch
}

const follow = Effect.fnUntraced(function* (job: string, source: Source, feed: Feed, news: Latch.Latch) {
  const clock = yield* Clock.Clock
  const hear = (demand: Demand) => {
    feed.hear(demand)
    return news.open
  }
  const lose = (cause: Cause.Cause<unknown>) => {
    feed.lose(cause, monotonicMs(clock))
    return news.open
  }
  const persist = <E, R>(effect: Effect.Effect<void, E, R>) =>
    Effect.forkScoped(
      Effect.forever(
        Effect.andThen(Effect.catchCause(effect, (cause) => feed.complain(cause)), Effect.sleep(resumeMs)),
      ),
    )
  yield* persist(
    Stream.runForEach(source.live._demand({ job }), hear).pipe(
      Effect.onError(lose),
      Effect.tapError((error) => hasCode(error, "NoProcedure") ? findLeader : Effect.void),
    ),
  )
  yield* persist(keepAdopting(job, source))
})

/** Follows a job in the partition that a client reaches, until the scope closes. */
export const openFeeds: (
  work: Work,
  partition: ReplicatedClientService,
) => Effect.Effect<Feeds, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(function* (work, partition) {
  const there = Effect.provideService(ReplicatedClient, partition)
  const news = yield* Latch.make()
  const transfers = new TransferWindow()
  const all: Array<Feed> = []
  for (const source of work.users.values().map(sourceOf)) {
    const owner = { client: yield* source.client, live: source.live, transfers }
    const feed = new Feed(source.name, yield* there(source.client), owner)
    yield* there(follow(work.name, source, feed, news))
    all.push(feed)
  }
  return { all, news }
})

/** A condition on the demands of all feeds. */
export type Condition = (demands: ReadonlyArray<Demand>) => boolean

/** Waits until the live demands meet a condition. Only one fiber may wait for a feed's news. */
export const until = Effect.fnUntraced(
  function* ({ all, news }: Feeds, isMet: Condition) {
    while (news.closeUnsafe(), !isMet(all.map(({ heard }) => heard))) yield* news.await
  },
)
