/**
 * Clients that hold a lock or an office for a while. Only one may hold it at a time, and its tokens must rise.
 *
 * @module
 */
import { type Array, Clock, Duration, Effect, Stream } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { ofThing } from "../../../services/claims/Claims.ts"
import { Election, type Master } from "../../../services/election/mod.ts"
import { LockServer } from "../../../services/lock/mod.ts"
import { together } from "../../campaign/chance.ts"
import { ofService, type Options } from "../../campaign/services/subject.ts"
import type { Stage, Subject, Workload } from "../../campaign/Subject.ts"
import { LockHistory } from "../../checking/mod.ts"
import type { Dice } from "../../faults/Dice.ts"
import type { Calls } from "./Contenders.ts"
import { type ClaimProcedures, Line } from "./Line.ts"
import { drawKeptChanges, drawShaped, type Shape, someOf, withDice, withSmallDays } from "./shape.ts"

export const situations = [
  "a lease that passed to another holder",
  "a holder that lost its lease",
] as const

/** The options of one claim, and the longest time for which it is used. All are in milliseconds. */
interface Terms {
  readonly timeToLive: number
  /** Only locks have this option. */
  readonly wait?: number
  readonly useMs: number
}

const usualTerms: Terms = { timeToLive: 2000, useMs: 300 }

type Holder = Effect.Success<ReturnType<ClaimProcedures["holderOf"]>>

/** Locks or elections. */
interface ClaimService extends ClaimProcedures {
  readonly service: ReplicatedService.Any
  /** Holds a lock or an office while `use` runs. */
  readonly hold: (thing: string, client: string, options: Omit<Terms, "useMs">) => <A>(
    use: (holding: { readonly token: number }) => Effect.Effect<A>,
  ) => Calls<A>
  readonly observe: (thing: string) => Stream.Stream<Holder, unknown, ReplicatedClient>
}

/** How clients contend. */
interface HoldersShape extends Shape {
  /** Single claims are for either thing, and those of a burst for the first. */
  readonly things: readonly [string, string]
  /** The terms of a single claim. */
  readonly terms: Terms
  /** The likelihood that a client makes a burst of claims, and not a single one. The rest describes bursts. */
  readonly bursts: number
  /** How many claims a client has under way. */
  readonly lanes: number
  readonly leasesMs: Array.NonEmptyReadonlyArray<number>
  readonly usesMs: Array.NonEmptyReadonlyArray<number>
  /** The likelihood that a caller waits only briefly, and that it is interrupted early. */
  readonly impatience: number
  /** The likelihood that a caller is `fading`. */
  readonly frailty: number
  /** How many plain calls a client makes on each name of its own. */
  readonly steps: number
}

/** The shape of long days and live runs: mostly single claims, and one time to live. */
export const steadyShape = (things: HoldersShape["things"], terms: Terms): HoldersShape => ({
  things,
  terms,
  leasesMs: [terms.timeToLive],
  usesMs: [terms.useMs],
  keptChanges: null,
  bursts: 0.05,
  lanes: 2,
  impatience: 0.3,
  frailty: 0,
  steps: 6,
})

/** Small days have short leases that are outlasted, and callers that give up. */
const drawShape = (dice: Dice): HoldersShape => ({
  things: ["a", "b"],
  terms: usualTerms,
  bursts: 1,
  keptChanges: drawKeptChanges(dice),
  lanes: dice.oneOf(1, 2, 3),
  leasesMs: someOf(dice, 200, 600, 2000),
  usesMs: someOf(dice, 0, 50, 500, 3000),
  impatience: dice.oneOf(0, 0.3),
  frailty: dice.oneOf(0, 0.2, 0.5),
  steps: dice.oneOf(0, 12),
})

/** Callers are interrupted after this time, so that a long line is not taken for a cluster that makes no progress. */
const maxTurnMs = 4000

/** A call that gets no answer takes longer than this. */
const promptMs = 1000

const nowMs = Effect.map(Clock.Clock, monotonicMs)

/** A client that hears its answers late, and is cut off after a few calls. */
const fading = (dice: Dice) => (own: ReplicatedClientService): ReplicatedClientService => {
  let left = dice.spread(1, 8)
  const lagMs = dice.spread(20, 1000)
  const cutOff = Effect.delay(Effect.fail(new Unavailable({ problem: "the simulation has cut it off" })), lagMs)
  return {
    ...own,
    call: (call) =>
      Effect.suspend(() => left-- > 0 ? Effect.tap(own.call(call), Effect.sleep(dice.below(lagMs))) : cutOff),
  }
}

/** A time in which a client relied on its claim. */
export interface Tenure extends LockHistory.Held {
  readonly toMs: number
  /** When the lease may have ended: one time to live after the client sent the last call that got an answer. */
  readonly expiryMs: number
}

/** The holders that overlapped, and those that only luck kept from it. Their clocks must not have been delayed. */
export const notExclusive = (held: ReadonlyArray<Tenure>): ReadonlyArray<string> => [
  ...LockHistory.overlaps({ held, accepted: [] }),
  ...held.filter(({ expiryMs, toMs }) => toMs > expiryMs).map(({ expiryMs, lock, owner, toMs }) =>
    `exclusion: ${owner} relied on ${lock} until ${toMs} ms, but its lease may have ended at ${expiryMs} ms`
  ),
]

/** The clients of one day, or of one run on a live cluster. */
export class Holders implements Workload {
  readonly held: Array<Tenure> = []
  /** What a resource behind the things would get. */
  readonly accepted: Array<Pick<Tenure, "lock" | "owner" | "token">> = []
  /** The owner of each token of the first thing, as observers saw it. */
  readonly #observed = new Map<number, string>()
  readonly #claims: ClaimService
  readonly #shape: HoldersShape
  readonly #stage: Stage
  #count = 0

  constructor(claims: ClaimService, shape: HoldersShape, stage: Stage) {
    this.#claims = claims
    this.#shape = shape
    this.#stage = stage
  }

  readonly act = (client: string): Calls =>
    withDice((dice) => {
      const { bursts, terms, things } = this.#shape
      return dice.isDrawn(bursts) ? this.#burst(dice, client) : this.#use(dice, client, dice.oneOf(...things), terms)
    })

  /** Takes each thing once more. Then callers that give up must leave no claim behind. */
  readonly look = (client: string): Calls =>
    withDice(Effect.fnUntraced({ self: this }, function* (dice) {
      for (const thing of this.#shape.things) yield* this.#use(dice, client, thing, this.#shape.terms)
      const thing = this.#newThing()
      const [took] = yield* Effect.timed(Effect.replicateEffect(this.#contend(thing, 1, 60_000), 4, together))
      const left = Duration.toMillis(took) < promptMs ? yield* this.#claims.holderOf(thing) : null
      if (left === null) return
      this.#stage.violated(`all callers have left, but ${left.owner} still holds "${thing}"`, "liveness")
    }))

  readonly verdict = (): ReadonlyArray<string> => [...notExclusive(this.held), ...this.wrongTokens()]

  /** The tokens that do not fence, or that an observer saw with another owner. */
  wrongTokens(): ReadonlyArray<string> {
    const misseen = this.held.flatMap(({ lock, owner, token }) => {
      const seen = lock === this.#shape.things[0] ? this.#observed.get(token) ?? owner : owner
      return seen === owner ? [] : [`${owner} had the token ${token}, but an observer saw ${seen} with it`]
    })
    return [...LockHistory.unfenced(this), ...misseen]
  }

  readonly #burst = Effect.fnUntraced({ self: this }, function* (dice: Dice, client: string) {
    const { frailty, impatience, lanes, steps, terms, things: [first, second] } = this.#shape
    const usual = this.#contend(first, impatience)
    const claim = Effect.suspend(() =>
      dice.isDrawn(frailty) ? Effect.updateService(usual, ReplicatedClient, fading(dice)) : usual
    )
    const line = new Line(this.#newThing(), this.#claims, this.#stage)
    yield* Effect.forkScoped(this.#observe(first))
    yield* Effect.all([
      Effect.ignore(Effect.replicateEffect(line.step(dice), steps)),
      ...Effect.replicate(claim, lanes),
    ], together)
    yield* this.#use(dice, client, second, { ...terms, useMs: 0 })
  }, Effect.scoped)

  #contend(thing: string, interruptions: number, timeToLive?: number): Calls {
    const { impatience, leasesMs, usesMs } = this.#shape
    return withDice((dice) => {
      const terms = {
        timeToLive: timeToLive ?? dice.oneOf(...leasesMs),
        useMs: dice.oneOf(...usesMs),
        ...dice.isDrawn(impatience) && { wait: dice.oneOf(0, dice.spread(1, 500)) },
      }
      const limitMs = dice.isDrawn(interruptions) ? dice.spread(1, 300) : maxTurnMs
      return Effect.ignore(Effect.timeout(this.#use(dice, `o${this.#count++}`, thing, terms), limitMs))
    })
  }

  /** Holds a thing for a while, and keeps the record of that. */
  readonly #use = Effect.fnUntraced({ self: this }, function* (dice: Dice, owner: string, lock: string, terms: Terms) {
    const [{ useMs, ...options }, { reached }, own] = [terms, this.#stage.situations, yield* ReplicatedClient]
    const askedMs = yield* nowMs
    let expiryMs = askedMs
    const renewed = (sentMs: number) => Effect.sync(() => expiryMs = Math.max(expiryMs, sentMs + terms.timeToLive))
    const call: typeof own.call = (one) => Effect.flatMap(nowMs, (sentMs) => Effect.tap(own.call(one), renewed(sentMs)))
    const holding = this.#claims.hold(lock, owner, options)(({ token }) => {
      const before = this.accepted.findLast((one) => one.lock === lock)
      if (before !== undefined && before.owner !== owner) reached("a lease that passed to another holder")
      this.accepted.push({ lock, owner, token })
      return Effect.acquireUseRelease(
        nowMs,
        () => Effect.sleep(dice.below(useMs)),
        (fromMs) =>
          Effect.map(nowMs, (toMs) => this.held.push({ lock, owner, token, askedMs, fromMs, toMs, expiryMs })),
      )
    })
    yield* Effect.tapError(
      Effect.provideService(holding, ReplicatedClient, { ...own, call }),
      ({ _tag }) => Effect.sync(() => _tag === "LeaseLost" && reached("a holder that lost its lease")),
    )
  })

  #observe(thing: string): Effect.Effect<number, unknown, ReplicatedClient> {
    return Stream.runFold(this.#claims.observe(thing), () => 0, (before, holder) => {
      if (holder === null) return before
      if (holder.token < before) this.#stage.violated(`an observer saw the token ${holder.token} after ${before}`)
      this.#observed.set(holder.token, holder.owner)
      return holder.token
    })
  }

  #newThing(): string {
    return `${this.#shape.things[0]}/${this.#count++}`
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The subjects.

export const locks: ClaimService = {
  service: LockServer,
  hold: (thing, owner, options) => LockServer.withLock(thing, { ...options, owner }),
  observe: (thing) =>
    LockServer.watch({ topics: ofThing(thing) }).pipe(
      Stream.map(({ changes }) => changes.map(({ holder }) => holder)),
      Stream.flattenIterable,
    ),
  join: (claimed, timeToLiveMs) =>
    Effect.flatMap(LockServer.client, ({ Acquire }) => Acquire({ ...claimed, owner: claimed.claim, timeToLiveMs })),
  keepAlive: (claimed) => Effect.flatMap(LockServer.client, ({ KeepAlive }) => KeepAlive(claimed)),
  giveUp: (claimed) => Effect.flatMap(LockServer.client, ({ Release }) => Release(claimed)),
  holderOf: (name) =>
    Effect.map(Effect.flatMap(LockServer.client, ({ Inspect }) => Inspect({ name })), ({ holder }) => holder),
}

const asHolder = (master: Master | null): Holder => master && { owner: master.candidate, token: master.term }

const elections: ClaimService = {
  service: Election,
  hold: (thing, client, { timeToLive }) => Election.campaign(thing, client, { timeToLive }),
  observe: (thing) => Stream.map(Election.observe(thing), asHolder),
  join: ({ claim, name: election }, timeToLiveMs) =>
    Effect.flatMap(Election.client, ({ Campaign }) => Campaign({ election, claim, candidate: claim, timeToLiveMs })),
  keepAlive: ({ claim, name }) =>
    Effect.flatMap(Election.client, ({ KeepAlive }) => KeepAlive({ election: name, claim })),
  giveUp: ({ claim, name }) => Effect.flatMap(Election.client, ({ Resign }) => Resign({ election: name, claim })),
  holderOf: (election) =>
    Effect.map(
      Effect.flatMap(Election.client, ({ Observe }) => Observe({ election })),
      ({ master }) => asHolder(master),
    ),
}

/** How far clock rates may differ. Holders still agree then, because a holder relies on only 0.9 of its lease. */
const maxDrift = 0.02

const subjectOf = (claims: ClaimService, bug: Options | undefined): Subject => {
  const of = (shape: HoldersShape) =>
    ofService(claims.service, { ...bug, situations, maxDrift, workload: (stage) => new Holders(claims, shape, stage) })
  return withSmallDays(of(steadyShape(["a", "b"], usualTerms)), drawShaped(drawShape, of))
}

/** The lock server as a subject. `bug` can plant a bug. */
export const lockServer = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject => subjectOf(locks, bug)

/** Elections as a subject. `bug` can plant a bug. */
export const election = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject => subjectOf(elections, bug)
