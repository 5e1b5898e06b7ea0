/**
 * Small worlds for Paxos, with every fault that it claims to tolerate.
 *
 * @module
 */
import { Schema } from "effect"
import { checkOptions, type Forms } from "../../../internal/options.ts"
import { majority, type Quorums } from "../../../model/Quorum.ts"
import {
  type Acceptances,
  agree,
  atLeast,
  chosen,
  type IsQuorum,
  record,
  valid,
} from "../../../protocols/paxos/invariants.ts"
import { Propose } from "../../../protocols/paxos/messages.ts"
import { Acceptor, makeLearner, makeProposer } from "../../../protocols/paxos/roles.ts"
import { defaultTimeouts } from "../../../protocols/Timeouts.ts"
import * as Model from "../../explore/Model.ts"
import { always, eventually, type Property, sometimes } from "../../explore/Property.ts"

const isAcceptorState = Schema.is(Acceptor.state)

/** Records every proposal that acceptors accept, for Paxos' own acceptor and for any with the same state. */
export const acceptances: Model.History<Acceptances> = {
  initial: {},
  record: (history, event) =>
    event._tag === "Handled" && isAcceptorState(event.after) && event.after.accepted !== null
      ? record(history, event.self.node, event.after.accepted)
      : history,
}

/** The safety of Paxos: at most one value is chosen, and only a proposed one. Some behaviour must choose a value. */
export const safety = (
  isQuorum: IsQuorum,
  proposed: ReadonlyArray<Schema.Json>,
): ReadonlyArray<Property<Acceptances>> => [
  always("agreement: only a single value is chosen", ({ history }) => agree(chosen(history, isQuorum))),
  always("validity: only a proposed value is chosen", ({ history }) => valid(chosen(history, isQuorum), proposed)),
  sometimes("some value is chosen", ({ history }) => chosen(history, isQuorum).length > 0),
]

/** A small world for Paxos. */
export interface World {
  /** The number of acceptors, named `a1`, `a2`, … Default: 3. */
  readonly acceptors?: number
  /** Default: majorities. */
  readonly quorums?: Quorums
  /** The proposals of clients, each made once. Default: `x` to `p1` and `y` to `p2`. */
  readonly proposals?: ReadonlyArray<{ readonly to: string; readonly value: Schema.Json }>
  /** How many retries the proposers may make, in total. Default: 0. */
  readonly retries?: number
  /** Default: one node may crash and restart, once. */
  readonly faults?: Model.Faults
  /** Roles to explore instead of the real ones. */
  readonly acceptor?: typeof Acceptor
  readonly proposer?: typeof makeProposer
}

const forms: Forms<World> = {
  acceptors: "number",
  quorums: "object",
  proposals: "array",
  retries: "number",
  faults: "object",
  acceptor: "object",
  proposer: "function",
}

const names = (letter: string, count: number) => Array.from({ length: count }, (_, index) => `${letter}${index + 1}`)

/**
 * Duelling proposers, on a network that loses, duplicates and reorders messages. Checks that at most one value is
 * chosen, and only a proposed one.
 */
export const duel = (name: string, options: World = {}): Model.Model<Acceptances> => {
  checkOptions("PaxosWorlds.duel", options, forms, "misspellings")
  const {
    acceptor = Acceptor,
    acceptors = 3,
    faults = { restarts: 1 },
    proposals = [{ to: "p1", value: "x" }, { to: "p2", value: "y" }],
    proposer = makeProposer,
    quorums = majority(acceptors),
    retries = 0,
  } = options
  const role = proposer(quorums, defaultTimeouts)
  return Model.make({
    name,
    nodes: {
      ...Model.everywhere(proposals.map(({ to }) => to), role),
      ...Model.everywhere(names("a", acceptors), acceptor),
    },
    network: "set",
    faults,
    timers: { Retry: retries },
    clients: proposals.map(({ to, value }) =>
      Model.client(String(value), { node: to, role, message: Propose({ value }) })
    ),
    history: acceptances,
    properties: safety(atLeast(quorums.phase2), proposals.map(({ value }) => value)),
    symmetry: [names("a", acceptors)],
  })
}

/** Adds a learner to a world. Checks that the learner decides only the chosen value. */
export const overheard = (
  model: Model.Model<Acceptances>,
  quorums: Quorums = majority(3),
): Model.Model<Acceptances> => {
  const learner = makeLearner(quorums, defaultTimeouts.poll)
  const learned = always<Acceptances>("a learner decides only a chosen value", (view) => {
    const { mode } = view.state(learner, "l")
    return mode._tag === "Learning" || chosen(view.history, atLeast(quorums.phase2)).includes(mode.value)
  })
  return { ...model, nodes: { ...model.nodes, l: [learner] }, properties: [...model.properties, learned] }
}

/**
 * A single proposer on a reliable network, with a learner on the same node. One acceptor may stop. Checks that the
 * proposer always finishes.
 */
export const progress = (name: string, acceptors = 3): Model.Model<undefined> => {
  const quorums = majority(acceptors)
  const proposer = makeProposer(quorums, defaultTimeouts)
  const learner = makeLearner(quorums, defaultTimeouts.poll)
  return Model.make({
    name,
    nodes: { p: [proposer, learner], ...Model.everywhere(names("a", acceptors), Acceptor) },
    network: "multiset",
    faults: { stops: { times: 1, nodes: names("a", acceptors) } },
    timers: { Retry: 0, Poll: 0 },
    clients: [Model.client("x", { node: "p", role: proposer, message: Propose({ value: "x" }) })],
    properties: [eventually("the proposer is done", (view) => view.state(proposer, "p").mode._tag === "Done")],
    symmetry: [names("a", acceptors)],
  })
}
