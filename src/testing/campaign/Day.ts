/**
 * Simulates one day of a subject: faults, recovery, and a restart of all nodes. After the restart, every node must have
 * all acknowledged data.
 *
 * @module
 */
import { Cause, Clock, Context, Deferred, Effect, Exit, Option, Random, References, type Scope } from "effect"
import { checkOptions } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import { isClockRead } from "../../model/Trace.ts"
import { withoutTwin } from "../../model/twin.ts"
import { allPropose, skewOf } from "../../protocols/Claims.ts"
import { Dice } from "../faults/Dice.ts"
import { Fault, Schedule } from "../faults/mod.ts"
import { SkewMeter } from "../faults/skew.ts"
import { Events } from "../simulation/Events.ts"
import { Knobs } from "../simulation/Knobs.ts"
import { Nemesis, Simulation } from "../simulation/mod.ts"
import { untilDone } from "./chance.ts"
import { drawKnobs, outgrows, scaled } from "./knobs.ts"
import { graceMs, maxMessagesPerSecond, maxViolations } from "./limits.ts"
import type { Plan } from "./Plan.ts"
import { Situations } from "./Situations.ts"
import { States } from "./States.ts"
import type { ClientOperations, Stage, Trial } from "./Subject.ts"
import type { Judged, Verdict, Violation } from "./Verdict.ts"

const all = { concurrency: "unbounded" } as const

/** Counts a message with each call. Returns true for the one that makes a flood. */
const floodMeter = (clock: Clock.Clock): () => boolean => {
  let [second, sent] = [0, 0]
  return () => {
    const now = Math.floor(clock.currentTimeMillisUnsafe() / 1000)
    sent = now === second ? sent + 1 : 1
    second = now
    return sent === maxMessagesPerSecond
  }
}

/** A running day, and what its trial and its watchers have observed. */
class Day implements Stage {
  readonly violations: Array<Violation> = []
  readonly situations: Situations<string>
  readonly states: States | undefined
  /** The readings of roles, up to the first violation. */
  readonly clocks = new SkewMeter()
  /** Whether it was given up before any violation, because its data was too large for its knobs. */
  isOutgrown = false
  recoveryMs = 0
  restartMs = 0
  told: Trial["told"]
  judged: Judged = { "the checks at the end of a day that was cut short": 0 }
  readonly #plan: Plan
  readonly #liars: ReadonlyArray<NodeId>
  readonly #clock: Clock.Clock
  readonly #endsAtViolation: boolean | RegExp
  readonly #outgrows: (event: unknown) => boolean
  readonly #cutShort = Deferred.makeUnsafe<void>()
  #crashAll: Effect.Effect<unknown> = Effect.void

  constructor(plan: Plan, clock: Clock.Clock, options: Options, outgrows: (event: unknown) => boolean) {
    this.#outgrows = outgrows
    this.states = options.observes ? new States() : undefined
    this.#endsAtViolation = options.endsAtViolation ?? false
    this.#plan = plan
    this.#liars = Schedule.liarsOf(plan.schedule)
    this.#clock = clock
    this.situations = new Situations(plan.subject.situations)
  }

  readonly violated = (
    what: string,
    kind: Violation["kind"] = "safety",
    earlierMs?: number,
    needsNoFault = false,
  ): void => {
    // One that is found in hindsight comes before those that it caused at the same moment.
    const place = earlierMs === undefined
      ? this.violations.length
      : this.violations.findLastIndex(({ atMs }) => atMs < earlierMs) + 1
    const atMs = earlierMs ?? this.#clock.currentTimeMillisUnsafe()
    this.#note(place, { kind, what, atMs, ...needsNoFault && { needsNoFault } })
  }

  readonly exceeded = (what: string): void => {
    const atMs = this.#clock.currentTimeMillisUnsafe()
    this.#note(this.violations.length, { kind: "liveness", isCost: true, what, atMs })
  }

  #note(place: number, violation: Violation): void {
    this.violations.splice(place, 0, violation)
    this.violations.splice(maxViolations)
    const ends = this.#endsAtViolation
    if (typeof ends === "boolean" ? ends : ends.test(violation.what)) Deferred.doneUnsafe(this.#cutShort, Exit.void)
  }

  /** A flood of messages ends the day at once, because it may double with every round trip. */
  readonly program: Effect.Effect<void, unknown, Scope.Scope> = Effect.gen({ self: this }, function* () {
    const services = yield* Effect.context()
    const listen = Context.get(services, Events)
    const [floodsPeers, floodsItself] = [floodMeter(this.#clock), floodMeter(this.#clock)]
    listen?.((event) => {
      this.states?.observe(event)
      if (event._tag === "Stopped" && event.violation !== undefined && this.#isCorrect(event.node)) {
        this.violated(event.violation)
      }
      if (event._tag === "Emitted" && this.violations.length === 0) {
        if (isClockRead(event.event)) this.clocks.read(event.event.nowMs)
        this.isOutgrown ||= this.#outgrows(event.event)
        if (this.isOutgrown) Deferred.doneUnsafe(this.#cutShort, Exit.void)
      }
      if (event._tag !== "Sent") return
      const isToItself = event.from.node === event.to.node
      if (!(isToItself ? floodsItself() : floodsPeers())) return
      const whom = isToItself ? "themselves" : "each other"
      this.violated(`the nodes sent ${whom} ${maxMessagesPerSecond} messages within a second`, "liveness")
      Deferred.doneUnsafe(this.#cutShort, Exit.void)
      // Clients close before the nodes do, and need time for that. None may pass until the flood has ended.
      Effect.runForkWith(services)(Effect.andThen(Effect.yieldNow, this.#crashAll))
    })
    yield* Effect.raceFirst(this.#phases, Effect.andThen(Deferred.await(this.#cutShort), Effect.yieldNow))
  })

  readonly #phases: Effect.Effect<void, unknown, Scope.Scope> = Effect.gen({ self: this }, function* () {
    const { schedule, setup, subject: { protocol = {} } } = this.#plan
    const trial = yield* setup.start(this, this.#liars)
    this.told = trial.told
    const { cluster } = trial
    this.#crashAll = Effect.forEach(cluster.nodes, cluster.crash, all)
    const nemesis = yield* Nemesis.make(allPropose(protocol) ? { ...cluster, allLead: true } : cluster)
    const beganMs = this.#clock.currentTimeMillisUnsafe()
    this.states?.begin(() => this.#clock.currentTimeMillisUnsafe() - beganMs + 1)
    yield* nemesis.run(schedule)

    const alive = yield* this.#recover(cluster, nemesis)
    trial.faultsEnded?.()
    // This comes before the operations, because a write may bring a vote back that would otherwise stay away.
    if (alive.length === cluster.nodes.length) yield* this.#awaitVotes(trial)
    const recoveries = alive.map((node) =>
      this.#within(setup.boundMs, `no new operation completed at ${node}`, trial.insist(node))
    )
    this.recoveryMs = Math.max(0, ...yield* Effect.all(recoveries, all))

    yield* trial.rest
    yield* this.#crashAll
    yield* nemesis.heal()
    for (const { fault, forMs } of schedule.strikes) {
      if (forMs === undefined && Fault.isLie(fault) && !this.#isCorrect(fault.node)) yield* nemesis.strike(fault)
    }
    this.restartMs = yield* this.#within(
      setup.restoreMs,
      "not every node recovered all acknowledged data after the restart",
      trial.settle,
    )
    yield* this.#awaitVotes(trial)
    for (const violation of yield* trial.verdict) this.violated(violation)
    this.judged = {
      ...trial.judged?.() ?? { "the subject's own checks": 1 },
      "progress after the faults, and after a restart of all nodes": 1,
      ...this.#liars.length > 0 && { "the correct nodes of a day with liars": 1 },
    }
  })

  #isCorrect(copy: NodeId): boolean {
    return !this.#liars.some((liar) => liar === withoutTwin(copy))
  }

  /**
   * Heals a connected majority. Returns the nodes that must make progress from now on. Liars count among the nodes that
   * may stay away, but they stay connected, and go on lying.
   */
  #recover(
    { crash, nodes }: Nemesis.Target<unknown>,
    { heal, strike }: Nemesis.Nemesis<unknown>,
  ): Effect.Effect<ReadonlyArray<NodeId>, unknown> {
    return Effect.gen({ self: this }, function* () {
      const { schedule, setup } = this.#plan
      const { away: mayStayAway = nodes.length - majority(nodes.length).phase1, limits: { needed = [] }, minority } =
        setup
      const liars = this.#liars
      const doomed = [...new Set([...Schedule.doomed(schedule, nodes), ...liars])]
      const rank = (node: NodeId) => {
        if (needed.includes(node) && !liars.includes(node)) return -1
        return [nodes, schedule.faulty, doomed, liars].findLastIndex((group) => group.includes(node))
      }
      // A node that lost its disk needs all other nodes before it can vote again. So it is the first to stay away, or
      // no node stays away.
      const order = (yield* Random.shuffle(nodes)).toSorted((a, b) => rank(a) - rank(b))
      const healed = nodes.length - (minority === "recovers too" ? doomed.length : Math.max(mayStayAway, liars.length))
      const away = order.splice(Math.max(healed, needed.length))
      yield* heal(order)
      if (minority === "is down") yield* Effect.forEach(away.filter((node) => !liars.includes(node)), crash, all)
      if (minority === "is cut off") yield* strike({ _tag: "Partition", groups: [[...order, ...liars]] })
      return away.length === 0 ? order : order.filter((node) => !schedule.faulty.includes(node))
    })
  }

  /** Reports the nodes that do not get their votes back in time. */
  #awaitVotes({ cluster, votes }: Trial): Effect.Effect<void> {
    if (votes === undefined) return Effect.void
    const { restoreMs } = this.#plan.setup
    return Effect.forEach(
      cluster.nodes.filter((node) => this.#isCorrect(node)),
      (node) => this.#within(restoreMs, `${node} did not get its vote back`, untilDone(() => votes(node), 50)),
      { ...all, discard: true },
    )
  }

  /** Measures how long an effect takes. Reports a violation if it takes longer than the subject claims. */
  #within(boundMs: number, otherwise: string, effect: Effect.Effect<void>): Effect.Effect<number> {
    return Effect.gen({ self: this }, function* () {
      const before = yield* Clock.currentTimeMillis
      const done = yield* Effect.timeoutOption(effect, boundMs)
      if (Option.isNone(done)) this.violated(`${otherwise} within ${boundMs} ms`, "liveness")
      return (yield* Clock.currentTimeMillis) - before
    })
  }
}

/** A simulated day and its observations. */
export interface Lived {
  readonly verdict: Verdict
  /** The trace, if the day was recorded; otherwise empty. */
  readonly trace: Simulation.Observations["trace"]
  /** The operations of clients, if the day was recorded; otherwise empty. */
  readonly told: ClientOperations
}

/** How to simulate a day. */
export interface Options {
  /** Whether to keep the trace and the operations of clients. Default: false. */
  readonly record?: boolean
  /** Whether the day ends at its first violation, or at the first one that matches. Default: false. */
  readonly endsAtViolation?: boolean | RegExp
  /** Whether the verdict lists the abstract states of the day. Default: false. */
  readonly observes?: boolean
}

const graceMsOf = ({ setup: { extraMs = 0 } }: Plan): number => graceMs + extraMs

const simulate = (plan: Plan, options: Options, drawn: Knobs, scale: number) => {
  const { durationMs, schedule, seed, subject } = plan
  const knobs = scaled(drawn, scale)
  const mayOutgrow = subject.kind === "service" && plan.setup.knobs === undefined && Object.keys(knobs).length > 0
  let day: Day | undefined
  const program = Effect.flatMap(Clock.Clock, (clock) => {
    day = new Day(plan, clock, options, (event) => mayOutgrow && outgrows(event, scale))
    return day.program
  })
  // Nodes log the crashes of their roles, which happen on every day.
  const quietly = Effect.provideService(program, References.MinimumLogLevel, "None")
  return Simulation.runExit(quietly, {
    seed,
    record: options.record ?? false,
    duration: Math.max(durationMs, Schedule.moments(schedule).at(-1)?.atMs ?? 0) + graceMsOf(plan),
  }).pipe(Effect.provideService(Knobs, knobs), Effect.map((report) => ({ ...report, day, knobs })))
}

/**
 * Simulates a day in a world of its own. The same plan always gives the same day, down to the last event.
 *
 * Every event is checked:
 *
 * - Promises and ballots never decrease, and a disk holds what its node has claimed.
 * - A ballot has one leader, which has the votes of a quorum, and is silent once it has handed over.
 * - A slot has one decision, and snapshots of the same slots are equal.
 * - No role crashes or violates an invariant, and messages do not multiply without end.
 *
 * Once all nodes are healed, each member must get its vote back, even if no client writes. From then on, nodes may send
 * about four times the data that they have to learn, and little more than heartbeats while they are idle. A violation
 * of these two bounds has `isCost`.
 */
export const live: (
  plan: Plan,
  options?: Options,
) => Effect.Effect<Lived, Simulation.InvalidOptions> = Effect.fnUntraced(function* (plan, options = {}) {
  checkOptions("Day.live", options, { record: "boolean", endsAtViolation: "any", observes: "boolean" })
  const { schedule, seed, setup, subject } = plan
  const random = Random.withSeed(Random.Random, `knobs of ${subject.name} ${seed} ${plan.small === true}`)
  const drawn = (yield* Knobs) ?? setup.knobs ?? drawKnobs(new Dice(yield* random), subject.favouredKnobs)
  // Large data in tiny parts would miss the claimed times, through no fault of the subject.
  let run = yield* simulate(plan, options, drawn, 1)
  for (const scale of [32, Infinity]) if (run.day?.isOutgrown) run = yield* simulate(plan, options, drawn, scale)
  const { day, digest, elapsedMs, exit, knobs, trace } = run
  const violations = [...day?.violations ?? []]
  const defect = (what: string) => violations.push({ kind: "defect", what, atMs: elapsedMs })
  if (Exit.isFailure(exit)) {
    const error = Cause.squash(exit.cause)
    if (!(error instanceof Simulation.RealWorld)) defect(Cause.pretty(exit.cause))
    else if (!violations.some(({ what }) => what.includes(`${error.what} ${error.where}`))) defect(error.message)
  } else if (Option.isNone(exit.value)) defect(`the day did not end within ${graceMsOf(plan)} ms of its last fault`)
  const [skewMs, claimedMs] = [day?.clocks.skewMs ?? 0, skewOf(subject.claims ?? subject.protocol)]
  const verdict = {
    subject: subject.name,
    seed,
    ...plan.small && { small: true },
    ...subject.nodeCount === undefined ? {} : { nodes: subject.nodeCount },
    mix: JSON.parse(JSON.stringify({ ...setup.mix, knobs })),
    schedule,
    violations,
    ...skewMs > claimedMs && { beyondClaim: { skewMs, claimedMs } },
    situations: day?.situations.counts ?? {},
    ...day?.judged && { judged: day.judged },
    recoveryMs: day?.recoveryMs ?? 0,
    restartMs: day?.restartMs ?? 0,
    simulatedMs: Math.round(elapsedMs),
    digest,
    ...day?.states && { states: [...day.states.reached] },
  }
  return { verdict, trace, told: (options.record ? day?.told?.() : undefined) ?? { operations: [], wrong: [] } }
})
