/**
 * The logs of all views as one `ReplicatedLog`, and the `Views` that change the cluster.
 *
 * @module
 */
import { Cause, Context, Effect, Layer, Option, Random, type Scope, Stream } from "effect"
import { violated } from "../../internal/invariant.ts"
import { checkOptions, type Forms } from "../../internal/options.ts"
import { InvalidConfiguration } from "../../model/Configuration.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import { type Change, ChangeRefused, type Progress, type Roster } from "../../model/Reconfiguration.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import type { Network } from "../../network/Network.ts"
import * as Message from "../../role/Message.ts"
import { Storage } from "../../storage/Storage.ts"
import * as LogLayer from "../log/layer.ts"
import { logForms } from "../log/layer.ts"
import { Notice } from "../log/Notice.ts"
import { settle } from "../log/settings.ts"
import { type LogStatus, ReplicatedLog, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { Signal } from "../Signal.ts"
import { shortcutOf, withShortcut } from "../submit.ts"
import { Views, type ViewsService } from "../Views.ts"
import { claimsOf, goesByMajority, type Known } from "./claims.ts"
import { healthOf, isBegun, type Plan, plan, promote, protocolOf, type Survey, whereMembersRun } from "./plan.ts"
import { makeReplica } from "./Replica.ts"
import * as Seal from "./seal.ts"
import type { Cluster } from "./Setup.ts"
import { Entered, Poll, Report, Sidelined } from "./state.ts"

/** How a node takes part in a cluster that changes. Quorums are majorities, and timeouts detect failures. */
export interface Options extends Cluster, Omit<LogLayer.Options, "members" | "quorums" | "detector"> {
  /**
   * Says what a learner that holds the log still waits for; `undefined` if it may become a member. It must be able to use
   * the slots below `decided`. Default: it waits for nothing.
   */
  readonly obstacleOf?: (learner: View.Contact, decided: Slot) => Effect.Effect<string | undefined>
  /** Says why the cluster could not serve in this view, with the cure. The change is then refused. Default: it could. */
  readonly objectionTo?: (next: View.Proposal) => Effect.Effect<string | undefined>
  /** A warning about something outside the node that a protocol needs. Default: none. */
  readonly warning?: Effect.Effect<string | undefined>
}

const forms: Forms<Options> = {
  ...logForms,
  obstacleOf: "function",
  objectionTo: "function",
  warning: "object",
  protocols: "array",
  first: "object",
  address: "string",
  common: "array",
  problemWith: "function",
}

const problemWith = ({ first: { founders, protocol }, protocols }: Cluster): string | undefined => {
  if (founders.length === 0) return "view 1 has no members; name at least one"
  if (new Set(founders).size < founders.length) return "a node is listed twice; list each node once"
  if (!protocols.some(({ name }) => name === protocol)) return `view 1 runs "${protocol}"; add it to the protocols`
}

const knownTo = (cluster: Cluster): ReadonlyArray<Known> =>
  cluster.protocols.map((protocol) => ({
    ...claimsOf(protocol),
    isCommon: cluster.common?.includes(protocol.name) ?? true,
    problem: cluster.problemWith?.(protocol.name),
  }))

const reserved = Cause.die(new Error(`a command has the key "${Seal.key}", which views reserve; rename that key`))

/** Only the views themselves may propose a seal. */
const withoutSeals = (propose: ReplicatedLogService["propose"]): ReplicatedLogService["propose"] => {
  const submit = shortcutOf(propose)
  return withShortcut(
    (command) => Seal.is(command) ? Effect.failCause(reserved) : propose(command),
    submit && ((command, onFailure) => Seal.is(command) ? onFailure(reserved) : submit(command, onFailure)),
  )
}

const sidelined = ({ address, id, protocols }: Options, { members, protocol }: View.View): string => {
  const { failOver, firstLeader } = protocols.find(({ name }) => name === protocol) ??
    violated(`${protocol} is unknown`)
  const isOnlyLeader = failOver === false && typeof firstLeader === "number" && members[firstLeader]?.node === id
  return `${id} has lost its disk, and ${protocol} does not give such a member its vote back. ` +
    (isOnlyLeader
      ? `No other member can lead, so put that disk back, or see synod members recover --help`
      : `While the others serve, run synod members replace ${id} ${id}=${address}. ` +
        `If they cannot serve without ${id}, see synod members recover --help`)
}

const stranded = (id: NodeId): string =>
  `${id} has lost its disk. All other members run, and none leads. If this lasts, they cannot go on without that disk: ` +
  "put it back, or see synod members recover --help"

/** Follows the events of a replica: which view it is in, and what its operator should know. */
class ViewTracker {
  view: View.View
  readonly entered = new Signal<never>()
  private isSidelined = false
  private warnedIn = 0
  private notice: Notice | undefined
  private readonly options: Options
  private readonly log: (line: Effect.Effect<void>) => void

  constructor(options: Options, log: (line: Effect.Effect<void>) => void) {
    this.view = options.first
    this.options = options
    this.log = log
  }

  readonly note = (event: Message.Any): void => {
    const { log, options, view } = this
    if (Message.is(Notice, event)) {
      this.notice = event
      log(Effect.logInfo(`${view.protocol} at ${options.id}: ${event.text}`))
      if (event.warning !== undefined) log(Effect.logWarning(event.warning))
    }
    if (Message.is(Sidelined, event)) {
      this.isSidelined = true
      // A node enters its view again after each copy.
      if (this.warnedIn !== view.number) log(Effect.logWarning(sidelined(options, view)))
      this.warnedIn = view.number
    }
    if (!Message.is(Entered, event)) return
    this.isSidelined = false
    this.notice = undefined
    this.view = event.view
    this.entered.notify()
  }

  amend(status: LogStatus): LogStatus {
    const { isSidelined, notice, options: { id }, view } = this
    const votes = status.votes && !isSidelined && View.find(view.members, id) !== undefined
    return { ...status, reign: notice?.text ?? status.reign, votes }
  }

  /** `outside` is a warning about something outside the node. That may be why nobody leads. */
  warningsWith(
    outside: string | undefined,
    survey: Effect.Effect<Option.Option<Survey>>,
  ): Effect.Effect<ReadonlyArray<string>> {
    const { isSidelined, notice, options, view } = this
    const others = [notice?.warning, outside].filter((one) => one !== undefined)
    if (!isSidelined) return Effect.succeed(others)
    const { nodesThatMayFail } = protocolOf({ protocols: knownTo(options) }, view.protocol)
    const mayBeNeeded = outside === undefined && nodesThatMayFail(view.members.length) === 0
    const hasNoLeader = ({ reports }: Survey) => view.members.every(({ node }) => reports.get(node)?.leads === false)
    return Effect.map(
      mayBeNeeded ? survey : Effect.succeedNone,
      (found) => [Option.exists(found, hasNoLeader) ? stranded(options.id) : sidelined(options, view), ...others],
    )
  }
}

/** Starts a node. It stops with the scope. */
export const make: (
  options: Options,
) => Effect.Effect<Context.Context<ReplicatedLog | Views>, LogLayer.Refused, Network | Storage | Scope.Scope> = Effect
  .fnUntraced(function* (options) {
    checkOptions("Reconfiguration", options, forms, ["checkCommand"])
    const { first, id, pace, warning = Effect.undefined } = options
    const { objectionTo = () => Effect.undefined, obstacleOf = () => Effect.undefined } = options
    const problem = problemWith(options)
    if (problem !== undefined) return yield* new InvalidConfiguration({ members: first.founders, problem })
    const { isReplaced = false, rows } = yield* Storage
    const settings = {
      ...yield* settle(
        majority(first.members.length),
        pace,
        isReplaced ? { ...options, rejoin: true, founds: false } : options,
      ),
      readAttached: rows?.part.bind(rows),
      attachedFiles: rows?.files,
    }
    const known = knownTo(options)
    const tracker = new ViewTracker(options, Effect.runForkWith(yield* Effect.context<never>()))
    const running = yield* LogLayer.run({ ...options, members: [id], admitsAll: true }, {
      name: () => tracker.view.protocol,
      replica: makeReplica(options, settings),
      settings,
      isAlone: () => tracker.view.members.length === 1,
      onEvent: tracker.note,
    })
    const { log } = running
    // The status waits until the replica has read its disk.
    const current = Effect.map(log.status, () => tracker.view)
    const after = (number: number) => Effect.andThen(tracker.entered.until(() => tracker.view.number > number), current)
    const changes = Stream.paginate(
      0,
      (last) => Effect.map(after(last), (next) => [[next], Option.some(next.number)] as const),
    )
    const joined: ReplicatedLogService = {
      ...log,
      propose: withoutSeals(log.propose),
      status: Effect.map(log.status, (status) => tracker.amend(status)),
      resign: Effect.suspend(() =>
        protocolOf({ protocols: known }, tracker.view.protocol).handOver ? log.resign : Effect.void
      ),
    }
    const survey = yield* makeSurvey(running, { current, changes }, known)
    const views = yield* serveChanges(running, { current, changes }, survey, { objectionTo, obstacleOf })
    // A status must not wait for members that are down.
    const briefSurvey = Effect.timeoutOption(survey, settings.heartbeatMs)
    const warnings = Effect.flatMap(
      Effect.andThen(current, warning),
      (outside) => tracker.warningsWith(outside, briefSurvey),
    )
    return Context.make(ReplicatedLog, joined).pipe(Context.add(Views, { ...views, warnings }))
  })

/**
 * A node of a cluster whose members and protocol can change while it serves.
 *
 * @example
 * ```ts
 * import { MultiPaxos, Raft, Reconfiguration } from "@synod/synod/protocols"
 * import { NodeId, View } from "@synod/synod/role"
 *
 * const id = NodeId.NodeId.make("a")
 * const first = View.first([{ node: id, address: "rack-1" }], "multi-paxos")
 * const node = Reconfiguration.layer({ id, address: "rack-1", first, protocols: [MultiPaxos.multiPaxos, Raft.raft] })
 * ```
 */
export const layer = (options: Options): Layer.Layer<ReplicatedLog | Views, LogLayer.Refused, Network | Storage> =>
  Layer.effectContext(make(options))

// ---------------------------------------------------------------------------------------------------------------------
// Carries out changes of a cluster. It keeps no state: the view says how far a change has come, so any member can take
// the next step.

type Followed = Pick<ViewsService, "current" | "changes">

type Checks = Required<Pick<Options, "obstacleOf" | "objectionTo">>

/** Makes an effect that asks all nodes of the view for a report. It waits for the shortest election timeout at most. */
const makeSurvey = Effect.fnUntraced(
  function* ({ log, node, role, settings }: LogLayer.Running, { current }: Followed, protocols: Survey["protocols"]) {
    const open = new Map<number, Map<NodeId, Report>>()
    const reported = new Signal<never>()
    const client = yield* node.endpoint({
      name: "Views",
      receives: [Report],
      onMessage: (report, from) => {
        open.get(report.nonce)?.set(from.node, report)
        reported.notify()
      },
    })
    return Effect.gen(function* () {
      const view = yield* current
      const { decided, leader } = yield* log.status
      const nonce = yield* Random.nextIntBetween(0, settings.nonces)
      const reports = new Map<NodeId, Report>()
      open.set(nonce, reports)
      client.send(role, "", Poll({ client: client.address, nonce }))
      yield* reported.until(() => View.nodesOf(view).every(({ node }) => reports.has(node))).pipe(
        Effect.timeoutOption(settings.electionTimeout.minMs),
        Effect.ensuring(Effect.sync(() => open.delete(nonce))),
      )
      return { view, leader: Option.getOrNull(leader), decided, reports, protocols } satisfies Survey
    })
  },
)

/** Waits if a step promotes a learner that has an obstacle. Refuses a step into a view that could not serve. */
const unlessHindered = Effect.fnUntraced(
  function* (step: Plan, { decided, reports, view }: Survey, checks: Checks): Effect.fn.Return<Plan> {
    if (step._tag !== "Seal") return step
    const { members } = step.next
    const promoted = view.learners.find(({ node }) => View.find(members, node) !== undefined)
    const obstacle = promoted && (yield* checks.obstacleOf(promoted, decided))
    if (obstacle !== undefined) return { _tag: "Wait", note: obstacle }
    // The plan has already allowed for members that are away, or about to move.
    const present = members.filter(({ address, node }) => reports.get(node)?.address === address)
    const objection = yield* checks.objectionTo({ ...step.next, members: present })
    return objection === undefined ? step : { _tag: "Refuse", note: objection }
  },
)

/** What the protocol of the view tolerates, unless it serves with any majority. */
const toleranceOf = (survey: Survey): Pick<Roster, "tolerance"> => {
  const { members: { length }, protocol: name } = survey.view
  const protocol = protocolOf(survey, name)
  const { failOver, nodesThatMayFail } = protocol
  return goesByMajority(protocol, length) ? {} : { tolerance: { failures: nodesThatMayFail(length), failOver } }
}

/** Serves the changes that this node is asked for. While the node leads, it also promotes learners that have caught up. */
const serveChanges: (
  running: LogLayer.Running,
  views: Followed,
  survey: Effect.Effect<Survey>,
  checks: Checks,
) => Effect.Effect<ViewsService, never, Scope.Scope> = Effect.fnUntraced(
  function* (running, views, survey, checks) {
    const { log, node, settings } = running
    const waitMs = settings.electionTimeout.minMs

    /** Proposes a view. Whatever becomes of the proposal, the next survey shows it. */
    const propose = (next: View.Proposal) =>
      log.propose(Seal.make(next)).pipe(
        Effect.andThen(Stream.runHead(Stream.filter(views.changes, ({ number }) => number >= next.number))),
        Effect.catchTag("CommandTooLong", ({ message }) => new ChangeRefused({ problem: message })),
        Effect.catchTag(["ProposalTimeout", "LeaderChanged", "NoLeader", "Overloaded"], () => Effect.void),
        Effect.timeoutOption(waitMs),
      )

    const attempt = Effect.fnUntraced(function* (change: Change) {
      const { number } = yield* views.current
      const progress = (note: string, isDone = false): Progress => ({ isDone, view: number, note })
      // A majority confirms that it serves. The reports then show whether it does so in this view.
      const slot = yield* log.readIndex
      const found = yield* survey
      const isCurrent = [...found.reports.values()].some(({ chosen, view }) => view === number && chosen >= slot)
      if (!isCurrent || (yield* views.current).number !== number) return progress("waiting for the next view to start")
      const step = yield* unlessHindered(plan(found, change), found, checks)
      if (step._tag === "Refuse") {
        return yield* new ChangeRefused({ problem: step.note, ...step.code && { code: step.code } })
      }
      if (step._tag === "Done") return progress(step.note, true)
      if (step._tag === "Seal") yield* propose(step.next)
      return isBegun(found.view, change) ? { ...progress(step.note), isBegun: true } : progress(step.note)
    })

    // A node that makes a large snapshot may miss one survey, so a refusal has to hold twice.
    const advance = (change: Change) => Effect.catchTag(attempt(change), "ChangeRefused", () => attempt(change))

    const promoteOne = Effect.gen(function* () {
      if (!Option.contains(yield* log.leader, node.id)) return
      const found = yield* survey
      const steps = yield* Effect.forEach(
        found.view.learners,
        (learner) => unlessHindered(promote(found, learner), found, checks),
        { concurrency: "unbounded" },
      )
      const step = steps.find((step) => step._tag === "Seal")
      if (step !== undefined) yield* Effect.catch(propose(step.next), ({ message }) => Effect.logWarning(message))
    })
    const someLearner = Stream.runHead(Stream.filter(views.changes, ({ learners }) => learners.length > 0))
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(someLearner, Effect.delay(promoteOne, waitMs))))

    const roster = Effect.map(survey, (found): Roster => ({
      view: found.view,
      leader: found.leader,
      seenBy: node.id,
      nodes: [...whereMembersRun(found), ...found.view.learners].map((contact) => healthOf(found, contact)),
      ...toleranceOf(found),
    }))
    return { ...views, advance, roster }
  },
)
