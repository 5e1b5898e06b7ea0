/**
 * A program's actors on partitions that split while faults strike, as the subject of a campaign.
 *
 * @module
 */
import { Array as Arr, Clock, Context, Effect, Fiber, FiberSet, Latch, PubSub, Random, Schedule, Stream } from "effect"
import { make, ReplicatedClient } from "../../../connect/ReplicatedClient.ts"
import { NodeId } from "../../../model/NodeId.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { atClientPort } from "../../../replicated/client/Discovery.ts"
import { misplacementOf } from "../../../partitions/machine/fit.ts"
import { placementOf } from "../../../replicated/machine/service/Placement.ts"
import { Machine } from "../../../replicated/replica/core.ts"
import { HeapShare } from "../../../serve/limits.ts"
import { builtIn } from "../../../serve/protocols.ts"
import { builtIn as builtInServices } from "../../../serve/services.ts"
import { pinAll } from "../../../partitions/keys/fingerprint.ts"
import * as Site from "../../cluster/Site.ts"
import { Dice } from "../../faults/Dice.ts"
import type { Knobs } from "../../simulation/Knobs.ts"
import { bySize, calm, drawDutyCycle, oneOf, pick } from "../chance.ts"
import { ignoringUndeclared } from "../claims.ts"
import { drawResignEveryMs, startHandovers } from "../log/cluster.ts"
import { FaultyTransport } from "../node/transports.ts"
import { drawSlowRuns, RunCosts } from "../RunCosts.ts"
import { followOf } from "../services/liveQueries.ts"
import { ChosenProtocol, loadOf, withLiveQueries, workloadOf } from "../services/subject.ts"
import { ProgramUnderTest, type Suite, suiteOf } from "../services/Suite.ts"
import { Clients, type Route, timeoutMs } from "../services/Workload.ts"
import { drawNodeCountWithin } from "../sizes.ts"
import type { Setup, Stage, Subject, Trial } from "../Subject.ts"
import { combineTargets, names, valueIn } from "../watchedCluster.ts"
import { Canaries, CanaryServer, withCanaries } from "./canaries.ts"
import { checksOf, Judge } from "./Judge.ts"
import { startSplits } from "./splits.ts"

const drawConfig = (protocol: LogProtocol) =>
  Effect.all({
    /** The size of each cluster. One of three nodes takes several times as long to simulate. */
    nodes: Effect.flatMap(
      oneOf(2, 3, 3, 4),
      (count) => Effect.replicateEffect(drawNodeCountWithin(protocol, [1, 1, 1, 1, 1, 1, 1, 3]), count),
    ),
    /** Whether the first of several splits comes before the load. In tiny pages, it might otherwise take all day. */
    beginsSplit: oneOf(true, true, true, false),
    splitsWithinMs: bySize(oneOf(5000, 50_000), oneOf(2000, 5000)),
    /** How likely a step of a split is to restart a node at once, and to meet a rush of calls. Both fall as it repeats. */
    frailty: oneOf(0, 0.05, 0.2),
    rushes: oneOf(0.3, 1, 1),
    clients: oneOf(2, 3, 5),
    /** The timeout of calls while faults strike. */
    timeoutMs: oneOf(100, 400, timeoutMs),
    thinkMs: bySize(oneOf(2000, 6000), oneOf(150, 600)),
    rhythm: drawDutyCycle,
    syncMs: oneOf(1, 10),
    latencyMs: bySize(oneOf(2, 10), oneOf(5, 30)),
    linkFaultEveryMs: oneOf(2000, 10_000, 100_000),
    linkFaultScale: oneOf(1 / 8, 1 / 4, 1),
    resignEveryMs: drawResignEveryMs,
    snapshotBytes: oneOf(20_000, 1_000_000, 1_000_000),
    slowRuns: drawSlowRuns,
  })

type Config = Effect.Success<ReturnType<typeof drawConfig>>
type Day = { readonly config: Config; readonly protocol: LogProtocol; readonly suite: Suite }

const nodesOf = (count: number, partition: number) => names(count).map((name) => NodeId.make(`p${partition}-${name}`))

const situations = ["a split", "a split of a new partition", "an undone split", "a restart in a split"] as const

const stepsThatMoveRows: ReadonlySet<string> = new Set(["Receive", "Freeze", "Cut", "Sweep"])

/** How long splits, messages, timers and jobs may outlast the load. */
const drainMs = 240_000

/** Starts a cluster for each partition. Faults of links and aimed restarts go on until `faultsEnded`. */
const deploy = Effect.fnUntraced(function* ({ config, protocol, suite }: Day, judge: Judge, stage: Stage) {
  const [dice, faultsEnded] = [new Dice(yield* Random.Random), yield* Latch.make()]
  const [fork, sites] = [yield* FiberSet.makeRuntime<never>(), new Array<Site.Site>()]
  const costs = new RunCosts(dice, config.slowRuns)
  fork(Effect.map(faultsEnded.await, () => costs.calmDown()))
  /** The target of a split, at each step that is to meet a rush. */
  const rushed = yield* PubSub.unbounded<Site.Site>()
  const reachFrom = Effect.fnUntraced(function* (from: string) {
    const links = yield* Effect.all(
      config.nodes.map((_, to) => FaultyTransport.make(from, `partition ${to}`, config.latencyMs)),
    )
    for (const { injectFaults } of links) {
      fork(Effect.raceFirst(injectFaults(config.linkFaultEveryMs, config.linkFaultScale), faultsEnded.await))
    }
    return (address: string) => {
      const to = sites.findIndex(({ nodes }) => nodes.map(Site.clientPortOf).includes(address))
      return Arr.getUnsafe(links, to).carrying(Arr.getUnsafe(sites, to).reach(address))
    }
  })
  const restartOne = Effect.gen(function* () {
    const { restart, up } = combineTargets(sites)
    const [node] = dice.shuffled(yield* Effect.delay(up, dice.spread(1, 50) - 1))
    if (node === undefined || faultsEnded.isOpen()) return
    stage.situations.reached("a restart in a split")
    // A fault may crash it again while it starts.
    yield* Effect.ignore(restart(node))
  })
  for (const [partition, nodes] of config.nodes.map(nodesOf).entries()) {
    const steps = new Map<string, { count: number }>()
    const machine = judge.machineOf(partition, (step, target) => {
      const count = ++valueIn(steps, `${step} ${target}`, () => ({ count: 0 })).count
      if (step === "Finish") stage.situations.reached(partition === 0 ? situations[0] : situations[1])
      if (step === "Undo") stage.situations.reached("an undone split")
      if (step !== "Note" && dice.isDrawn(config.frailty / count)) fork(restartOne)
      if (stepsThatMoveRows.has(step) && dice.isDrawn(config.rushes / count)) {
        PubSub.publishUnsafe(rushed, Arr.getUnsafe(sites, target))
      }
    })
    const [cluster, members] = [`partition-${partition}`, Site.membersOf(nodes)]
    const program = {
      services: suite.deployed.filter((service) => !builtInServices.includes(service)),
      protocols: builtIn.includes(protocol) ? [] : [protocol],
      settings: { cluster, members, partition, protocol: protocol.name, snapshotBytes: config.snapshotBytes },
      references: Context.add(Context.make(Machine, machine), HeapShare, 0.05),
    }
    const site = yield* Site.make({
      nodes,
      links: calm,
      syncTime: config.syncMs,
      programOf: (node) => ({ ...program, node, timeLimits: true, runCost: costs.on(suite.deployed) }),
      elsewhere: yield* reachFrom(`partition ${partition}`),
      onFailure: (node, { error, hasDiskFailed }) =>
        Effect.sync(() => hasDiskFailed ? undefined : stage.violated(`${node} stopped: ${error.message}`)),
    })
    sites.push(site)
  }
  for (const { nodes, until } of sites) yield* until(() => nodes, Site.isFounded)
  return { sites, faultsEnded, rushed, reach: yield* reachFrom("the clients") }
})

/** Pauses each of these targets for a moment, so that its split stays at one step, and calls all canaries meanwhile. */
const rushAt = (targets: PubSub.PubSub<Site.Site>, canaries: Canaries, dice: Dice) => {
  const pause = ({ hardware, nodes }: Site.Site) =>
    Effect.acquireUseRelease(
      Effect.sync(() => nodes.map((node) => hardware(node).pause())),
      () => Effect.sleep(dice.oneOf(0, 100, 300, 300, 900)),
      (ends) => Effect.sync(() => ends.forEach((end) => end())),
    )
  const rush = (target: Site.Site) => Effect.all([pause(target), canaries.rush], { concurrency: 2 })
  return Stream.runDrain(Stream.mapEffect(Stream.fromPubSub(targets), rush, { concurrency: "unbounded" }))
}

const start = Effect.fnUntraced(function* ({ config, protocol, suite }: Day, stage: Stage) {
  const [dice, judge] = [new Dice(yield* Random.Random), new Judge(suite, stage, yield* Clock.Clock)]
  const [workload, caller] = yield* workloadOf(suite, stage)
  const canaries = new Canaries(dice, stage.violated)
  const { faultsEnded, reach, rushed, sites } = yield* deploy({ config, protocol, suite }, judge, stage)
  const portsOf = ({ nodes }: Site.Site) => nodes.map(Site.clientPortOf)
  const route = (): Route => ({
    transports: portsOf(Arr.getUnsafe(sites, dice.oneOf(0, ...judge.serving))).map(reach),
    transportTo: atClientPort(reach),
  })
  const hastyRoute = () => faultsEnded.isOpen() ? route() : { ...route(), timeoutMs: config.timeoutMs }
  const operators = yield* Effect.forEach(sites, (site) => make(portsOf(site).map(site.reach)))
  if (config.beginsSplit && sites.length > 2) {
    const first = Effect.flatMap(startSplits(operators.slice(0, 2), canaries, 0), ({ ended }) => ended)
    yield* Effect.timeoutOption(Effect.scoped(first), timeoutMs)
  }
  const burst = () => Effect.replicateEffect(canaries.act, dice.oneOf(1, 1, 3), { concurrency: 3 })
  const act = (client: string) => suite.called.length > 0 && dice.isDrawn(1 / 2) ? workload.act(client) : burst()
  const follow = followOf(suite, caller, judge)
  const look = suite.called.length > 0 ? withLiveQueries(suite, workload, follow) : act
  const recording = judge.calls.recording.bind(judge.calls)
  const load = loadOf({ act, follow, look, recording }, config, hastyRoute, stage, (own) => own)
  const clients = new Clients(route, stage)
  const working = [
    ...yield* Effect.forEach(load.callers, (caller) => Effect.forkScoped(caller)),
    ...(yield* Effect.forEach(sites, (site) => startHandovers(site, config.resignEveryMs))).flat(),
  ]
  yield* Effect.forkScoped(clients.as(canaries.follow))
  const rush = Effect.updateService(rushAt(rushed, canaries, dice), ReplicatedClient, (own) => recording(own, "rush"))
  const splits = yield* startSplits(operators, canaries, config.splitsWithinMs, clients.as(rush))
  const drain = Effect.gen(function* () {
    // Actors may send messages for ever.
    const sent = new Set(judge.whole.waiting)
    const late = () => Array.from(sent.intersection(judge.whole.waiting), (one) => `${one.message} ${one.pair} waits`)
    const [left] = yield* Effect.repeat(Effect.map(splits.lacking, (lacking) => [...lacking, ...late()]), {
      while: ({ length }) => length > 0,
      schedule: Schedule.upTo(Schedule.exponential(200, 1.2), { duration: drainMs }),
    })
    if (left !== undefined) stage.violated(`${drainMs} ms after the last call, ${left}`, "liveness")
  })
  // Faults may have held the splits up, and those should meet some load.
  const insist = yield* Effect.cached(Effect.andThen(Effect.timeoutOption(splits.ended, 4000), load.insist))
  const ofCanaries = () => Object.fromEntries(canaries.judged.values().map((what) => [what, 1]))
  return {
    cluster: combineTargets(sites),
    faultsEnded: () => void faultsEnded.openUnsafe(),
    insist: () => insist,
    rest: Effect.andThen(Fiber.interruptAll(working), clients.as(drain)),
    settle: Effect.andThen(load.look, clients.as(drain)),
    verdict: Effect.sync(() => [...judge.verdict(), ...workload.verdict()]),
    judged: () => ({ ...workload.judged?.(), ...judge.judged, ...ofCanaries() }),
    told: () => ({ operations: judge.calls.operations, wrong: [] }),
  } satisfies Trial
})

/** Runs the actors among these subjects with their clients, and the canaries. */
export const onPartitions = (subjects: ReadonlyArray<Subject>): Subject => {
  const actors = subjects.flatMap(({ tested }) => tested && placementOf(tested.service) ? [tested] : [])
  const drawSuite = Effect.gen(function* () {
    const program = { ...yield* ProgramUnderTest, obstacle: "only days of one cluster run such code" }
    const all = [...program.services, ...actors.map(({ service }) => service)]
    pinAll(all)
    const refusals = all
      .flatMap((service) => misplacementOf({ name: service.name, placement: placementOf(service) }, [])?.why ?? [])
    if (actors.length === 0 || refusals.length > 0) {
      const alone = suiteOf(CanaryServer, undefined, program)
      const omitted = [...alone.omitted, ...refusals.map((why) => `your actors in a split: ${why}`)]
      return { ...alone, omitted, services: [], called: [], followed: [], deployed: [] }
    }
    const { invariants, service, workload } = yield* pick(actors)
    const suite = suiteOf(service, workload, { ...program, invariants: [...program.invariants, ...invariants] })
    // A short campaign may never draw the other types.
    const omitted = [...suite.omitted, ...actors.flatMap(({ service }) => checksOf(service.name))]
    return { ...suite, followed: suite.followed.filter(placementOf), omitted }
  })
  return {
    name: "partitions",
    kind: "service",
    bears: ["crash", "omission", "timing"],
    situations,
    takesProtocol: true,
    drawsProtocols: true,
    needsWriteSets: true,
    hasPartitions: true,
    favouredKnobs: ["splitPageRows"] satisfies Array<keyof Knobs>,
    ...actors[0] && { tested: actors[0] },
    draw: Effect.gen(function* (): Effect.fn.Return<Setup> {
      const protocol = (yield* ChosenProtocol) ?? (yield* pick(builtIn))
      const [config, suite] = [yield* drawConfig(protocol), withCanaries(yield* drawSuite)]
      return {
        mix: { ...config, protocol: protocol.name, called: suite.called.map(({ name }) => name) },
        nodes: config.nodes.flatMap(nodesOf),
        limits: { canLose: 0, canLoseDisks: false, maxDown: Math.max(...config.nodes), maxDrift: 0.1 },
        minority: "recovers too",
        boundMs: drainMs,
        restoreMs: drainMs,
        start: (stage) => start({ config, protocol, suite }, ignoringUndeclared(stage)),
      }
    }),
  }
}
