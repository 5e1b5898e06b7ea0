/**
 * The standard worlds of consensus on a single value.
 *
 * @module
 */
import type { Schema } from "effect"
import { majority } from "../../../model/Quorum.ts"
import { Decided, Learn, Propose } from "../../../protocols/consensus/messages.ts"
import { receiverOf, type Roles } from "../../../protocols/Roles.ts"
import { defaultTimeouts } from "../../../protocols/Timeouts.ts"
import type { Role } from "../../../role/Role.ts"
import { emittedIn, sentIn } from "../../explore/Event.ts"
import * as Model from "../../explore/Model.ts"
import { always, sometimes, type View } from "../../explore/Property.ts"
import {
  askedAtStart,
  type Common,
  everyTimer,
  freeOf,
  outageOf,
  type ProgressMeasure,
  restarting,
  urgentMessages,
  world,
  type WorldConfig,
  type Worlds,
  worstNetwork,
} from "./WorldConfig.ts"

interface Values {
  readonly values: ReadonlySet<Schema.Json>
}

/** Records every value that a node has reported as decided. */
const decided: Model.History<Values> = {
  initial: { values: new Set() },
  record: ({ values }, event) => {
    const reports = [...emittedIn(event, Decided), ...sentIn(event, Decided).map(({ message }) => message)]
    return { values: new Set([...values, ...reports.map(({ value }) => value)]) }
  },
}

const isDecided = ({ history }: View<Values>): boolean => history.values.size > 0

const decision: ProgressMeasure<Values> = { what: "a value is decided", count: ({ values }) => values.size }

/** What the worlds of one protocol are made of. */
interface Parts {
  readonly roles: ReadonlyArray<Role>
  readonly proposer: Role
  readonly learner: Role
  /** The roles of a node at which a client waits for the decision. */
  readonly listening: ReadonlyArray<Role>
  readonly proposal: (node: string, value: string) => Model.Client
  /** Each value, proposed at these nodes in turn. */
  readonly proposals: (nodes: ReadonlyArray<string>) => ReadonlyArray<Model.Client>
  /** All members, of which these listen, and what that leaves out. */
  readonly heardAt: (nodes: ReadonlyArray<string>) => Model.World["nodes"]
  readonly unheard: (nodes: ReadonlyArray<string>) => ReadonlyArray<string>
  readonly common: Common<Values>
}

const partsOf = ({ makeRoles }: Roles, { claims, first, members, second, values }: WorldConfig): Parts => {
  const roles = makeRoles({ size: members.length, quorums: majority(members.length), patience: defaultTimeouts })
  const [proposer, learner] = [receiverOf(roles, Propose({ value: null })), receiverOf(roles, Learn({}))]
  const listening = roles.map((role) => role === learner ? askedAtStart(role, () => [Learn({})]) : role)
  // A learner that keeps nothing on disk only listens. Where no client waits, it would multiply the states for nothing.
  const silent = roles.filter((role) => role !== learner || role === proposer || role.durable.length > 0)
  const proposal = (node: string, value: string) =>
    Model.client(value, { node, role: proposer, message: Propose({ value }) })
  const proposals = (nodes: ReadonlyArray<string>) =>
    values.map((value, i) => proposal(nodes[i % nodes.length] ?? first, value))
  const heardAt = (nodes: ReadonlyArray<string>) => ({
    ...Model.everywhere(members, ...silent),
    ...Model.everywhere(nodes, ...listening),
  })
  const common = {
    ...worstNetwork(claims),
    nodes: heardAt([first, second]),
    timers: everyTimer(roles, 0),
    history: decided,
    properties: [
      always<Values>("agreement: only one value is decided", ({ history }) => history.values.size <= 1),
      always<Values>(
        "validity: only a proposed value is decided",
        ({ history }) => Array.from(history.values).every((one) => values.some((value) => value === one)),
      ),
      sometimes("a value is decided", isDecided),
    ],
  }
  const unheard = (nodes: ReadonlyArray<string>) =>
    silent.length < roles.length && members.length > nodes.length ? [`learners besides ${nodes.join(" and ")}`] : []
  return { roles, proposer, learner, listening, proposal, proposals, heardAt, unheard, common }
}

/** The standard worlds of consensus. */
export const ofConsensus = (protocol: Roles, config: WorldConfig): Worlds => {
  const { crashes, first, last, members, second, values } = config
  const { common, heardAt, learner, listening, proposal, proposals, proposer, roles, unheard } = partsOf(
    protocol,
    config,
  )
  const outage = outageOf(config, roles)
  const standard = [
    world(`A value is decided ${outage.about}.`, {
      ...outage.world,
      nodes: Model.everywhere(members, ...listening),
      // A client repeats its request until it has the answer.
      clients: members.map((node) => ({ ...proposal(node, "x"), times: 2, when: outage.asks(node) })),
      history: decided,
      properties: outage.goals("a value is decided", isDecided),
    }),
    world(
      `Two nodes propose different values, and ${last} may crash and restart.`,
      restarting(last, crashes, decision, {
        ...common,
        name: "duel",
        takesCommands: true,
        clients: proposals([first, second]),
        ...urgentMessages({ local: true }),
      }),
      unheard([first, second]),
    ),
    world(
      "One node proposes different values, and may crash and restart in between.",
      restarting(first, crashes, decision, {
        ...common,
        name: "comeback",
        takesCommands: true,
        // One learner is enough to see two values, since it restarts too.
        nodes: heardAt([first]),
        clients: proposals([first]),
        // The node's own acceptor must be able to miss a message, or it would remind the proposer of its first value.
        ...urgentMessages({ local: false, roles: learner === proposer ? [] : [learner] }),
      }),
      unheard([first]),
    ),
    world("Two nodes propose different values, and each timer of one may fire once.", {
      ...common,
      name: "timers",
      takesCommands: true,
      network: "ordered",
      clients: proposals([first, second]),
      ...urgentMessages({ local: true, roles: roles.length > 1 ? [learner] : [] }),
      timers: everyTimer(roles, { [first]: 1 }),
    }, unheard([first, second])),
  ]
  const free = freeOf(config, {
    nodes: Model.everywhere(members, ...listening),
    clients: members.flatMap((node) => values.map((value) => proposal(node, value))),
    history: decided,
    properties: common.properties,
  })
  return { standard, free }
}
