/**
 * A day of a service on deployed nodes that may lie. Their members are fixed, so their operator only asks for handovers.
 *
 * @module
 */
import { Context, Effect, Fiber } from "effect"
import { Keyring } from "../../../model/Keys.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { twinOf } from "../../../model/twin.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Machine } from "../../../replicated/replica/Machine.ts"
import { readyMade } from "../../../serve/services.ts"
import * as SimulatedKeys from "../../cluster/keys.ts"
import * as Site from "../../cluster/Site.ts"
import { calm, oneOf } from "../chance.ts"
import { boundMsOf, drawFor } from "../log/Mix.ts"
import * as Resigning from "../log/operator.ts"
import * as Statements from "../log/Statements.ts"
import { vocabularyOf } from "../log/vocabulary.ts"
import { Watch } from "../log/Watch.ts"
import { lenient, mishapSituations, nodeSituations } from "../node/situations.ts"
import type { Base } from "../node/software.ts"
import { withTwin, withWrongAnswers } from "../node/toLiar.ts"
import { spareOf } from "../sizes.ts"
import type { Setup, Stage, Subject } from "../Subject.ts"
import { names, together, watchedCluster } from "../watchedCluster.ts"
import type { Route } from "./clients.ts"
import { answerMs, loadOf } from "./load.ts"
import { begin, type Play } from "./Play.ts"
import type { Script } from "./Script.ts"

const wrongAnswer = "a wrong answer that a liar signed"

const toldByNodes = ["Twin", "Equivocate", "Misreport", "Resend", "Misanswer"] as const

/** A client sends each call to all nodes, and nobody changes the members. */
const unreachable: ReadonlySet<string> = new Set([
  ...nodeSituations,
  ...mishapSituations,
  "a call retried on another node",
])

/** How the claims of a service change on a protocol that bears lies. */
export const claimsAmongLiars = (
  { bears, situations }: Subject,
  protocol: LogProtocol,
): Pick<Subject, "bears" | "situations" | "takesLiars"> => ({
  takesLiars: true,
  bears: [...bears, "response", "arbitrary"],
  situations: [
    ...situations.filter((situation) => !unreachable.has(situation)),
    ...vocabularyOf(protocol).signs ? Statements.situations : [],
    wrongAnswer,
  ],
})

const drawMix = Effect.fnUntraced(function* ({ protocol }: Base) {
  const { maxDown, minority, nodes, quorums, rhythm, syncMs, thinkMs } = yield* drawFor(protocol)
  const own = yield* Effect.all({
    clients: oneOf(1, 3, 5),
    pace: oneOf("default", "tight", "tight"),
    snapshotBytes: oneOf(10_000, 10_000, 50_000, 1_000_000),
    resignEveryMs: Resigning.drawEveryMs,
  })
  return { nodes, minority, syncMs, thinkMs, rhythm, maxDown, canLose: spareOf(protocol, { nodes, quorums }), ...own }
})

/** Its replicas keep no slots below a snapshot, so one that lags needs the snapshot. */
const tightened = (protocol: LogProtocol): LogProtocol => ({
  ...protocol,
  layer: (options) => protocol.layer({ ...options, pace: { ...options.pace, keep: 0, maxParts: 3, maxTransfer: 10 } }),
})

/** What runs on a day, and who judges it. */
interface Day extends Base {
  readonly mix: Effect.Success<ReturnType<typeof drawMix>>
  readonly script: Script
  readonly play: Play
  readonly stage: Stage
  readonly liars: ReadonlyArray<NodeId>
}

/** Starts the nodes. Only the correct ones write to the journal of the day, and only they must keep running. */
const startSite = ({ liars, mix, play, protocol, script, stage, tampering }: Day) => {
  const nodes = names(mix.nodes)
  const settings = { members: Site.membersOf(nodes), protocol: protocol.name, snapshotBytes: mix.snapshotBytes }
  const program = {
    settings,
    protocols: [mix.pace === "tight" ? tightened(protocol) : protocol],
    services: script.services.filter((one) => !readyMade.includes(one)),
  }
  const watcher = together(
    new Watch(stage, protocol),
    ...vocabularyOf(protocol).signs ? [new Statements.Statements(stage, nodes, liars)] : [],
  )
  return Site.make({
    ...{ nodes, links: calm, syncTime: mix.syncMs },
    programOf: (node) => ({
      ...{ ...program, node },
      references: liars.includes(node) ? Context.empty() : Context.make(Machine, play.machine),
    }),
    // The nemesis restarts a node whose disk has failed.
    onFailure: (node, { error, hasDiskFailed }) =>
      Effect.sync(() => {
        if (!hasDiskFailed && !liars.includes(node)) stage.violated(`${node} stopped: ${error.message}`)
      }),
  }, (options) => watchedCluster({ ...options, defects: 0, liars }, watcher, tampering))
}

/** Clients talk to all nodes, liars included. */
const routeOf = Effect.fnUntraced(function* (site: Site.Site, { liars, stage }: Day): Effect.fn.Return<Route> {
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
export const drawAmongLiars: (base: Base, script: Script) => Effect.Effect<Setup> = Effect.fnUntraced(
  function* (base, script) {
    const mix = yield* drawMix(base)
    const { canLose, maxDown, minority, nodes } = mix
    const boundMs = boundMsOf(base.protocol, nodes) + answerMs
    return {
      ...{ mix, nodes: names(nodes), minority, away: canLose, boundMs, restoreMs: boundMs },
      // Drift would part the wall clocks for good, and a node with gaps on its disk only stops.
      limits: { canLose, canLoseDisks: false, maxDown, maxDrift: 0, lies: toldByNodes },
      start: Effect.fnUntraced(function* (given, liars = []) {
        const [play, stage] = [yield* begin(script, given), lenient(given)]
        const day = { ...base, mix, script, play, stage, liars }
        const site = yield* startSite(day)
        const route = yield* routeOf(site, day)
        const { callers, insist, look } = loadOf(play, mix, () => route, stage, (own) => own)
        const calling = yield* Effect.forEach(callers, (caller) => Effect.forkScoped(caller))
        const operators = yield* Resigning.start(site, mix.resignEveryMs)
        const correct = site.nodes.filter((node) => !liars.includes(node))
        const catchUp = Effect.flatMap(Effect.forEach(correct, site.statusOf), (all) => {
          const end = Math.max(...all.map((status) => status?.decided ?? 0))
          return site.until(() => correct, ({ decided }) => decided >= end)
        })
        return {
          ...play.judges,
          cluster: site,
          insist: () => insist,
          rest: Fiber.interruptAll([...calling, ...operators]),
          settle: Effect.andThen(look, catchUp),
          judged: () => ({ ...play.judges.judged?.(), "the amount of traffic between the nodes": 0 }),
        }
      }),
    }
  },
)
