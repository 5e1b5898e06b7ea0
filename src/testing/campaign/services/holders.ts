/**
 * Clients that hold a lock or an office for a while. Only one may hold it at a time, and its tokens must rise.
 *
 * @module
 */
import { Clock, Duration, Effect, Random, Stream } from "effect"
import { Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { ofThing } from "../../../services/claims/Claims.ts"
import { Election, type Master } from "../../../services/election/mod.ts"
import { LockServer } from "../../../services/lock/mod.ts"
import { LockHistory } from "../../checking/mod.ts"
import type { Dice } from "../../faults/Dice.ts"
import { oneOf } from "../chance.ts"
import type { Stage, Subject } from "../Subject.ts"
import { type ClaimProcedures, Line } from "./small/claims.ts"
import type { Calls } from "./small/Contenders.ts"
import { drawKeptChanges, drawShaped, someOf, withDice, withSmallDays } from "./small/shape.ts"
import { ofService, type Options } from "./subject.ts"
import type { MakeWorkload } from "./Workload.ts"

const situations = [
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

/** Holds things, and keeps the record of that. */
const holdersOf = ({ hold }: ClaimService, stage: Stage) => {
  const held: Array<LockHistory.Held> = []
  const owners = new Map<string, string>()
  const noteOwner = (lock: string, owner: string) => {
    if ((owners.get(lock) ?? owner) !== owner) {
      stage.situations.reached("a lease that passed to another holder")
    }
    owners.set(lock, owner)
  }
  const use = Effect.fnUntraced(function* (owner: string, lock: string, { useMs, ...options }: Terms) {
    const askedMs = yield* Clock.currentTimeMillis
    yield* hold(lock, owner, options)(({ token }) => {
      noteOwner(lock, owner)
      return Effect.acquireUseRelease(
        Clock.currentTimeMillis,
        () => Effect.flatMap(Random.next, (drawn) => Effect.sleep(drawn * useMs)),
        (fromMs) =>
          Effect.map(Clock.currentTimeMillis, (toMs) => held.push({ lock, owner, token, askedMs, fromMs, toMs })),
      )
    })
  }, (used) =>
    Effect.tapError(used, ({ _tag }) =>
      Effect.sync(() => {
        if (_tag === "LeaseLost") stage.situations.reached("a holder that lost its lease")
      })))
  return {
    held,
    use,
    act: (client: string) => Effect.flatMap(oneOf("a", "b"), (thing) => use(client, thing, usualTerms)),
    look: (client: string) => Effect.forEach(["a", "b"], (thing) => use(client, thing, usualTerms), { discard: true }),
    verdict: () => LockHistory.violations({ held, accepted: [] }),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Small days: short leases that are outlasted, callers that give up, and observers.

const drawShape = (dice: Dice) => ({
  keptChanges: drawKeptChanges(dice),
  /** How many claims a client has under way. */
  lanes: dice.oneOf(1, 2, 3),
  leasesMs: someOf(dice, 200, 600, 2000),
  usesMs: someOf(dice, 0, 50, 500, 3000),
  /** The likelihood that a caller waits only briefly, and that it is interrupted early. */
  impatience: dice.oneOf(0, 0.3),
  /** The likelihood that a caller is `fading`. */
  frailty: dice.oneOf(0, 0.2, 0.5),
  /** How many plain calls a client makes on each name of its own. */
  steps: dice.oneOf(0, 12),
})

/** Callers are interrupted after this time, so that a long line is not taken for a cluster that makes no progress. */
const maxTurnMs = 4000

/** A call that gets no answer takes longer than this. */
const promptMs = 1000

const all = { concurrency: "unbounded", discard: true } as const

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

const contending = (claims: ClaimService, shape: ReturnType<typeof drawShape>): MakeWorkload => (stage) => {
  const { held, look, use, verdict } = holdersOf(claims, stage)
  const observed = new Map<number, string>()
  let count = 0
  const contend = (thing: string, impatience: number, timeToLive?: number) =>
    withDice((dice) => {
      const terms = {
        timeToLive: timeToLive ?? dice.oneOf(...shape.leasesMs),
        useMs: dice.oneOf(...shape.usesMs),
        ...dice.isDrawn(shape.impatience) && { wait: dice.oneOf(0, dice.spread(1, 500)) },
      }
      const limitMs = dice.isDrawn(impatience) ? dice.spread(1, 300) : maxTurnMs
      return Effect.ignore(Effect.timeout(use(`o${count++}`, thing, terms), limitMs))
    })
  const claim = withDice((dice) => {
    const usual = contend("a", shape.impatience)
    return dice.isDrawn(shape.frailty) ? Effect.updateService(usual, ReplicatedClient, fading(dice)) : usual
  })
  const observe = Stream.runFold(claims.observe("a"), () => 0, (before, holder) => {
    if (holder === null) return before
    if (holder.token < before) stage.violated(`an observer saw the token ${holder.token} after ${before}`)
    observed.set(holder.token, holder.owner)
    return holder.token
  })
  const callPlainly = withDice((dice) => {
    const line = new Line(`line ${count++}`, claims, stage)
    return Effect.ignore(Effect.replicateEffect(line.step(dice), shape.steps))
  })
  const giveUp = Effect.gen(function* () {
    const thing = `line ${count++}`
    const [took] = yield* Effect.timed(Effect.replicateEffect(contend(thing, 1, 60_000), 4, all))
    const left = Duration.toMillis(took) < promptMs ? yield* claims.holderOf(thing) : null
    if (left !== null) stage.violated(`all callers have left, but ${left.owner} still holds "${thing}"`, "liveness")
  })
  return {
    act: Effect.fnUntraced(function* (client) {
      yield* Effect.forkScoped(observe)
      yield* Effect.all([callPlainly, ...Effect.replicate(claim, shape.lanes)], all)
      yield* use(client, "b", { ...usualTerms, useMs: 0 })
    }),
    look: (client) => Effect.andThen(look(client), giveUp),
    verdict: () => [
      ...verdict(),
      ...held.filter(({ lock, owner, token }) => lock === "a" && (observed.get(token) ?? owner) !== owner)
        .map(({ owner, token }) =>
          `${owner} had the token ${token}, but an observer saw ${observed.get(token)} with it`
        ),
    ],
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The subjects.

const locks: ClaimService = {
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
  const of = (workload: MakeWorkload) => ofService(claims.service, { ...bug, situations, maxDrift, workload })
  const small = drawShaped(drawShape, (shape) => of(contending(claims, shape)))
  return withSmallDays(of((stage) => holdersOf(claims, stage)), small)
}

/** The lock server as a subject. `bug` can plant a bug. */
export const lockServer = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject => subjectOf(locks, bug)

/** Elections as a subject. `bug` can plant a bug. */
export const election = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject => subjectOf(elections, bug)
