/**
 * Small worlds for the commit protocols. `p1` begins one transaction, and each resource votes as it likes.
 *
 * @module
 */
import { checkOptions, type Forms } from "../../../internal/options.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { BeginCommit, Vote } from "../../../protocols/commit/messages.ts"
import type { State } from "../../../protocols/commit/participating.ts"
import * as PaxosCommit from "../../../protocols/paxos-commit/roles.ts"
import { makeSite } from "../../../protocols/three-phase-commit/Site.ts"
import { makeCoordinator, makeParticipant } from "../../../protocols/two-phase-commit/roles.ts"
import * as Role from "../../../role/Role.ts"
import type { AnyProgram, StepContext } from "../../../role/Step.ts"
import * as Model from "../../explore/Model.ts"
import { always, leadsTo, type Property, sometimes } from "../../explore/Property.ts"

/** A small world for any commit protocol. */
export interface World extends Pick<Model.World, "faults" | "timers"> {
  /** The number of participants, named `p1`, `p2`, … Default: 2. */
  readonly participants?: number
  /**
   * - `"unreliable"` (the default) loses, duplicates, reorders and delays messages without limit.
   * - `"timely"` delivers each message before any timeout, unless its sender or its receiver crashes.
   * - `"lossy"` delivers each message before any timeout, or never.
   */
  readonly network?: "unreliable" | "timely" | "lossy"
  /** Whether to check that no running participant stays in doubt for ever. Default: false. */
  readonly live?: boolean
  /** Whether every resource votes yes, and at once. Default: false. */
  readonly unanimous?: boolean
}

const forms: Forms<World> = {
  participants: "number",
  network: ["timely", "unreliable", "lossy"],
  live: "boolean",
  unanimous: "boolean",
  faults: "object",
  timers: "object",
}

/** The node that has just crashed, and whether only crashes have lost messages so far. */
export interface Losses {
  readonly crashed: string | null
  readonly areByCrashes: boolean
}

/** A crash may take any of the node's messages with it, and so interrupt a broadcast. */
const losses: Model.History<Losses> = {
  initial: { crashed: null, areByCrashes: true },
  record: (history, event) => {
    if ("node" in event) return { ...history, crashed: event.node }
    if (event._tag !== "Lost") return event.stimulus._tag === "Start" ? history : { ...history, crashed: null }
    const { from, to } = event.envelope
    return { ...history, areByCrashes: from.node === history.crashed || to.node === history.crashed }
  },
}

const networkOf = (
  { faults = {}, network = "unreliable" }: World,
): Omit<Model.Definition<Losses>, "name" | "nodes" | "properties"> => {
  if (network === "unreliable") return { network: "set", faults }
  const lossy = { network: "multiset", timely: true, faults: { loss: Infinity, ...faults } } as const
  return network === "lossy" ? lossy : { ...lossy, history: losses, constraint: ({ history }) => history.areByCrashes }
}

/** The explorer has no clock, so any timeout will do. */
const timeout = "1 second"

const names = (letter: string, count: number) =>
  Array.from({ length: count }, (_, index) => NodeId.make(`${letter}${index + 1}`))

type Participant = Role.Role<State>

const safety = (role: Participant): ReadonlyArray<Property> => {
  const never = (name: string, other: State["status"]) =>
    always(name, ({ states }) => {
      const all = states(role).map(({ status }) => status)
      return !(all.includes("committed") && all.includes(other))
    })
  return [
    never("agreement: no participant commits while another aborts", "aborted"),
    never("validity: no participant commits unless all are prepared", "working"),
    sometimes("all participants commit", ({ states }) => states(role).every(({ status }) => status === "committed")),
  ]
}

const liveness = (role: Participant, node: string): Property =>
  leadsTo(
    `${node} does not stay in doubt`,
    ({ state }) => state(role, node).status === "prepared",
    ({ down, state }) => down(node) || state(role, node).status !== "prepared",
  )

const voting = (role: Participant, vote: Vote["vote"]) => (state: State, context: StepContext): AnyProgram<State> =>
  role.handle(state, { _tag: "Message", message: Vote({ vote }) }, context) ?? Role.ignore(state)

/** A resource votes at any time. After a restart, it may vote no without a request. */
const votes = (role: Participant): ReadonlyArray<Model.Action> => [
  Model.action("VoteYes", role, voting(role, "yes"), { when: ({ asked }) => asked !== null }),
  Model.action("VoteNo", role, voting(role, "no"), { when: ({ status }) => status === "working", optional: true }),
]

/** A participant whose resource says yes within the step that asks it. */
const votingYes = (role: Participant): Participant => ({
  ...role,
  *handle(before, stimulus, context) {
    const state = yield* role.handle(before, stimulus, context) ?? Role.ignore(before)
    return state.asked === null ? state : yield* voting(role, "yes")(state, context)
  },
})

const modelOf = (
  name: string,
  world: World,
  participant: Participant,
  coordinators: Model.World["nodes"],
): Model.Model<Losses> => {
  const { live = false, timers = {}, unanimous = false } = world
  const role = unanimous ? votingYes(participant) : participant
  const participants = names("p", world.participants ?? 2)
  const message = BeginCommit({ parts: participants.map((node) => ({ node, work: null })) })
  return {
    name,
    nodes: { ...coordinators, ...Model.everywhere(participants, role) },
    ...networkOf(world),
    timers,
    clients: [Model.client("shop", { node: "p1", role, message })],
    actions: unanimous ? [] : votes(role),
    fairness: { actions: "weak", messages: "weak", timers: "strong" },
    properties: [...safety(role), ...live ? participants.map((node) => liveness(role, node)) : []],
  }
}

/** A world for two-phase commit. Roles that you give replace the real ones. */
export interface TwoPhaseWorld extends World {
  readonly coordinator?: typeof makeCoordinator
  readonly participant?: typeof makeParticipant
}

/** Two-phase commit, with its coordinator on `c1`. */
export const twoPhase = (
  name: string,
  options: TwoPhaseWorld = {},
): Model.Model<Losses> => {
  checkOptions(
    "CommitWorlds.twoPhase",
    options,
    { ...forms, coordinator: "function", participant: "function" },
    "misspellings",
  )
  const { coordinator = makeCoordinator, participant = makeParticipant, ...world } = options
  return modelOf(name, world, participant(NodeId.make("c1"), timeout), { c1: [coordinator(timeout)] })
}

/** A world for three-phase commit. A role that you give replaces the real one. */
export interface ThreePhaseWorld extends World {
  readonly site?: typeof makeSite
}

/** Three-phase commit, which `p1` coordinates. */
export const threePhase = (name: string, options: ThreePhaseWorld = {}): Model.Model<Losses> => {
  checkOptions("CommitWorlds.threePhase", options, { ...forms, site: "function" }, "misspellings")
  const { site = makeSite, ...world } = options
  return modelOf(name, world, site(timeout), {})
}

/** A world for Paxos Commit. A role that you give replaces the real one. */
export interface PaxosWorld extends World {
  readonly acceptor?: typeof PaxosCommit.makeAcceptor
}

/** Paxos Commit, with the coordinators `c1`, `c2` and `c3`. */
export const paxos = (name: string, options: PaxosWorld = {}): Model.Model<Losses> => {
  checkOptions("CommitWorlds.paxos", options, { ...forms, acceptor: "function" }, "misspellings")
  const { acceptor = PaxosCommit.makeAcceptor, ...world } = options
  const coordinators = names("c", 3)
  const nodes = Model.everywhere(coordinators, PaxosCommit.makeLeader(coordinators, timeout), acceptor(coordinators))
  return modelOf(name, world, PaxosCommit.makeParticipant(coordinators, timeout), nodes)
}
