/**
 * A replicated service as the subject of a campaign, on the node that you deploy.
 *
 * @module
 */
import { Clock, Context, Effect, Fiber, Random, Result, Schedule, type Scope } from "effect"
import { invariant } from "../../../internal/invariant.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import { checkOptions, type Forms } from "../../../internal/options.ts"
import { Keyring } from "../../../model/Keys.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { twinOf } from "../../../model/twin.ts"
import { toleratesByzantine } from "../../../protocols/Claims.ts"
import type * as Literal from "../../../protocols/log/LiteralProtocol.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../../../protocols/multipaxos/layer.ts"
import { withClaims } from "../../../protocols/Protocol.ts"
import type { ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type { Invariant } from "../../../replicated/Invariant.ts"
import type { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import { Machine } from "../../../replicated/replica/core.ts"
import type * as ReplicatedService from "../../../replicated/ReplicatedService.ts"
import { readyMade } from "../../../serve/services.ts"
import * as SimulatedKeys from "../../cluster/keys.ts"
import * as Site from "../../cluster/Site.ts"
import { forFree } from "../../simulation/Processor.ts"
import { awaitBusy, calm, IsSmallDay, oneOf } from "../chance.ts"
import { ignoringUndeclared, logFaultSituations, nodeSituations, reachable, serviceClaims } from "../claims.ts"
import { withAttackers } from "../log/Attacker.ts"
import { LogChecker } from "../log/Checker.ts"
import { drawResignEveryMs, startHandovers } from "../log/cluster.ts"
import { boundMs, boundMsOf, drawLogConfig } from "../log/config.ts"
import { Evidence } from "../log/Evidence.ts"
import { vocabularyOf } from "../log/replicaChecks.ts"
import { signingSituations, Statements } from "../log/Statements.ts"
import { type DeploymentConfig, drawDeploymentConfig, limitsOf, machinesOf, strangersOf } from "../node/config.ts"
import type { Base, Deployment } from "../node/Deployment.ts"
import { recoveryMs } from "../node/Operator.ts"
import { forwarding, scattering, withTwin, withWrongAnswers } from "../node/transports.ts"
import { type Load, start } from "../node/trial.ts"
import { spareOf } from "../sizes.ts"
import {
  type Setup,
  type SetupWith,
  type Stage,
  type Subject,
  type Tampering,
  tamperingForms,
  type Trial,
} from "../Subject.ts"
import { traffic } from "../unjudged.ts"
import { combineWatchers, names, watchedCluster } from "../watchedCluster.ts"
import { checkApprovals } from "./approvals.ts"
import { Audit } from "./audit/Audit.ts"
import { Calls } from "./audit/Calls.ts"
import { Journal, writingTo } from "./audit/Journal.ts"
import { LiveAnswers } from "./audit/LiveAnswers.ts"
import { type Follow, followOf } from "./liveQueries.ts"
import { drawSamples, RandomCaller, randomCalls, type Samples } from "./randomCalls.ts"
import { SimulatedApplication } from "./SimulatedApplication.ts"
import { needsCallers, partsOf, ProgramUnderTest, type Suite, suiteOf } from "./Suite.ts"
import { Clients, type MakeWorkload, type Route, timeoutMs, type Workload } from "./Workload.ts"

/** The workload of a suite on one day, and all that judges it. */
interface AuditedWorkload extends Pick<Workload, "act" | "look"> {
  readonly machine: typeof StateMachine
  /** Records the calls of a client under this name. */
  readonly recording: (own: ReplicatedClientService, client: string) => ReplicatedClientService
  /** Opens live queries, whose answers the audit judges; `undefined` if there is nothing to read. */
  readonly follow?: Follow | undefined
  /** Chooses the calls of the clients; `undefined` under a workload. */
  readonly caller: RandomCaller | undefined
  readonly judges: Pick<Trial, "judged" | "told" | "verdict">
}

export const workloadOf = (suite: Suite, stage: Stage): Effect.Effect<readonly [Workload, RandomCaller?, Samples?]> =>
  suite.workload === undefined
    ? Effect.zipWith(
      Effect.map(drawSamples(suite.called), (samples) => new RandomCaller(samples, "all")),
      drawSamples(suite.called, suite.standIns),
      (caller, alone) => [randomCalls(caller), caller, alone],
    )
    : Effect.succeed([suite.workload(stage)])

/** The last look of a day, with live queries. Random calls go on meanwhile, but a workload may expect to have ended. */
export const withLiveQueries = (
  { workload }: Suite,
  { act, look }: Pick<Workload, "act" | "look">,
  follow: Follow | undefined,
): Workload["look"] =>
  follow === undefined
    ? look
    : (client) => Effect.andThen(look(client), follow(client, workload === undefined ? act(client) : Effect.void))

/** Begins a day. */
const startAudited: (suite: Suite, stage: Stage) => Effect.Effect<AuditedWorkload> = Effect.fnUntraced(
  function* (suite, stage) {
    const [{ act, judged, look, told, verdict }, caller, samples] = yield* workloadOf(suite, stage)
    // The journal knows the services only once a node has started.
    let made: Audit | undefined
    const makeAudit = (): Audit => new Audit({ suite, journal, calls, liveAnswers, samples }, stage)
    const audit = () => made ??= makeAudit()
    // A defect may end the day, so its audit cannot wait.
    const explain = (where: string): boolean => {
      if (made !== undefined || journal.position === 0) return false
      const early = makeAudit()
      // This runs within a task of the node that has found the defect.
      forFree(() => early.replayLog())
      if (early.hasFailed) made = early
      return early.hasExplained(where)
    }
    const journal = new Journal(stage, yield* Clock.Clock, explain)
    const calls = new Calls(journal)
    const liveAnswers = new LiveAnswers()
    const follow = followOf(suite, caller, { calls, journal, liveAnswers })
    return {
      act,
      look: withLiveQueries(suite, { act, look }, follow),
      follow,
      caller,
      machine: writingTo(journal),
      recording: (own, client) => calls.recording(own, client),
      judges: {
        verdict: Effect.sync(() => {
          audit().run()
          return verdict()
        }),
        judged: () => ({
          ...suite.workload && { "the workload's own checks": 1 },
          ...judged?.(),
          ...audit().judged,
          ...Object.fromEntries(suite.omitted.map((what) => [what, 0])),
        }),
        told: told ?? (() => audit().told),
      },
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// Runs a workload on the clients of a day.

/** A call may wait at an isolated node until its client gives up, and so may the next one. */
export const answerMs: number = boundMs + 2 * timeoutMs

/** The pause between two attempts of an operation that must succeed. */
const spaced = Schedule.spaced("20 millis")

const askStatus = ReplicatedClient.use(({ status }) => status)

/** The clients of a workload. `via` may replace the client of the caller with this index. Each caller runs `first`. */
export const loadOf = (
  workload: Pick<AuditedWorkload, "act" | "follow" | "look" | "recording">,
  config: Pick<DeploymentConfig, "clients" | "rhythm" | "thinkMs">,
  route: () => Route,
  stage: Stage,
  via: (own: ReplicatedClientService, index: number) => ReplicatedClientService,
  first: Effect.Effect<unknown, never, ReplicatedClient | Scope.Scope> = askStatus,
): Load => {
  const pool = new Clients(route, stage)
  const think = Effect.flatMap(Random.next, (drawn) => Effect.sleep(2 * drawn * config.thinkMs))
  const pause = Effect.andThen(think, awaitBusy(config.rhythm))
  let count = 0
  const named = <A>(use: (client: string) => Effect.Effect<A>) => Effect.suspend(() => use(`c${count++}`))
  let hasDied = false
  /** A workload that dies fails the day, which goes on so that it can be judged. */
  const attempt = (act: AuditedWorkload["act"], name: string) =>
    Effect.scoped(Effect.suspend(() => act(name))).pipe(
      Effect.updateService(ReplicatedClient, (own) => workload.recording(own, name)),
      Effect.catchDefect((defect) =>
        Effect.sync(() => {
          if (!hasDied) stage.violated(`client ${name} died: ${messageOf(defect)}`, "defect")
          hasDied = true
        })
      ),
    )
  const insist = (act: AuditedWorkload["act"]) =>
    named((name) => Effect.asVoid(Effect.orDie(pool.as(Effect.retry(attempt(act, name), { schedule: spaced })))))
  const caller = (index: number) =>
    named((name) => {
      const call = Effect.andThen(pause, Effect.ignore(attempt(workload.act, name)))
      const follow = index === 0 ? workload.follow?.(name, pause) : undefined
      const calling = Effect.forever(call)
      const calls = Effect.andThen(
        first,
        follow === undefined ? calling : Effect.raceFirst(calling, Effect.forever(follow)),
      )
      return pool.as(Effect.updateService(calls, ReplicatedClient, (own) => via(own, index)))
    })
  return {
    callers: Array.from({ length: config.clients }, (_, index) => caller(index)),
    insist: insist(workload.act),
    look: insist(workload.look),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A day of a service on deployed nodes that may lie. Their members are fixed, so their operator only asks for handovers.

const wrongAnswer = "a wrong answer that a liar signed"

const toldByNodes = ["Twin", "Equivocate", "Misreport", "Resend", "Misanswer"] as const

/** A client sends each call to all nodes, and nobody changes the members. */
const unreachable: ReadonlySet<string> = new Set([
  ...nodeSituations,
  ...logFaultSituations,
  "a call retried on another node",
])

/** How the claims of a service change on a Byzantine fault tolerant protocol. */
const claimsAmongLiars = (
  { bears, situations }: Subject,
  protocol: LogProtocol,
): Pick<Subject, "bears" | "situations" | "takesLiars"> => ({
  takesLiars: true,
  bears: [...bears, "response", "arbitrary"],
  situations: [
    ...situations.filter((situation) => !unreachable.has(situation)),
    ...vocabularyOf(protocol).signs ? signingSituations : [],
    wrongAnswer,
  ],
})

const drawConfigWithLiars = Effect.fnUntraced(function* ({ protocol }: Base) {
  const { maxDown, minority, nodes, quorums, rhythm, syncMs, thinkMs } = yield* drawLogConfig(protocol)
  const own = yield* Effect.all({
    clients: oneOf(1, 3, 5),
    pace: oneOf("default", "tight", "tight"),
    snapshotBytes: oneOf(10_000, 10_000, 50_000, 1_000_000),
    resignEveryMs: drawResignEveryMs,
  })
  return { nodes, minority, syncMs, thinkMs, rhythm, maxDown, canLose: spareOf(protocol, { nodes, quorums }), ...own }
})

/** Its replicas keep no slots below a snapshot, so one that lags needs the snapshot. */
const tightened = (protocol: LogProtocol): LogProtocol => ({
  ...protocol,
  layer: (options) => protocol.layer({ ...options, pace: { ...options.pace, keep: 0, maxParts: 3, maxTransfer: 10 } }),
})

/** What runs on a day, and who judges it. */
interface LyingDay extends Base {
  readonly config: Effect.Success<ReturnType<typeof drawConfigWithLiars>>
  readonly suite: Suite
  readonly workload: AuditedWorkload
  readonly stage: Stage
  readonly liars: ReadonlyArray<NodeId>
}

/** Starts the nodes. Only the correct ones write to the journal of the day, and only they must keep running. */
const startSite = ({ liars, config, workload, protocol, suite, stage, tampering }: LyingDay) => {
  const nodes = names(config.nodes)
  const settings = { members: Site.membersOf(nodes), protocol: protocol.name, snapshotBytes: config.snapshotBytes }
  const program = {
    settings,
    protocols: [config.pace === "tight" ? tightened(protocol) : protocol],
    services: suite.services.filter((one) => !readyMade.includes(one)),
  }
  const watcher = combineWatchers(
    new LogChecker(stage, protocol),
    ...vocabularyOf(protocol).signs
      ? [new Statements(stage, nodes, liars), new Evidence(stage, protocol, nodes, liars)]
      : [],
  )
  return Site.make({
    nodes,
    links: calm,
    syncTime: config.syncMs,
    programOf: (node) => ({
      ...program,
      node,
      references: liars.includes(node) ? Context.empty() : Context.make(Machine, workload.machine),
    }),
    // The nemesis restarts a node whose disk has failed.
    onFailure: (node, { error, hasDiskFailed }) =>
      Effect.sync(() => {
        if (!hasDiskFailed && !liars.includes(node)) stage.violated(`${node} stopped: ${error.message}`)
      }),
  }, (options) => withAttackers(protocol, watchedCluster({ ...options, defects: 0, liars }, watcher, tampering)))
}

/** Clients talk to all nodes, liars included. */
const routeOf = Effect.fnUntraced(function* (site: Site.Site, { liars, stage }: LyingDay): Effect.fn.Return<Route> {
  const keyring = yield* Keyring
  const reach = (node: NodeId) => {
    const [direct, keys] = [site.reach(Site.clientPortOf(node)), keyring(node)]
    if (!liars.includes(node) || keys === undefined) return direct
    site.assign(twinOf(node), twinOf(node))
    return withWrongAnswers(withTwin(direct, site.reach(Site.clientPortOf(twinOf(node)))), keys, (truth) => {
      const told = site.liar(node)?.answers(truth) ?? truth
      if (told !== truth) stage.situations.reached(wrongAnswer)
      return told
    })
  }
  return {
    transports: site.nodes.map(reach),
    transportTo: () => undefined,
    makeClient: SimulatedKeys.clientOf(site.nodes),
  }
})

/** Draws such a day. */
const drawAmongLiars: (base: Base, suite: Suite) => Effect.Effect<Setup> = Effect.fnUntraced(
  function* (base, suite) {
    const config = yield* drawConfigWithLiars(base)
    const { canLose, maxDown, minority, nodes } = config
    const boundMs = boundMsOf(base.protocol, nodes) + answerMs
    return {
      mix: config,
      nodes: names(nodes),
      minority,
      away: canLose,
      boundMs,
      restoreMs: boundMs,
      // Drift would part the wall clocks for good, and a node with gaps on its disk only stops.
      limits: { canLose, canLoseDisks: false, maxDown, maxDrift: 0, lies: toldByNodes },
      start: Effect.fnUntraced(function* (given, liars = []) {
        const [workload, stage] = [yield* startAudited(suite, given), ignoringUndeclared(given)]
        const day = { ...base, config, suite, workload, stage, liars }
        const site = yield* startSite(day)
        const route = yield* routeOf(site, day)
        const { callers, insist, look } = loadOf(workload, config, () => route, stage, (own) => own)
        const calling = yield* Effect.forEach(callers, (caller) => Effect.forkScoped(caller))
        const handovers = yield* startHandovers(site, config.resignEveryMs)
        const correct = site.nodes.filter((node) => !liars.includes(node))
        for (const node of correct) yield* checkApprovals(site, node, stage)
        const catchUp = Effect.flatMap(Effect.forEach(correct, site.statusOf), (all) => {
          const end = Math.max(...all.map((status) => status?.decided ?? 0))
          return site.until(() => correct, ({ decided }) => decided >= end)
        })
        return {
          ...workload.judges,
          cluster: site,
          insist: () => insist,
          rest: Fiber.interruptAll([...calling, ...handovers]),
          settle: Effect.andThen(look, catchUp),
          judged: () => ({ ...workload.judges.judged?.(), [traffic.amongLiars]: 0 }),
        }
      }),
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// A day on nodes that trust each other, and the subject.

/** How to test a service. */
export interface Options {
  /** What its clients do. Default: random requests that match its Schemas. */
  readonly workload?: MakeWorkload
  /** Invariants of the service, besides those that the program passes to `main`. Default: none. */
  readonly invariants?: ReadonlyArray<Invariant>
  /** Situations that a campaign should reach, besides those of every service. Default: none. */
  readonly situations?: ReadonlyArray<string>
  /** How far clock rates may differ, if the service relies on clocks. Default: it does not. */
  readonly maxDrift?: number
  /** The protocol with which the cluster starts, which the subject's name then ends with. Default: Multi-Paxos. */
  readonly protocol?: Literal.LogProtocol
  /** Plants a bug between the nodes and their world. */
  readonly tampering?: Tampering
  /** Plants a bug between the replicas and their log. */
  readonly log?: (log: ReplicatedLogService) => ReplicatedLogService
}

const forms: Forms<Options> = {
  workload: "function",
  invariants: "array",
  situations: "array",
  maxDrift: "number",
  protocol: "object",
  tampering: tamperingForms,
  log: "function",
}

const kebab = (name: string): string => name.replace(/(?<=[a-z0-9])[A-Z]/g, (letter) => `-${letter}`).toLowerCase()

/** A client keeps to the first cluster whose id it learns. */
const learnCluster = Effect.repeat(askStatus, {
  until: (nodes) =>
    nodes.some(({ status }) => Result.isSuccess(status) && typeof status.success.cluster?.id === "string"),
  schedule: Schedule.spaced("200 millis"),
})

/** The clients of a workload on deployed nodes. */
export const loadOn = (
  deployment: Deployment,
  workload: Parameters<typeof loadOf>[0],
  config: DeploymentConfig,
  stage: Stage,
): Load => {
  const via = (client: ReplicatedClientService, index: number) => {
    if (index < config.forwarded) return forwarding(client, deployment, stage, index)
    // A new client cannot tell its cluster from a stranger at a member's address.
    return config.accident === null ? scattering(client, deployment) : client
  }
  if (strangersOf(config).length === 0) return loadOf(workload, config, deployment.route, stage, via)
  let informed = 0
  const learn = Effect.forkScoped(Effect.andThen(learnCluster, Effect.sync(() => informed++)))
  return {
    ...loadOf(workload, config, deployment.route, stage, via, learn),
    knowsCluster: () => informed === config.clients,
  }
}

/** A day on deployed nodes. */
export const setupOf = <Parts>(config: DeploymentConfig, start: SetupWith<Parts>["start"]): SetupWith<Parts> => ({
  mix: config,
  nodes: machinesOf(config),
  limits: limitsOf(config),
  minority: config.minority,
  boundMs: recoveryMs + answerMs,
  restoreMs: recoveryMs + answerMs,
  start,
})

/** The nodes also run the program's singletons and routes. No bound on traffic allows for those. */
const startWithApplication = Effect.fnUntraced(
  function* (base: Base, suite: Suite, config: DeploymentConfig, stage: Stage) {
    const [workload, own] = [yield* startAudited(suite, stage), { ...ignoringUndeclared(stage), exceeded: () => {} }]
    const { caller, judges, machine, recording } = workload
    invariant(caller !== undefined, "singletons and routes run only beside random calls")
    const application = new SimulatedApplication(suite, caller, recording)
    const trial = yield* start(config, { ...base, services: suite.deployed, machine }, own, (deployment) => {
      const [load, { site }] = [loadOn(deployment, workload, config, own), deployment]
      return { ...load, callers: [...load.callers, ...site.nodes.map((node) => application.on(site, node))] }
    })
    const unjudged = { [traffic.ofApplication]: 0 }
    return { ...trial, ...judges, judged: () => ({ ...judges.judged?.(), ...application.judged, ...unjudged }) }
  },
)

/** The day of a suite with these settings, without singletons and routes. */
export const setupOfSuite = (
  base: Base,
  suite: Suite,
  config: DeploymentConfig,
): SetupWith<{ readonly deployment: Deployment }> =>
  setupOf(
    config,
    Effect.fnUntraced(function* (stage) {
      const [workload, own] = [yield* startAudited(suite, stage), ignoringUndeclared(stage)]
      const software = { ...base, services: suite.services, machine: workload.machine }
      const trial = yield* start(config, software, own, (deployment) => loadOn(deployment, workload, config, own))
      return { ...trial, ...workload.judges }
    }),
  )

const drawDeployed: (base: Base, suite: Suite, maxDrift: number) => Effect.Effect<Setup> = Effect
  .fnUntraced(function* (base, suite, maxDrift) {
    const drawn = yield* drawDeploymentConfig(base.protocol)
    // The release of that accident could not run such a service.
    const accident = drawn.accident?.kind === "last release" && suite.services.some(needsCallers)
      ? null
      : drawn.accident
    const config = {
      ...drawn,
      accident,
      maxDrift: Math.min(drawn.maxDrift, maxDrift),
      mishaps: yield* oneOf(0, 0, 0.1),
    }
    // Some accidents put a node of another cluster or release on a machine.
    if (partsOf(suite.application).length > 0 && config.accident === null) {
      return setupOf(config, (stage) => startWithApplication(base, suite, config, stage))
    }
    return setupOfSuite(base, suite, config)
  })

/** The protocol that `onProtocol` has chosen, if any. */
export const ChosenProtocol: Context.Reference<LogProtocol | undefined> = Context.Reference<LogProtocol | undefined>(
  "synod/campaign/ChosenProtocol",
  { defaultValue: () => undefined },
)

/** The protocol under a service. */
export const UnderlyingProtocol: Effect.Effect<LogProtocol> = Effect.map(ChosenProtocol, (one) => one ?? multiPaxos)

/** Runs a service and its clients on another protocol. The subject's name then ends with that of the protocol. */
export const onProtocol = (subject: Subject, given: Literal.LogProtocol): Subject => {
  const protocol = withClaims(given)
  const bears = subject.bears.filter((one) => protocol.bears.includes(one))
  const usual = {
    ...subject,
    name: `${subject.name}-${protocol.name}`,
    protocol,
    takesProtocol: false,
    bears,
    situations: reachable(protocol, subject.situations),
    draw: Effect.provideService(subject.draw, ChosenProtocol, protocol),
  }
  return toleratesByzantine(protocol) ? { ...usual, ...claimsAmongLiars(usual, protocol) } : usual
}

/**
 * Makes a subject from a service. Its nodes tolerate what the protocol of the log claims, and the accidents of their
 * operator. Its clients must get correct answers.
 */
export const ofService = (
  service: ReplicatedService.Any,
  options: Options = {},
): Subject => {
  checkOptions("ofService", options, forms)
  const { invariants = [], log = (same) => same, maxDrift, protocol, situations = [], tampering, workload } = options
  const subject: Subject = {
    name: kebab(service.name),
    takesProtocol: true,
    tested: { service, workload, invariants, options },
    ...serviceClaims([...nodeSituations, ...logFaultSituations, ...situations]),
    draw: Effect.gen(function* () {
      // Not earlier, or the program could not serve either.
      checkOptions("ofService", options, forms, "misspellings")
      const [program, base] = [yield* ProgramUnderTest, { protocol: yield* UnderlyingProtocol, tampering, log }]
      const suite = suiteOf(
        service,
        workload,
        { ...program, invariants: [...program.invariants, ...invariants] },
        yield* IsSmallDay,
      )
      const idle = invariants.find((invariant) => !suite.invariants.includes(invariant))
      if (idle !== undefined) {
        return yield* Effect.die(
          new Error(`the invariant "${idle.name}" is not about ${service.name}; pass it to main`),
        )
      }
      if (toleratesByzantine(base.protocol)) return yield* drawAmongLiars(base, suite)
      return yield* drawDeployed(base, suite, maxDrift ?? Infinity)
    }),
  }
  return protocol === undefined ? subject : onProtocol(subject, protocol)
}
