/**
 * The views of a deployed node. They also refuse changes that cannot work over a real network, or during an upgrade.
 *
 * @module
 */
import { Effect, Layer, Stream } from "effect"
import { counted } from "../../internal/counted.ts"
import * as Location from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { type Change, ChangeRefused, type Health, type Progress, type Roster } from "../../model/Reconfiguration.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { wasListed } from "../../protocols/reconfiguration/plan.ts"
import { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import { Views } from "../../protocols/Views.ts"
import { askStatus, type Reach } from "./lookUp.ts"
import { Members, removal } from "./Members.ts"

const isUsable = (address: string): boolean => {
  const location = Location.parse(address)
  if (location === undefined || Location.format(location) !== address) return false
  const { clientPort, host, peerPort } = location
  return /^[\w.:[\]-]{1,253}$/.test(host) && clientPort !== peerPort &&
    [clientPort, peerPort].every((port) => port > 0 && URL.canParse(`ws://${host}:${port}`))
}

/** An address of the right shape has its brackets already. */
const hintOn = (address: string): string => Location.parse(address) === undefined ? Location.hintOn(address) : ""

const checkAddress = (change: Change): Effect.Effect<void, ChangeRefused> =>
  !("address" in change) || isUsable(change.address) ? Effect.void : new ChangeRefused({
    problem: `"${change.address}" is not an address. Write HOST:PEER-PORT:CLIENT-PORT, with two different ports` +
      hintOn(change.address),
  })

/** Any new view ends all nodes whose members are fixed. So the only change that may start one removes the last of them. */
const checkUpgrade = (change: Change, outdated: ReadonlyArray<NodeId>): Effect.Effect<void, ChangeRefused> => {
  if (outdated.every((node) => change._tag === "Remove" && change.node === node)) return Effect.void
  const cure = outdated.length === 1
    ? `Upgrade or remove ${outdated.join()} first`
    : `Upgrade ${outdated.join(", ")} first; only the last of them can be removed instead`
  return new ChangeRefused({ problem: `the cluster has nodes of a version whose members are fixed. ${cure}` })
}

/**
 * Says so if a removal found nothing to do. It still succeeds, so that scripts may repeat it. The views refuse a likely
 * typo, but take short names such as `d` and `dd` for different ones.
 */
const withHint = (progress: Progress, name: NodeId, view: View.View): Progress => {
  if (!progress.isDone || View.lists(view, name) || wasListed(view, name)) return progress
  const close = View.namesOf(View.nodesOf(view)).filter((node) =>
    Math.abs(node.length - name.length) === 1 && (node.includes(name) || name.includes(node))
  )
  const hint = close.length === 0 ? "" : `. Did you mean ${close.join(" or ")}?`
  return { ...progress, note: `${progress.note}. No node ${name} was listed, so nothing was removed${hint}` }
}

const describe = ({ learners, members, number, protocol }: View.View): string =>
  `view ${number}: ${protocol}, members ${View.namesOf(members).join(", ")}` +
  (learners.length === 0 ? "" : `; learners ${View.namesOf(learners).join(", ")}`)

/** Adds the checks. It says why a node is refused, logs each new view, and passes it on to the address book. */
export const layer: Layer.Layer<Views, never, Views | Members | ReplicatedLog> = Layer.effect(
  Views,
  Effect.gen(function* () {
    const views = yield* Views
    const { readIndex } = yield* ReplicatedLog
    const members = yield* Members
    const { book, refusalOf, self } = members
    // Later views admit no such node. A name that is used again must not inherit the version of its last node.
    const outdated = Effect.suspend(() => book.view.number === 1 ? members.outdated : Effect.succeed([]))
    const enter = Effect.fnUntraced(function* (view: View.View) {
      book.enter(view)
      yield* Effect.logInfo(describe(view))
      if (!View.lists(book.view, self.id)) yield* Effect.logWarning(removal)
    })
    yield* Effect.forkScoped(Stream.runForEach(Stream.filter(views.changes, ({ number }) => number > 1), enter))
    const advance = Effect.fnUntraced(function* (change: Change) {
      yield* checkAddress(change)
      // A node that is cut off may not know of an upgrade.
      if ((yield* outdated).length > 0) yield* readIndex
      yield* checkUpgrade(change, yield* outdated)
      const progress = yield* views.advance(change)
      if (change._tag === "Remove") return withHint(progress, change.node, book.view)
      if (progress.isBegun !== true || !("node" in change)) return progress
      const refusal = yield* refusalOf(change.node)
      return refusal === undefined
        ? progress
        : { ...progress, note: `waiting for ${change.node} to be admitted: ${refusal}` }
    })
    const explained = Effect.fnUntraced(function* (health: Health, { leader }: Roster): Effect.fn.Return<Health> {
      if ((yield* outdated).includes(health.node)) return { ...health, state: "not upgraded" }
      // Without a leader, nobody knows how much such a node lacks. It may be empty.
      if (health.state === "in sync" && !health.votes && leader === null) return { ...health, state: "catching up" }
      const problem = health.state === "away" ? yield* refusalOf(health.node) : undefined
      return problem === undefined ? health : { ...health, problem }
    })
    const roster: typeof views.roster = Effect.gen(function* () {
      const plain = yield* views.roster
      return { ...plain, nodes: yield* Effect.forEach(plain.nodes, (health) => explained(health, plain)) }
    })
    return { ...views, advance, roster }
  }),
)

/**
 * Asks a learner for its status. Returns what it lacks, or `undefined` once it has applied the slots below `decided`.
 *
 * One with other services can hold the log and still stop at one of its entries. As a member, it would then count
 * against the majority.
 */
export const obstacleOf = (reach: Reach) => (learner: View.Contact, decided: Slot): Effect.Effect<string | undefined> =>
  Effect.match(askStatus(learner, reach, ({ applied }) => applied < decided), {
    onFailure: (problem) => `waiting for ${learner.node} to answer at its port for clients (${problem}): see its log`,
    onSuccess: ({ applied }) =>
      applied >= decided
        ? undefined
        : `${learner.node} is applying the log: ${counted(decided - applied, "slot")} to go`,
  })
