/**
 * A day with a bad neighbour. A calm one is held to its plain twin, which is the same day without that neighbour.
 *
 * @module
 */
import { Clock, Context, Effect, Fiber, FiberSet, Random } from "effect"
import { make, ReplicatedClient } from "../../../connect/ReplicatedClient.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { Link } from "../../../network/mod.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { atClientPort } from "../../../replicated/client/Discovery.ts"
import { Machine } from "../../../replicated/replica/core.ts"
import { builtIn } from "../../../serve/protocols.ts"
import { IsSmallDay, pick } from "../../campaign/chance.ts"
import { RunCosts } from "../../campaign/RunCosts.ts"
import { answerMs, ChosenProtocol } from "../../campaign/services/subject.ts"
import { drawNodeCountWithin } from "../../campaign/sizes.ts"
import type { Setup, Stage, Trial } from "../../campaign/Subject.ts"
import { names } from "../../campaign/watchedCluster.ts"
import * as Site from "../../cluster/Site.ts"
import { Dice } from "../../faults/Dice.ts"
import { busyFor } from "../../simulation/Processor.ts"
import { type Crash, problemWith } from "./bound.ts"
import { drawNeighbour, knobs } from "./draw.ts"
import { type ActorPlace, flat, isOnProbation, Ledger } from "./Ledger.ts"
import { act, type Neighbour, tollOf } from "./Neighbour.ts"
import { errandOf, servicesOn } from "./program.ts"
import { drawPieces, type Piece, Residents } from "./residents.ts"
import * as Situations from "./situations.ts"

/** The settings of a day. Times are in milliseconds. */
export interface Config {
  readonly neighbour: Neighbour
  /** A calm day has no faults. Only such a day has a twin. */
  readonly isCalm: boolean
  readonly nodes: number
  readonly latencyMs: number
  readonly syncMs: number
  /** For how long healthy work begins. */
  readonly forMs: number
}

interface Day extends Config {
  readonly protocol: LogProtocol
  /** The actor that the live reader follows. */
  readonly watched: ActorPlace
  readonly pieces: ReadonlyArray<Piece>
}

/** The neighbour begins so long after the healthy work. */
const beganMs = 1000

/** How long work may outlast the start of the last piece, and then again until all that was accepted has ended. */
const drainMs = 120_000

/** How long an actor is on probation, if faults have made two of its runs look as if they ended nodes. */
const probationMs = 600_000

const drainAfterFaults = Effect.fnUntraced(function* (ledger: Ledger, withinMs: number) {
  const first = yield* ledger.drain(withinMs)
  return isOnProbation(first) ? yield* ledger.drain(probationMs + withinMs) : first
})

/** Clients wait long, so that a delay shows as such. */
const timeout = "1 minute"

/** A job that has been lost with its process so often must be set aside. */
const maxLosses = 3

/** How long a supervisor waits before it restarts a process. */
const restartMs = 1000

/** Ends the process of the node that runs it. */
const EndProcess = Context.Reference<Effect.Effect<void>>("synod/campaign/EndProcess", {
  defaultValue: () => Effect.die(new Error("a job runs outside its node")),
})

const services = servicesOn({ spin: busyFor, endProcess: Effect.flatten(EndProcess) })

/** Starts a cluster, and its healthy actors. A process that a job ends starts again, as under a supervisor. */
const startHouse = Effect.fnUntraced(function* (day: Day, nodes: ReadonlyArray<NodeId>, stage: Stage) {
  const { isCalm, latencyMs, protocol, syncMs } = day
  const ledger = new Ledger({ hasFaults: !isCalm })
  // Faults may end a healthy job's process too often.
  const residents = new Residents(ledger, isCalm ? "takes effect" : "takes effect, or is listed")
  const costs = new RunCosts(new Dice(yield* Random.Random), 0)
  const fork = yield* FiberSet.makeRuntime<never>()
  const crashes: Array<Crash> = []
  const crash = Effect.fnUntraced(function* (node: NodeId) {
    const own = { atMs: yield* Clock.currentTimeMillis, downMs: 0 }
    crashes.push(own)
    stage.situations.reached(Situations.crashed)
    yield* site.crash(node)
    yield* Effect.delay(Effect.ignore(site.restart(node)), restartMs)
    if (nodes.length <= 2) own.downMs = (yield* Clock.currentTimeMillis) - own.atMs
  })
  const endProcess = (node: NodeId) => Effect.andThen(Effect.sync(() => fork(crash(node))), Effect.never)
  const site: Site.Site = yield* Site.make({
    nodes,
    links: { ...Link.perfect, delay: Link.constant(latencyMs) },
    syncTime: syncMs,
    programOf: (node) => ({
      node,
      services,
      protocols: builtIn.includes(protocol) ? [] : [protocol],
      settings: { members: Site.membersOf(nodes), protocol: protocol.name },
      references: Context.add(Context.make(Machine, residents.machine), EndProcess, endProcess(node)),
      timeLimits: true,
      runCost: costs.on(services),
    }),
    // The nemesis restarts a node whose disk has failed.
    onFailure: (node, { error, hasDiskFailed }) =>
      Effect.sync(() => hasDiskFailed ? undefined : stage.violated(`${node} stopped: ${error.message}`)),
  })
  yield* site.until(() => nodes, Site.isFounded)
  const connect = Effect.map(
    make(nodes.map(Site.clientPortOf).map(site.reach), { timeout, transportTo: atClientPort(site.reach) }),
    (client) => Effect.provideService(ReplicatedClient, client),
  )
  const asResident = yield* connect
  yield* asResident(residents.moveIn(day.watched))
  const work = Effect.timeoutOption(asResident(residents.work(day.pieces)), day.forMs + drainMs)
  return { site, ledger, residents, crashes, connect, work }
})

/** Lives through the day without the neighbour, on machines of its own. */
const liveTwin = Effect.fnUntraced(function* (day: Day, stage: Stage) {
  const nodes = names(day.nodes).map((name) => NodeId.make(`plain-${name}`))
  const { residents, work } = yield* startHouse(day, nodes, stage)
  yield* work
  return residents.outcomes
}, Effect.scoped)

/** One mistake delays much work, so a day names only the first few pieces. */
const maxNamed = 3

const start = Effect.fnUntraced(function* (day: Day, stage: Stage) {
  const { forMs, isCalm, neighbour, pieces } = day
  const twin = isCalm ? yield* liveTwin(day, stage) : undefined
  const { connect, crashes, ledger, residents, site, work } = yield* startHouse(day, names(day.nodes), stage)
  const startMs = yield* Clock.currentTimeMillis
  const report = (what: string, atMs?: number) => stage.violated(what, "liveness", atMs, isCalm)
  const witness = {
    ledger,
    onRefused: () => isCalm ? stage.situations.reached(Situations.refused) : undefined,
    onWronged: (what: string) => report(`the neighbour: ${what}`),
  }
  stage.situations.reached(Situations.besides(neighbour.kind))
  const asNeighbour = yield* connect
  const misbehave = Effect.delay(asNeighbour(act(neighbour, forMs, witness)), beganMs)
  const working = yield* Effect.forkScoped(Effect.all([work, misbehave], { concurrency: 2 }))
  const compare = Effect.sync(() => {
    if (twin === undefined) return
    const sinceStart = crashes.map((crash) => ({ ...crash, atMs: crash.atMs - startMs }))
    const trouble = { toll: tollOf(neighbour), beganMs, crashes: sinceStart }
    const problems = pieces.flatMap((piece) => {
      const problem = problemWith(piece, residents.outcomes.get(piece), twin.get(piece), trouble)
      return problem === undefined ? [] : [{ problem, atMs: startMs + piece.atMs }]
    })
    for (const { atMs, problem } of problems.slice(0, maxNamed)) report(problem, atMs)
    if (problems.length > maxNamed) report(`${problems.length} of ${pieces.length} pieces of healthy work went wrong`)
  })
  const asOperator = yield* connect
  let hasBalanced = true
  const balance = Effect.fnUntraced(function* (withinMs: number) {
    const { listed, open, wrong } = yield* asOperator(
      isCalm ? ledger.drain(withinMs) : drainAfterFaults(ledger, withinMs),
    )
    if (listed > 0) stage.situations.reached(Situations.listed)
    for (const problem of wrong.slice(0, maxNamed)) stage.violated(problem)
    if (open.length > 0) report(`${open.length} of ${ledger.size} accepted errands have not ended, such as: ${open[0]}`)
    if (crashes.length > maxLosses) report(`one job has ended ${crashes.length} processes`)
    hasBalanced = open.length + wrong.length === 0 && crashes.length <= maxLosses
  })
  let probes = 0
  const probe = Effect.suspend(() => asOperator(ledger.call(flat("probe"), errandOf(`probe ${probes++}`))))
  return {
    cluster: site,
    insist: () => Effect.eventually(Effect.delay(probe, 20)),
    rest: Effect.all([Fiber.join(working), compare, balance(drainMs)], { discard: true }),
    settle: Effect.suspend(() => hasBalanced ? balance(0) : Effect.void),
    verdict: Effect.succeed([]),
    judged: () => ({
      "a piece of healthy work, against the day without the neighbour": twin === undefined ? 0 : pieces.length,
      "the end of an accepted call, message, timer or job": ledger.size,
    }),
  } satisfies Trial
})

/** The day with these settings. */
export const setupOf = (config: Config, protocol: LogProtocol, dice: Dice): Setup => {
  const { forMs, isCalm, nodes } = config
  const watched: ActorPlace = { _tag: "Actor", type: dice.oneOf("Flat", "House"), key: "watched" }
  const pieces = drawPieces(dice, Math.min(forMs / 100, 200), forMs, watched)
  return {
    mix: { ...config, protocol: protocol.name },
    nodes: names(nodes),
    limits: { canLose: 0, canLoseDisks: false, maxDown: nodes, maxDrift: 0, ...isCalm && { bears: [] } },
    knobs,
    minority: "recovers too",
    boundMs: answerMs + drainMs,
    restoreMs: answerMs + drainMs,
    extraMs: probationMs,
    start: (stage) => start({ ...config, protocol, watched, pieces }, stage),
  }
}

/** These are tried again, at least once a minute. */
const lasting: ReadonlyArray<Neighbour["kind"]> = ["endless", "dying", "crashing worker"]

/** Draws a day. Three in four are calm. */
export const drawSetup: Effect.Effect<Setup> = Effect.gen(function* () {
  const protocol = (yield* ChosenProtocol) ?? (yield* pick(builtIn))
  const dice = new Dice(yield* Random.Random)
  const neighbour = drawNeighbour(dice)
  const isCalm = dice.isDrawn(3 / 4)
  const longMs = !isCalm || lasting.includes(neighbour.kind) ? 70_000 : 10_000
  const config = {
    neighbour,
    isCalm,
    nodes: yield* drawNodeCountWithin(protocol, [1, 3, 3, 3]),
    latencyMs: dice.oneOf(1, 3),
    syncMs: dice.oneOf(0, 1, 3),
    forMs: (yield* IsSmallDay) ? 5000 : longMs,
  }
  return setupOf(config, protocol, dice)
})
