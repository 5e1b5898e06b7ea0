/**
 * A day of deployed nodes with their operator, for any load on them.
 *
 * @module
 */
import { Array, Clock, Deferred, Effect, Fiber, Random, type Schema, type Scope } from "effect"
import { make, ReplicatedClient } from "../../../connect/ReplicatedClient.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import {
  LeaderChanged,
  Overloaded,
  ProposalTimeout,
  type ReplicatedLogService,
} from "../../../protocols/ReplicatedLog.ts"
import { toPart } from "../../../replicated/machine/log/Chain.ts"
import { isFounded } from "../../cluster/Site.ts"
import { Dice } from "../../faults/Dice.ts"
import { oneOf, pick } from "../chance.ts"
import { logFaultSituations } from "../claims.ts"
import { areKnobsLowered } from "../knobs.ts"
import { startHandovers } from "../log/cluster.ts"
import { RunCosts } from "../RunCosts.ts"
import type { Situations } from "../Situations.ts"
import type { Stage, Trial } from "../Subject.ts"
import { happen, lastRelease } from "./accidents.ts"
import { type DeploymentConfig, foundersOf, membersOf } from "./config.ts"
import { deploy, type Deployment, type Installation, Probe, type Software, usualProgram } from "./Deployment.ts"
import { add, change, Operator, Recovery } from "./Operator.ts"
import { behindBalancer, echoing, FaultyTransport } from "./transports.ts"

const [refused, lost, overtaken, repeated, late, deposed] = logFaultSituations

type Situation = typeof logFaultSituations[number]
type Proposal = ReturnType<ReplicatedLogService["propose"]>

const inDoubt: Proposal = Effect.flatMap(
  Random.nextBoolean,
  (isSilent) => Effect.fail(isSilent ? new ProposalTimeout() : new LeaderChanged()),
)

/**
 * Lets a log do often what its contract allows, and what the protocols seldom do: it refuses, loses, repeats and
 * reorders the write sets of its leader.
 */
class LogFaults {
  readonly #log: ReplicatedLogService
  readonly #situations: Situations<Situation>
  /** Proposals that go out along with a later one. */
  readonly #delayed: Array<Proposal> = []
  #count = 0

  constructor(log: ReplicatedLogService, situations: Situations<Situation>) {
    this.#log = log
    this.#situations = situations
  }

  propose(command: Schema.Json, likelihood: number): Proposal {
    const usual = Effect.suspend(() => this.#log.propose(command))
    return Effect.flatMap(Random.next, (chance) => {
      this.#count++
      if (chance < likelihood) return Effect.flatMap(pick(logFaultSituations), (kind) => this.#strike(kind, usual))
      const earlier = chance < 0.5 ? this.#delayed.shift() : undefined
      return earlier === undefined
        ? usual
        : Effect.andThen(Effect.forkChild(Effect.ignore(earlier), { startImmediately: true }), usual)
    })
  }

  #strike(kind: Situation, usual: Proposal): Proposal {
    const count = this.#count
    const reached = Effect.sync(() => this.#situations.reached(kind))
    const linger = Effect.flatMap(oneOf(5, 30, 300), Effect.sleep)
    const fallBehind = Effect.flatMap(linger, () => this.#count > count ? reached : Effect.void)
    const delay = Effect.sync(() => this.#delayed.push(Effect.tap(usual, reached)))
    switch (kind) {
      case refused:
        return Effect.andThen(fallBehind, Effect.fail(new Overloaded()))
      case lost:
        return Effect.andThen(fallBehind, inDoubt)
      case overtaken:
        return Effect.andThen(fallBehind, usual)
      case repeated:
        return Effect.tap(usual, delay)
      case late:
        return linger.pipe(Effect.andThen(delay), Effect.andThen(inDoubt))
      case deposed:
        return this.#log.resign.pipe(Effect.andThen(usual), Effect.tap(reached))
    }
  }
}

/** Wraps a log so that a write set has a fault with the present likelihood. Where all nodes propose, a batch has. */
const withLogFaults = (
  log: ReplicatedLogService,
  likelihood: () => number,
  situations: Situations<Situation>,
): ReplicatedLogService => {
  const faults = new LogFaults(log, situations)
  return {
    ...log,
    propose: (command) =>
      likelihood() > 0 && (log.allPropose || toPart(command) !== undefined)
        ? faults.propose(command, likelihood())
        : log.propose(command),
  }
}

/** The clients of a day. */
export interface Load {
  /** Each runs until it is interrupted. */
  readonly callers: ReadonlyArray<Effect.Effect<never>>
  /** Whether all callers can tell their cluster from another one. Only a day with strangers needs it. */
  readonly knowsCluster?: () => boolean
  /** Returns once a new operation has completed. */
  readonly insist: Effect.Effect<void>
  /** Returns once everything that must still be there has been read. */
  readonly look: Effect.Effect<void>
}

/** Waits until all founders have voted, and the cluster takes writes. */
const found = Effect.fnUntraced(function* (operator: Operator) {
  yield* operator.step("waiting for the first write", Effect.eventually(operator.write))
  yield* operator.awaitStatus("all founders to vote", foundersOf(operator.config), isFounded)
})

/** Brings the cluster to its size. */
const grow = Effect.fnUntraced(function* (operator: Operator, initial: Installation) {
  const { deployment: { start }, config } = operator
  for (const node of membersOf(config).filter((node) => !foundersOf(config).includes(node))) {
    yield* Effect.andThen(start(node, initial), operator.insist(add(node)))
  }
})

/** The work of the operator while faults strike. It finishes an accident, but walks away from a change. */
const work = (operator: Operator, software: Software, knowsCluster = () => true): Effect.Effect<void> => {
  const { faultsEnded, config: { accident, changeEveryMs } } = operator
  if (changeEveryMs !== null) {
    const next = change(operator, software)
    return Effect.raceFirst(
      Effect.forever(Effect.andThen(operator.pause(changeEveryMs), next)),
      Deferred.await(faultsEnded),
    )
  }
  if (accident === null) return Effect.void
  return Effect.gen(function* () {
    yield* operator.pause(accident.pauseMs)
    while (!(yield* Deferred.isDone(faultsEnded))) {
      if (knowsCluster()) yield* happen(operator, accident)
      // A node cannot go back to an earlier release.
      if (accident.kind === "last release") return
      yield* operator.pause(accident.pauseMs)
    }
  })
}

/** A restart may use the store a thousand times. Without a limit, a node would then spend its whole day on restarts. */
const maxRowFailuresPerSecond = 10

/** Draws whether a use of one node's store fails. */
const drawRowFailures = (chance: number, dice: Dice, clock: Clock.Clock): () => boolean => {
  let latest = { second: 0, failures: 0 }
  return () => {
    if (!dice.isDrawn(chance)) return false
    const second = Math.floor(clock.currentTimeMillisUnsafe() / 1000)
    latest = { second, failures: second === latest.second ? latest.failures + 1 : 1 }
    return latest.failures <= maxRowFailuresPerSecond
  }
}

/** A node whose store has failed must stop, and tell no client anything wrong. Without files, rows travel in parts. */
const failRows = (
  { config: { rowFailures = 0 }, deployment: { site }, faultsEnded }: Operator,
  dice: Dice,
  clock: Clock.Clock,
): void => {
  if (rowFailures === 0) return
  for (const node of site.nodes) {
    const fails = drawRowFailures(rowFailures, dice, clock)
    site.hardware(node).disk.rowFaults = (access) =>
      access === "stage" ? dice.isDrawn(0.5) : !Deferred.isDoneUnsafe(faultsEnded) && fails()
  }
}

const linkFaultEveryMs = 2000

/** The deployment as clients see it. Each new one takes the next of some faulty links, until faults end. */
const overLinks = Effect.fnUntraced(function* (
  { config, deployment, faultsEnded }: Operator,
  { latencyMs, scale, timeoutMs }: NonNullable<DeploymentConfig["clientLinks"]>,
): Effect.fn.Return<Deployment, never, Scope.Scope> {
  const links = yield* Effect.all(
    Array.makeBy(config.clients, (index) => FaultyTransport.make(`client ${index}`, "the cluster", latencyMs)),
  )
  for (const link of links) {
    yield* Effect.forkScoped(Effect.raceFirst(link.injectFaults(linkFaultEveryMs, scale), Deferred.await(faultsEnded)))
  }
  let turn = 0
  const route = () => {
    const [direct, link] = [deployment.route(), Array.getUnsafe(links, turn++ % links.length)]
    if (Deferred.isDoneUnsafe(faultsEnded)) return direct
    const echo = echoing()
    const transportTo: typeof direct.transportTo = (contact) => {
      const transport = direct.transportTo(contact)
      return transport && link.carrying(echo(transport))
    }
    return { transports: direct.transports.map((transport) => link.carrying(echo(transport))), transportTo, timeoutMs }
  }
  return { ...deployment, route }
})

/** Adds a client that stays all day, and must still be served at the end. The other final checks use new clients. */
const withLastingClient = Effect.fnUntraced(
  function* (load: Load, { route }: Deployment): Effect.fn.Return<Load, never, Scope.Scope> {
    const { transports, transportTo } = route()
    const client = yield* make(transports, { transportTo, timeout: "3 seconds" })
    const { Read } = yield* Effect.provideService(Probe.client, ReplicatedClient, client)
    const read = Effect.eventually(Effect.delay(Read(), "1 second"))
    return { ...load, callers: [...load.callers, Effect.forever(read)], look: Effect.andThen(load.look, read) }
  },
)

/** Starts the nodes, their operator and their load. */
export const start = Effect.fnUntraced(function* (
  config: DeploymentConfig,
  software: Software,
  stage: Stage,
  loadOf: (deployment: Deployment) => Load,
): Effect.fn.Return<Omit<Trial, "verdict"> & { readonly deployment: Deployment }, never, Scope.Scope> {
  const initial = config.accident?.kind === "last release" ? lastRelease(stage) : usualProgram
  let faultLikelihood = config.mishaps ?? 0
  const log: Software["log"] = (own) => software.log(withLogFaults(own, () => faultLikelihood, stage.situations))
  const dice = new Dice(yield* Random.Random)
  const costs = config.slowRuns === undefined ? undefined : new RunCosts(dice, config.slowRuns)
  const deployment = yield* deploy(config, { ...software, log, ...costs && { costs } }, stage, initial)
  const { members, site } = deployment
  const operator = new Operator(deployment, config, stage)
  const recovery = new Recovery(operator)
  const founding = yield* Effect.forkScoped(found(operator))
  const setUp = yield* Effect.cached(Effect.andThen(Fiber.join(founding), grow(operator, initial)))
  if (config.founding === "calm") yield* setUp
  failRows(operator, dice, yield* Clock.Clock)
  const front = config.balancer ? behindBalancer(deployment, config.balancer === "hides the nodes", dice) : deployment
  const load = loadOf(config.clientLinks ? yield* overLinks(operator, config.clientLinks) : front)
  const doRoutesChange = config.balancer !== undefined || config.accident?.kind === "moved member"
  const { callers, insist, knowsCluster, look } = doRoutesChange ? yield* withLastingClient(load, front) : load
  const calling = yield* Effect.forEach(callers, (caller) => Effect.forkScoped(caller))
  const handovers = yield* startHandovers(site, config.resignEveryMs)
  const stopLoad = Fiber.interruptAll([...calling, ...handovers])
  const working = yield* Effect.forkScoped(
    Effect.catchDefect(
      Effect.andThen(setUp, work(operator, software, knowsCluster)),
      (defect) => Effect.sync(() => stage.violated(`${defect}`)),
    ),
  )
  // Calls and elections repair what a recovery has left undone. So a day with quiet periods ends in one.
  const recover = yield* Effect.cached(Effect.gen(function* () {
    faultLikelihood = 0
    costs?.calmDown()
    const isQuiet = config.rhythm.quietMs > 0
    if (isQuiet) yield* stopLoad
    // A new leader sends its own snapshot from the start. In tiny parts, none would arrive between two handovers.
    else if (areKnobsLowered()) deployment.checker.onTransfer = () => handovers.forEach((one) => one.interruptUnsafe())
    const regained = deployment.checker.regained
    yield* Effect.delay(recovery.begin(working), 1)
    if (isQuiet && deployment.checker.regained > regained) {
      operator.reached("a vote regained while no client called")
    }
  }))
  const crash = (node: NodeId) =>
    Effect.suspend(() => {
      if (founding.pollUnsafe() === undefined) operator.reached("a crash before the cluster was founded")
      return site.crash(node)
    })
  return {
    deployment,
    cluster: { ...site, crash },
    insist: (node: NodeId) =>
      Effect.suspend(() => {
        recovery.healed.add(node)
        return Effect.andThen(recover, insist)
      }),
    rest: Effect.andThen(stopLoad, recovery.checkTraffic),
    settle: Effect.andThen(recovery.votes(members, "the restart of all nodes"), look),
  }
})
