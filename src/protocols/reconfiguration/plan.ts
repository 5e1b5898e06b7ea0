/**
 * Works out the next step of a change from the current view and the health of its nodes.
 *
 * Safety does not depend on this file: the log may seal a view with any successor. It keeps the cluster available, by
 * proposing only views in which a majority is up and holds the state.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import type { Change, Health } from "../../model/Reconfiguration.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import type { Report } from "./messages.ts"

/** The state of a cluster, as one node has found it. */
export interface Survey {
  readonly view: View.View
  readonly leader: NodeId | null
  /** All slots below this one were decided when the node asked. */
  readonly decided: Slot
  /** The reports of the nodes that answered in time. */
  readonly reports: ReadonlyMap<NodeId, Report>
}

/** The next step of a change. */
export type Plan =
  | { readonly _tag: "Done" | "Wait" | "Refuse"; readonly note: string }
  | { readonly _tag: "Seal"; readonly note: string; readonly next: View.Proposal }

/** A node that is in sync lacks at most this many slots. Under load, some are always on their way. */
const maxLag = 128

/** The most members and learners of a view. */
const maxNodes = 25

/** How many vacated addresses a view remembers. */
const maxVacated = 64

const done = (note: string): Plan => ({ _tag: "Done", note })
const wait = (note: string): Plan => ({ _tag: "Wait", note })
const refuse = (note: string): Plan => ({ _tag: "Refuse", note })

const list = (contacts: ReadonlyArray<View.Contact>): string => View.namesOf(contacts).join(", ")

const without = <A extends View.Contact>(contacts: ReadonlyArray<A>, name: NodeId | null): ReadonlyArray<A> =>
  contacts.filter(({ node }) => node !== name)

/** The health of a node, by its report. */
export const healthOf = ({ decided, reports, view }: Survey, { address, node }: View.Contact): Health => {
  const report = reports.get(node)
  if (report === undefined) return { node, address, state: "away", votes: false, lag: null }
  const lag = Math.max(0, decided - report.chosen)
  const state = report.view >= view.number && lag <= maxLag ? "in sync" : "catching up"
  return { node, address, state, votes: report.votes, lag }
}

/** Proposes the view with these changes, if a majority of its members is in sync. */
const seal = (survey: Survey, changes: Partial<View.Proposal>, note: string): Plan => {
  const { leader, reports, view } = survey
  const goal = { ...view, ...changes }
  const health = goal.members.map((member) => healthOf(survey, member))
  const inState = (state: Health["state"]) => health.filter((node) => node.state === state)
  const [ready, away] = [inState("in sync"), inState("away")]
  const needed = majority(health.length).phase2
  if (health.length - away.length < needed) {
    return refuse(
      `a cluster of ${list(health)} needs ${counted(needed, "member")} to serve, and ${list(away)} would be away. ` +
        "First start, replace or remove the members that are away, or add another one",
    )
  }
  const candidate = View.find(ready, leader) ?? ready.find(({ votes }) => votes) ?? ready[0]
  if (candidate === undefined || ready.length < needed) {
    return wait(`waiting for ${list(inState("catching up"))} to catch up`)
  }
  const isLeft = ({ address, node }: View.Contact) => View.find(View.nodesOf(goal), node)?.address !== address
  const vacated = [...view.vacated, ...View.nodesOf(view)].filter(isLeft).slice(-maxVacated)
  const members = goal.members.map((member) => ({ ...member, disk: reports.get(member.node)?.disk ?? member.disk }))
  return { _tag: "Seal", note, next: { ...goal, number: view.number + 1, members, candidate: candidate.node, vacated } }
}

/** Makes a learner a member once it has caught up. */
export const promote = (survey: Survey, learner: View.Learner): Plan => {
  const { reports, view } = survey
  const { address, node, replaces } = learner
  const { lag, state } = healthOf(survey, learner)
  if (state === "away") return wait(`waiting for ${node} to start at ${address}`)
  if (state === "catching up") {
    const copied = reports.get(node)?.copied ?? null
    const howFar = copied === null ? `${counted(lag ?? 0, "slot")} to go` : `${copied} % of the snapshot copied`
    return wait(`${node} is catching up: ${howFar}`)
  }
  const members = [...without(view.members, replaces), { node, address, disk: 0 }]
  return seal(survey, { members, learners: without(view.learners, node) }, `${node} has caught up`)
}

const remove = (survey: Survey, node: NodeId): Plan => {
  const { view } = survey
  if (!View.lists(view, node)) return done(`${node} is not in the cluster; the members are ${list(view.members)}`)
  const members = without(view.members, node)
  if (members.length === 0) {
    return refuse(`${node} is the last member, and holds the only copy of the data. Add another first`)
  }
  const learners = without(view.learners, node).map((one) => one.replaces === node ? { ...one, replaces: null } : one)
  return seal(survey, { members, learners }, `removing ${node}`)
}

const unknown = (view: View.View, node: NodeId): Plan =>
  refuse(`${node} is not a member. Name one of ${list(view.members)}`)

const taken = (contacts: ReadonlyArray<View.Contact>, address: string): Plan | undefined => {
  const other = contacts.find((contact) => contact.address === address)
  return other && refuse(`${address} is the address of ${other.node}. Choose another one`)
}

const add = (survey: Survey, learner: View.Learner): Plan => {
  const { view } = survey
  const { address, node, replaces } = learner
  const nodes = View.nodesOf(view)
  const known = View.find(nodes, node)
  if (known !== undefined && known.address !== address) {
    return refuse(`the cluster already has a node ${node}, at ${known.address}. Move it, or choose another name`)
  }
  if (View.find(view.members, node) !== undefined) {
    if (replaces !== null && View.lists(view, replaces)) return remove(survey, replaces)
    return done(`${node} is a member; the members are ${list(view.members)}`)
  }
  const joining = View.find(view.learners, node)
  if (joining !== undefined) return promote(survey, joining)
  if (replaces !== null && View.find(view.members, replaces) === undefined) return unknown(view, replaces)
  if (nodes.length >= maxNodes && replaces === null) {
    return refuse(`a cluster has at most ${maxNodes} nodes. Remove one first`)
  }
  return taken(without(nodes, replaces), address) ??
    seal(survey, { learners: [...view.learners, learner] }, `adding ${node} as a learner`)
}

const move = (survey: Survey, { address, node }: View.Contact): Plan => {
  const { view } = survey
  const known = View.find(View.nodesOf(view), node)
  if (known === undefined) return unknown(view, node)
  const report = survey.reports.get(node)
  if (known.address !== address) {
    const moved = <A extends View.Contact>(one: A): A => one.node === node ? { ...one, address } : one
    // The others stop talking to the old address, so the node counts as away until it runs at the new one.
    const reports = new Map([...survey.reports].filter(([name]) => name !== node || report?.address === address))
    const changes = { members: view.members.map(moved), learners: view.learners.map(moved) }
    return taken(View.nodesOf(view), address) ?? seal({ ...survey, reports }, changes, `moving ${node} to ${address}`)
  }
  if (report === undefined) return wait(`waiting for ${node} to start at ${address}`)
  if (healthOf(survey, known).state !== "in sync") return wait(`${node} is catching up`)
  // Nobody has voted in a new view, so a member that lost its disk need not wait for answers from all others there.
  const lacksVote = !report.votes && View.find(view.members, node) !== undefined
  return lacksVote ? seal(survey, {}, `${node} has caught up`) : done(`${node} runs at ${address}`)
}

/** In view 1 each node takes the addresses from its own settings. The next view records where the nodes say they are. */
const withOwnAddresses = (survey: Survey): Survey => {
  const { reports, view } = survey
  if (view.number > 1) return survey
  const members = view.members.map((one) => ({ ...one, address: reports.get(one.node)?.address ?? one.address }))
  return { ...survey, view: { ...view, members } }
}

/** The next step towards a change. `protocols` are the names of those that the nodes know. */
export const plan = (found: Survey, change: Change, protocols: ReadonlyArray<string>): Plan => {
  const survey = withOwnAddresses(found)
  switch (change._tag) {
    case "Add":
      return add(survey, { ...change, replaces: null })
    case "Replace":
      return change.old === change.node ? move(survey, change) : add(survey, { ...change, replaces: change.old })
    case "Remove":
      return remove(survey, change.node)
    case "Move":
      return move(survey, change)
    case "Protocol": {
      const { protocol } = change
      if (protocol === survey.view.protocol) return done(`the cluster runs ${protocol}`)
      if (!protocols.includes(protocol)) {
        return refuse(`there is no protocol "${protocol}". Choose from ${protocols.join(", ")}`)
      }
      return seal(survey, { protocol }, `changing from ${survey.view.protocol} to ${protocol}`)
    }
  }
}
