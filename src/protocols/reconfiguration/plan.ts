/**
 * Works out the next step of a change from the current view and the health of its nodes.
 *
 * Safety does not depend on this file: the log may seal a view with any successor. It keeps the cluster available, by
 * proposing only views in which enough members are up and hold the state, by the claims of their protocol.
 *
 * The view may hold the first half of an earlier change. A plan corrects that half where the new change contradicts it,
 * or refuses. It never removes a member that the new change does not name.
 *
 * @module
 */
import { counted } from "../../internal/counted.ts"
import { violated } from "../../internal/invariant.ts"
import { isOneTypoApart } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Change, Health } from "../../model/Reconfiguration.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import { problemWithSize } from "../Claims.ts"
import { maxNodes, maxVacated } from "../limits.ts"
import { goesByMajority, type Known, takesNoneBack } from "./claims.ts"
import type { Report } from "./state.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The state of a cluster, as one node finds it by asking all nodes of its view.

/** The answers to one poll. */
export interface Survey {
  readonly view: View.View
  readonly leader: NodeId | null
  /** All slots below this one were decided when the node asked. */
  readonly decided: Slot
  /** The reports of the nodes that answered in time. Each node has one, however often it answered. */
  readonly reports: ReadonlyMap<NodeId, Report>
  /** The protocols that the node knows. */
  readonly protocols: ReadonlyArray<Known>
}

/** A protocol that the node knows, such as that of its view. */
export const protocolOf = ({ protocols }: Pick<Survey, "protocols">, name: string): Known =>
  protocols.find((known) => known.name === name) ?? violated(`the node does not know the protocol "${name}"`)

/** A node that is in sync lacks at most this many slots. Under load, some are always on their way. */
const maxLag = 128

export const healthOf = ({ decided, reports, view }: Survey, { address, node }: View.Contact): Health => {
  const report = reports.get(node)
  if (report === undefined) return { node, address, state: "away", votes: false, lag: null }
  const lag = Math.max(0, decided - report.chosen)
  const state = report.view >= view.number && lag <= maxLag ? "in sync" : "catching up"
  // A learner of this view may vote in another one.
  const votes = report.votes && View.find(view.members, node) !== undefined
  return { node, address, state, votes, lag }
}

/**
 * The members, at the addresses where they say they run. An operator may have edited an address in the settings, and in
 * view 1 all addresses come from there. A member that still runs at an address that the cluster has left is not
 * believed.
 */
export const whereMembersRun = ({ reports, view }: Survey): ReadonlyArray<View.Member> =>
  view.members.map((member) => {
    const address = reports.get(member.node)?.address
    return address === undefined || View.hasLeft(view, { node: member.node, address }) ? member : { ...member, address }
  })

// ---------------------------------------------------------------------------------------------------------------------
// The steps of each change.

/** The next step of a change. */
export type Plan =
  | { readonly _tag: "Done" | "Wait"; readonly note: string }
  | { readonly _tag: "Refuse"; readonly note: string; readonly code?: "NoProtocol" }
  | { readonly _tag: "Seal"; readonly note: string; readonly next: View.Proposal }

const done = (note: string): Plan => ({ _tag: "Done", note })
const wait = (note: string): Plan => ({ _tag: "Wait", note })
const refuse = (note: string): Plan => ({ _tag: "Refuse", note })
const noProtocol = (note: string): Plan => ({ _tag: "Refuse", note, code: "NoProtocol" })

const list = (contacts: ReadonlyArray<View.Contact>): string => View.namesOf(contacts).join(", ")

const without = <A extends View.Contact>(contacts: ReadonlyArray<A>, name: NodeId | null): ReadonlyArray<A> =>
  contacts.filter(({ node }) => node !== name)

const isMember = ({ members }: View.Proposal, node: NodeId | null): boolean => View.find(members, node) !== undefined

/** The members and learners, at the addresses where the next view will record them. */
const nodesOf = (survey: Survey): ReadonlyArray<View.Contact> => [...whereMembersRun(survey), ...survey.view.learners]

/** The members that run at another address than the view records. */
const editedIn = (survey: Survey): ReadonlyArray<View.Member> =>
  whereMembersRun(survey).filter(({ address, node }) => View.find(survey.view.members, node)?.address !== address)

/** The view after this one. */
const successor = (survey: Survey, goal: View.Proposal, candidate: NodeId): View.Proposal => {
  const { reports, view } = survey
  const isLeft = ({ address, node }: View.Contact) => View.find(View.nodesOf(goal), node)?.address !== address
  // View 1 has the addresses from this node's settings. It may reach the others by a way that only it knows.
  const held = view.number === 1 ? whereMembersRun(survey) : [...View.nodesOf(view), ...editedIn(survey)]
  return {
    ...goal,
    number: view.number + 1,
    members: goal.members.map((member) => ({ ...member, disk: reports.get(member.node)?.disk ?? member.disk })),
    // A replacement ends with the member. Otherwise it would remove the next node of that name.
    learners: goal.learners.map((one) => isMember(goal, one.replaces) ? one : { ...one, replaces: null }),
    candidate,
    vacated: [...view.vacated, ...held].filter(isLeft).slice(-maxVacated),
  }
}

/** Proposes the view with these changes, if enough of its members are in sync. One that is `moving` counts as away. */
const seal = (survey: Survey, changes: Partial<View.Proposal>, note: string, moving?: NodeId): Plan => {
  const { leader, view } = survey
  const reports = new Map([...survey.reports].filter(([node]) => node !== moving))
  const goal = { ...view, members: whereMembersRun(survey), ...changes }
  const health = goal.members.map((member) => healthOf({ ...survey, reports }, member))
  const inState = (state: Health["state"]) => health.filter((node) => node.state === state)
  const [ready, away] = [inState("in sync"), inState("away")]
  const protocol = protocolOf(survey, goal.protocol)
  const misfit = problemWithSize(protocol, health.length)
  if (misfit !== undefined) return refuse(misfit)
  const head = protocol.failOver || typeof protocol.firstLeader !== "number" ? undefined : health[protocol.firstLeader]
  if (head?.state === "away") {
    return refuse(`${protocol.name} has no fail-over, and its leader ${head.node} would be away. First start it`)
  }
  const needed = health.length - protocol.nodesThatMayFail(health.length)
  const need = `a cluster of ${list(health)} needs ${counted(needed, "member")} to serve`
  if (health.length - away.length < needed) {
    return refuse(
      `${need}, and ${list(away)} would be away. ` +
        (protocol.nodesThatMayFail(health.length + 2) === 0
          ? "First start or remove the members that are away"
          : "First start, replace or remove the members that are away, or add another one"),
    )
  }
  const candidate = View.find(ready, leader) ?? ready.find(({ votes }) => votes) ?? ready[0]
  if (candidate === undefined || ready.length < (goesByMajority(protocol, health.length) ? needed : 1)) {
    return wait(`waiting for ${list(inState("catching up"))} to catch up, because ${need}`)
  }
  return { _tag: "Seal", note, next: successor(survey, goal, candidate.node) }
}

/** Records addresses that were edited in the settings, so that clients and new nodes find those members. */
const recordAddresses = (survey: Survey): Plan | undefined => {
  const [edited] = survey.view.number === 1 ? [] : editedIn(survey)
  return edited && seal(survey, {}, `recording that ${edited.node} runs at ${edited.address}`)
}

/** Waits until a node runs at its address, and has caught up. */
const awaitNode = (survey: Survey, contact: View.Contact): Plan | undefined => {
  const { address, node } = contact
  const report = survey.reports.get(node)
  if (report === undefined) return wait(`waiting for ${node} to start at ${address}`)
  if (View.hasLeft(survey.view, { node, address: report.address })) {
    return wait(`waiting for ${node} to start at ${address}. It still runs at ${report.address}: restart it`)
  }
  if (healthOf(survey, contact).state === "in sync") return undefined
  const howFar = report.copied === null
    ? `${counted(Math.max(0, survey.decided - report.chosen), "slot")} to go`
    : `${report.copied} % of the snapshot copied`
  return wait(`${node} is catching up: ${howFar}`)
}

/** Makes a learner a member once it has caught up. */
export const promote = (survey: Survey, learner: View.Learner): Plan => {
  const { address, node, replaces } = learner
  const members = [...without(whereMembersRun(survey), replaces), { node, address, disk: 0 }]
  return awaitNode(survey, learner) ??
    seal(survey, { members, learners: without(survey.view.learners, node) }, `${node} has caught up`)
}

/** Whether a node of this name was in the cluster, as far as the view remembers. */
export const wasListed = ({ founders, vacated }: View.View, node: NodeId): boolean =>
  founders.includes(node) || View.find(vacated, node) !== undefined

/** Refuses a name that the cluster has never had, and that resembles one of its nodes. */
const misspelled = (view: View.View, name: NodeId): Plan | undefined => {
  const meant = View.lists(view, name) || wasListed(view, name) ? [] : meantBy(name, View.nodesOf(view))
  if (meant.length === 0) return undefined
  return refuse(`the cluster has no node ${name}. Did you mean ${View.namesOf(meant).join(" or ")}?`)
}

const unknown = (view: View.View, name: NodeId): Plan =>
  misspelled(view, name) ?? refuse(`${name} is not a member. Name one of ${list(view.members)}`)

const taken = (contacts: ReadonlyArray<View.Contact>, address: string): Plan | undefined => {
  const other = contacts.find((contact) => contact.address === address)
  return other &&
    refuse(`${address} is the address of ${other.node}. Choose another one, or remove ${other.node} first`)
}

/** Refuses a change that counts on a member which a learner is about to replace. */
const beingReplaced = ({ learners }: View.View, member: NodeId): Plan | undefined => {
  const node = learners.find(({ replaces }) => replaces === member)?.node
  return node && refuse(`${node} is joining to replace ${member}. First remove ${node}, or add it to keep both`)
}

const remove = (survey: Survey, node: NodeId): Plan => {
  const { view } = survey
  if (!View.lists(view, node)) {
    return misspelled(view, node) ?? done(`${node} is not in the cluster; the members are ${list(view.members)}`)
  }
  const members = without(whereMembersRun(survey), node)
  if (members.length === 0) {
    return refuse(`${node} is the last member, and holds the only copy of the data. Add another first`)
  }
  return seal(survey, { members, learners: without(view.learners, node) }, `removing ${node}`)
}

/** The node to add is a member already. An earlier change may have brought it in, in place of another member or of none. */
const confirm = (survey: Survey, { address, node, replaces }: View.Learner, member: View.Member): Plan => {
  const { view } = survey
  if (address !== member.address && address !== View.find(view.members, node)?.address) {
    return refuse(`the cluster already has a node ${node}, at ${member.address}. Move it, or choose another name`)
  }
  const members = `the members are ${list(view.members)}`
  if (replaces !== null && View.lists(view, replaces)) {
    return refuse(
      `${node} is a member already, so it cannot replace ${replaces}; ${members}. ` +
        `To do without ${replaces}, remove it`,
    )
  }
  return (replaces === null ? undefined : misspelled(view, replaces)) ?? beingReplaced(view, node) ??
    done(`${node} is a member; ${members}`)
}

/** Lists a learner. It takes the place of any learner that has its name, or that was to replace the same member. */
const enlist = (survey: Survey, learner: View.Learner): Plan => {
  const { view } = survey
  const { address, node, replaces } = learner
  if (replaces !== null && !isMember(view, replaces)) return unknown(view, replaces)
  const rivals = without(view.learners, node).filter((other) => replaces !== null && other.replaces === replaces)
  const others = without(view.learners, node).filter((other) => !rivals.includes(other))
  if (view.members.length + others.length >= maxNodes && replaces === null) {
    return refuse(`a cluster has at most ${maxNodes} nodes. Remove one first`)
  }
  const growth = [...others, learner].filter(({ replaces }) => replaces === null).length
  const misfit = problemWithSize(protocolOf(survey, view.protocol), view.members.length + growth)
  if (misfit !== undefined) return refuse(misfit)
  const earlier = View.find(view.learners, node)
  const note = [
    earlier === undefined ? `adding ${node} as a learner` : `the learner ${node} is now to run at ${address}`,
    ...earlier === undefined || earlier.replaces === replaces ? [] : [`and to replace ${replaces ?? "no member"}`],
    ...rivals.length === 0 ? [] : [`in place of the learner ${list(rivals)}`],
  ].join(", ")
  return taken([...without(whereMembersRun(survey), replaces), ...others], address) ??
    seal(survey, { learners: [...others, learner] }, note)
}

/** The learner of the view, if it joins as asked. The member that it was to replace may have been removed meanwhile. */
const joining = (view: View.View, { address, node, replaces }: View.Learner): View.Learner | undefined => {
  const isGone = replaces !== null && !View.lists(view, replaces) && wasListed(view, replaces)
  const learner = View.find(view.learners, node)
  const fits = learner?.replaces === replaces || (isGone && learner?.replaces === null)
  return fits && learner.address === address ? learner : undefined
}

const add = (survey: Survey, asked: View.Learner): Plan => {
  const member = View.find(whereMembersRun(survey), asked.node)
  if (member !== undefined) return confirm(survey, asked, member)
  const learner = joining(survey.view, asked)
  return learner === undefined ? enlist(survey, asked) : recordAddresses(survey) ?? promote(survey, learner)
}

/** Gives a node an address at which it does not run yet. */
const relocate = (survey: Survey, { address, node }: View.Contact): Plan => {
  const { members, learners } = survey.view
  const isThere = survey.reports.get(node)?.address === address
  const needsAll = protocolOf(survey, survey.view.protocol).nodesThatMayFail(members.length) === 0
  if (!isThere && isMember(survey.view, node) && needsAll) {
    return refuse(
      `a cluster of ${list(members)} cannot serve while ${node} moves. Replace ${node} with a new node, ` +
        "or stop it and change its address in the settings (docs/members.md#another-address)",
    )
  }
  const moved = <A extends View.Contact>(one: A): A => one.node === node ? { ...one, address } : one
  const changes = { members: whereMembersRun(survey).map(moved), learners: learners.map(moved) }
  // The others stop talking to the old address, so the node counts as away until it runs at the new one.
  const moving = isThere ? undefined : node
  return taken(nodesOf(survey), address) ?? seal(survey, changes, `moving ${node} to ${address}`, moving)
}

/** Names the new disk of a member that its protocol does not take back. It copies the state in the next view. */
const reinstate = (survey: Survey, node: NodeId): Plan | undefined => {
  const { members, protocol } = survey.view
  const [member, report] = [View.find(members, node), survey.reports.get(node)]
  if (member === undefined || report === undefined || report.disk === member.disk) return undefined
  const isSidelined = takesNoneBack(protocolOf(survey, protocol), members.length)
  return isSidelined ? seal(survey, {}, `giving ${node} a vote on its new disk`) : undefined
}

const move = (survey: Survey, contact: View.Contact): Plan => {
  const { view } = survey
  const { address, node } = contact
  const known = View.find(nodesOf(survey), node)
  if (known === undefined) return unknown(view, node)
  const step = beingReplaced(view, node) ?? (known.address === address ? undefined : relocate(survey, contact)) ??
    recordAddresses(survey) ?? reinstate(survey, node) ?? awaitNode(survey, known)
  if (step !== undefined) return step
  // Nobody has voted in a new view, so a member that lost its disk need not wait for answers from all others there.
  const lacksVote = isMember(view, node) && !healthOf(survey, known).votes
  return lacksVote ? seal(survey, {}, `${node} has caught up`) : done(`${node} runs at ${address}`)
}

/** Refuses a protocol unless every node can run it. One that cannot would stop as it enters the view. */
const unfit = (
  { reports, view }: Survey,
  { isCommon, name, problem }: Pick<Known, "isCommon" | "name" | "problem">,
): Plan | undefined => {
  if (problem !== undefined) return refuse(problem)
  const nodes = View.nodesOf(view)
  const lacking = nodes.filter(({ node }) => !(reports.get(node)?.protocols?.includes(name) ?? isCommon))
  const silent = lacking.filter(({ node }) => !reports.has(node))
  if (silent.length > 0) return refuse(`${list(silent)} may not know ${name}. First start or remove what is away`)
  return lacking.length === 0 ? undefined : noProtocol(
    `${list(lacking)} cannot run ${name}. First give all nodes the same program and settings`,
  )
}

const changeProtocol = (survey: Survey, protocol: string): Plan => {
  const { protocols, reports, view } = survey
  if (protocol === view.protocol) return done(`the cluster runs ${protocol}`)
  const known = protocols.find(({ name }) => name === protocol)
  if (known === undefined) {
    const ofOthers = [...reports.values()].flatMap((report) => report.protocols ?? [])
    const names = new Set([
      ...protocols.flatMap(({ name, problem }) => problem === undefined ? [name] : []),
      ...ofOthers,
    ])
    const meant = [...names].find((name) => isOneTypoApart(name, protocol))
    const hint = meant === undefined ? "" : `. Did you mean ${meant}?`
    return (names.has(protocol) ? unfit(survey, { name: protocol, isCommon: false, problem: undefined }) : undefined) ??
      noProtocol(`there is no protocol "${protocol}". Choose from ${[...names].join(", ")}${hint}`)
  }
  return unfit(survey, known) ?? seal(survey, { protocol }, `changing from ${view.protocol} to ${protocol}`)
}

const towards = (survey: Survey, change: Change): Plan => {
  switch (change._tag) {
    case "Add":
      return add(survey, { node: change.node, address: change.address, replaces: null })
    case "Replace": {
      const { address, node, old } = change
      return old === node ? move(survey, change) : add(survey, { node, address, replaces: old })
    }
    case "Remove":
      return remove(survey, change.node)
    case "Move":
      return move(survey, change)
    case "Protocol":
      return changeProtocol(survey, change.protocol)
  }
}

/** Whether the view holds the first step of a change that has several. Only another change can take that step back. */
export const isBegun = (view: View.View, change: Change): boolean => {
  if (change._tag === "Remove" || change._tag === "Protocol") return false
  const { address, node } = change
  const isMove = change._tag === "Move" || (change._tag === "Replace" && change.old === node)
  if (isMove || isMember(view, node)) return View.find(View.nodesOf(view), node)?.address === address
  return joining(view, { node, address, replaces: change._tag === "Replace" ? change.old : null }) !== undefined
}

/** The next step towards a change. */
export const plan = (survey: Survey, change: Change): Plan => {
  const step = towards(survey, change)
  // Without this, two running commands that contradict each other would correct each other for ever.
  const isOverruled = "isBegun" in change && change.isBegun && !isBegun(survey.view, change) && step._tag !== "Done"
  return isOverruled ? refuse("a later change has overruled it. Repeat it if you still want it") : step
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds the node or the protocol that an operator probably meant by an unknown name.

/** Shorter names differ by one character without any mistake, like `a` and `b`. */
const minTypoLength = 3

/** The nodes that have this name in another case, or as their host. If there are none, those that are one typo away. */
export const meantBy = (name: string, nodes: ReadonlyArray<View.Contact>): ReadonlyArray<View.Contact> => {
  const typed = name.toLowerCase()
  const same = nodes.filter(({ address, node }) => node.toLowerCase() === typed || address.startsWith(`${name}:`))
  return same.length > 0
    ? same
    : nodes.filter(({ node }) =>
      Math.max(node.length, name.length) >= minTypoLength && isOneTypoApart(node.toLowerCase(), typed)
    )
}
