/**
 * Carries out changes of a cluster. It keeps no state: the view says how far a change has come, so any member can take
 * the next step.
 *
 * @module
 */
import { Effect, Option, Random, type Scope, Stream } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { type Change, ChangeRefused, type Progress, type Roster } from "../../model/Reconfiguration.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import type { InvalidNode } from "../../runtime/Node.ts"
import type { Running } from "../log/layer.ts"
import { Signal } from "../Signal.ts"
import type { ViewsService } from "../Views.ts"
import { goesByMajority } from "./claims.ts"
import { Poll, Report } from "./messages.ts"
import { isBegun, type Plan, plan, promote } from "./plan.ts"
import * as Seal from "./seal.ts"
import { healthOf, protocolOf, type Survey, whereMembersRun } from "./survey.ts"

type Followed = Pick<ViewsService, "current" | "changes">

/** See `Options` in `layer.ts`. */
interface Checks {
  readonly obstacleOf: (learner: View.Contact, decided: Slot) => Effect.Effect<string | undefined>
  readonly objectionTo: (next: View.Proposal) => Effect.Effect<string | undefined>
}

/** Makes an effect that asks all nodes of the view for a report. It waits for the shortest election timeout at most. */
const makeSurvey = Effect.fnUntraced(
  function* ({ log, node, role, settings }: Running, { current }: Followed, protocols: Survey["protocols"]) {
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
export const make: (
  running: Running,
  views: Followed,
  protocols: Survey["protocols"],
  checks: Checks,
) => Effect.Effect<ViewsService, InvalidNode, Scope.Scope> = Effect.fnUntraced(
  function* (running, views, protocols, checks) {
    const { log, node, settings } = running
    const survey = yield* makeSurvey(running, views, protocols)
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
      if (step._tag === "Refuse") return yield* new ChangeRefused({ problem: step.note })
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
