/**
 * The standard worlds of consensus on a single value.
 *
 * @module
 */
import type { Schema } from "effect"
import { majority } from "../../../model/Quorum.ts"
import { Decided, Learn, Propose } from "../../../protocols/consensus/messages.ts"
import { patience, receiverOf, type Roles } from "../../../protocols/Roles.ts"
import * as Model from "../../explore/Model.ts"
import { emittedIn, sentIn } from "../../explore/narrow.ts"
import { always, sometimes, type View } from "../../explore/Property.ts"
import { askedAtStart } from "./asked.ts"
import { type Cast, everyTimer, isLocal, isLocalOrFor, type StandardWorld, world, worstNetwork } from "./Cast.ts"
import { outageOf } from "./outage.ts"

type Values = ReadonlySet<Schema.Json>

/** Records every value that a node has reported as decided. */
const decided: Model.History<Values> = {
  initial: new Set(),
  record: (values, event) => {
    const reports = [...emittedIn(event, Decided), ...sentIn(event, Decided).map(({ message }) => message)]
    return reports.length === 0 ? values : new Set([...values, ...reports.map(({ value }) => value)])
  },
}

const isDecided = ({ history }: View<Values>): boolean => history.size > 0

/** The standard worlds of consensus. */
export const ofConsensus = ({ makeRoles }: Roles, cast: Cast): ReadonlyArray<StandardWorld> => {
  const { claims, crashes, first, last, members, second, values } = cast
  const roles = makeRoles({ size: members.length, quorums: majority(members.length), patience })
  const [proposer, learner] = [receiverOf(roles, Propose({ value: null })), receiverOf(roles, Learn({}))]
  const listening = roles.map((role) => role === learner ? askedAtStart(role, () => [Learn({})]) : role)
  // A learner that keeps nothing on disk only listens. Where no client waits, it would multiply the states for nothing.
  const silent = roles.filter((role) => role !== learner || role === proposer || role.durable.length > 0)
  const proposal = (node: string, value: string) =>
    Model.client(value, { node, role: proposer, message: Propose({ value }) })
  const proposals = (nodes: ReadonlyArray<string>) =>
    values.map((value, i) => proposal(nodes[i % nodes.length] ?? first, value))
  const common = {
    ...worstNetwork(claims),
    nodes: { ...Model.everywhere(members, ...silent), ...Model.everywhere([first, second], ...listening) },
    timers: everyTimer(roles, 0),
    urgent: isLocal,
    history: decided,
    properties: [
      always<Values>("agreement: only one value is decided", ({ history }) => history.size <= 1),
      always<Values>(
        "validity: only a proposed value is decided",
        ({ history }) => Array.from(history).every((one) => values.some((value) => value === one)),
      ),
      sometimes("a value is decided", isDecided),
    ],
  }
  const outage = outageOf(cast, roles)
  return [
    world(`A value is decided ${outage.about}.`, {
      ...outage.world,
      nodes: Model.everywhere(members, ...listening),
      // A client repeats its request until it has the answer.
      clients: members.map((node) => ({ ...proposal(node, "x"), times: 2, when: outage.asks(node) })),
      history: decided,
      properties: outage.goals("a value is decided", isDecided),
    }),
    world(`Two nodes propose different values, and ${last} may crash and restart.`, {
      ...common,
      name: "duel",
      clients: proposals([first, second]),
      faults: { restarts: { times: crashes, nodes: [last] } },
    }),
    world("One node proposes different values, and may crash and restart in between.", {
      ...common,
      name: "comeback",
      clients: proposals([first]),
      // The node's own acceptor must be able to miss a message, or it would remind the proposer of its first value.
      urgent: ({ to }) => learner !== proposer && to.role === learner.name,
      faults: { restarts: { times: crashes, nodes: [first] } },
    }),
    world("Two nodes propose different values, and each timer of one may fire once.", {
      ...common,
      name: "timers",
      network: "ordered",
      clients: proposals([first, second]),
      urgent: isLocalOrFor(learner, roles),
      timers: everyTimer(roles, { [first]: 1 }),
    }),
  ]
}
