/**
 * The standard worlds of a replicated log.
 *
 * @module
 */
import { Effect, Equal, Schema } from "effect"
import { majority, type Quorums } from "../../../model/Quorum.ts"
import type { Engine, Replaceable } from "../../../protocols/log/Engine.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Propose, ReadIndex } from "../../../protocols/log/messages.ts"
import { PreCandidate } from "../../../protocols/log/state.ts"
import { cancelTimer } from "../../../role/Command.ts"
import { ignore, type Role } from "../../../role/Role.ts"
import { CachedPredicate } from "../../explore/CachedPredicate.ts"
import * as Layout from "../../explore/Layout.ts"
import { InvalidModel } from "../../explore/Layout.ts"
import * as Model from "../../explore/Model.ts"
import { sometimes, type View } from "../../explore/Property.ts"
import { Walker } from "../../explore/Walker.ts"
import {
  again,
  compaction,
  confined,
  isHeartbeat,
  proposalsOf,
  proposersAt,
  skippingPreVotes,
  small,
  wipeable,
} from "../log.ts"
import {
  isAnswered,
  isDecided,
  leadersIn,
  type LogHistory,
  logHistory,
  ofDecisions,
  ofReads,
  ofSnapshots,
  reaches,
  takesOver,
} from "../logProperties.ts"
import {
  askedAtStart,
  client,
  freeOf,
  outageOf,
  type ProgressMeasure,
  restarting,
  type StandardWorld,
  urgentMessages,
  world,
  type WorldConfig,
  type WorldDefinition,
  type Worlds,
  worstNetwork,
} from "./WorldConfig.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The situations in which a log must stay safe. One world with every fault would be far too large, so each has a few.

/** What sets a world of a log apart. */
interface Scenario {
  readonly name: string
  readonly about: string
  /** Whether `Size.commands` says how many commands compete. Default: false. */
  readonly takesCommands?: boolean
  /** The commands that wait at each node when it starts. */
  readonly commands: ReadonlyArray<readonly [node: string, command: string]>
  /** The commands that clients send to the first leader, at any moment. Default: none. */
  readonly requests?: ReadonlyArray<string>
  /**
   * How often the election timer of each node may fire. Default: once at the first leader, before it has heard of
   * another, and once at the next node.
   */
  readonly elections?: { readonly [node: string]: number }
  /** How often each of the other timers may fire. Default: never. */
  readonly timers?: number
  /** The nodes at which heartbeats arrive. They make a world much larger. Default: none. */
  readonly heartbeats?: ReadonlyArray<string>
  /** The nodes at which every message arrives at once. Default: none. */
  readonly prompt?: ReadonlyArray<string>
  /** How many slots one message may hold. Default: all. */
  readonly maxTransfer?: number
  /** The node that may move the first slot into a snapshot, at any moment after deciding it. */
  readonly compacts?: string
  /** The node that may crash and restart. */
  readonly restarts?: string
  /** The nodes that clients ask for a read index, one after the other. The last read follows a decision. */
  readonly readers?: ReadonlyArray<string>
  /** The node that may lose its disk. */
  readonly wiped?: string
  /** Whether a second node must be able to lead. Default: false. */
  readonly takesOver?: boolean
  /** Default: majorities. */
  readonly quorums?: Quorums
}

/** The node that leads after the first leader's time is over. */
const successorOf = ({ claims, first, second }: WorldConfig): string => claims.failOver ? second : first

/** The last of several commands waits at the successor, and the others at the first leader. */
const inTurn = (config: WorldConfig): Scenario["commands"] =>
  config.values.map((
    command,
    i,
    { length },
  ) => [i > 0 && i === length - 1 ? successorOf(config) : config.first, command])

function* electionScenarios(config: WorldConfig): Generator<Scenario> {
  const { first, members, second, values } = config
  yield {
    name: "takeover",
    takesCommands: true,
    about: "Two nodes time out at any moment, while commands wait.",
    commands: inTurn(config),
    heartbeats: [first],
    takesOver: successorOf(config) !== first && config.claims.firstLeader !== "nobody",
  }
  yield {
    name: "backlog",
    takesCommands: true,
    about: `The node ${second} lags and times out, and each message holds one slot. The others get messages at once.`,
    commands: [...values.map((command) => [first, command] as const), [successorOf(config), "more"]],
    maxTransfer: 1,
    prompt: members.filter((node) => node !== second),
  }
  yield {
    name: "timers",
    about: "One command waits, and every timer may fire once.",
    commands: [[first, "x"]],
    elections: { [first]: 1 },
    timers: 1,
    heartbeats: members,
  }
  yield {
    name: "snapshot",
    about: `Two nodes time out, and ${first} may compact a slot that ${second} lacks. The others get messages at once.`,
    commands: [[first, "x"], [successorOf(config), "y"]],
    compacts: first,
    heartbeats: members,
    prompt: members.filter((node) => node !== second),
  }
}

function* crashScenarios(config: WorldConfig): Generator<Scenario> {
  const { crashes, first, last, members, second, values } = config
  if (crashes === 0) return
  yield {
    name: "follower-crash",
    takesCommands: true,
    about: `Two nodes time out while commands wait, and ${last} crashes and restarts.`,
    commands: inTurn(config),
    restarts: last,
  }
  yield {
    name: "leader-crash",
    takesCommands: true,
    about: `The leader gets commands, and may crash and lead again. Only ${second} gets its messages late.`,
    commands: [],
    requests: values,
    elections: { [first]: 1 + crashes },
    restarts: first,
    prompt: members.filter((node) => node !== second),
  }
  yield {
    name: "late-answers",
    about: `The leader gets one command, and may crash and lead again. It and ${second} get their messages late.`,
    commands: [],
    requests: ["x"],
    elections: { [first]: 1 + crashes },
    restarts: first,
    prompt: members.filter((node) => node !== first && node !== second),
  }
}

function* readScenarios(config: WorldConfig): Generator<Scenario> {
  const { claims: { failOver }, first, last } = config
  yield {
    name: "old-reads",
    about: "A client reads twice at the first leader, while another node times out.",
    commands: [[successorOf(config), "x"]],
    readers: [first, first],
  }
  yield {
    name: "new-reads",
    about: `A client reads at a leader that may have ${
      failOver ? "taken over" : "restarted"
    }. ${last} gets messages at once.`,
    commands: [[first, "x"]],
    readers: [successorOf(config)],
    prompt: [last],
    ...!failOver && { restarts: first },
  }
}

/** The scenarios that the claims of a protocol call for. */
function* scenariosOf(protocol: LogProtocol, config: WorldConfig): Generator<Scenario> {
  const { first, last, members: { length }, second } = config
  yield* electionScenarios(config)
  yield* crashScenarios(config)
  if (protocol.reads !== "none") yield* readScenarios(config)
  const phase1 = protocol.leastToElect?.(length) ?? 1
  if (protocol.flexibleQuorums && phase1 < majority(length).phase1) {
    yield {
      name: "quorums",
      takesCommands: true,
      about:
        `A quorum of ${phase1} elects. Two nodes time out, ${second} may crash, and ${last} gets messages at once.`,
      commands: inTurn(config),
      restarts: second,
      prompt: [last],
      quorums: { phase1, phase2: length - phase1 + 1 },
    }
  }
  if (protocol.disksThatMayBeLost(length) > 0 && last !== first) {
    yield {
      name: "lost-disk",
      about: `The node ${last} loses its disk and rejoins, while others time out.`,
      commands: [[first, "x"]],
      // If it stood for election, it would need a second nonce to tell the votes for its two lives apart.
      ...last === second && { elections: { [first]: 1 } },
      wiped: last,
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Makes a world of each scenario.

/** What a log achieves. */
export const decision: ProgressMeasure<LogHistory> = {
  what: "a slot is decided",
  count: ({ decisions }) => decisions.length,
}

/** Whether a replica holds its elections as the common parts of logs do. Only then can a world skip their first phase. */
const hasPreVotes = ({ fields: { mode } }: Role): boolean =>
  mode !== undefined && Schema.is(mode)(PreCandidate({ nonce: 0, agreed: [] }))

/** A replica that stands only in the first election. Apart from the names of the nodes, little is lost by that. */
const firstOnly = (replica: Role<Replaceable>, { ballotOf }: Engine): Role<Replaceable> => ({
  ...replica,
  *handle(state, stimulus, context) {
    const next = yield* replica.handle(state, stimulus, context) ?? ignore(state)
    if (ballotOf(next, context).round > 0 && replica.timers.includes("Election")) yield* cancelTimer("Election")
    return next
  },
})

/** A replica at which these commands wait. After a restart they are different ones. */
const withProposals = (replica: Role<Replaceable>, commands: ReadonlyArray<string>): Role<Replaceable> =>
  askedAtStart(replica, (state, context) => {
    const isNew = Equal.equals(state, replica.initial(context))
    return proposalsOf(isNew ? commands : commands.map(again))
  })

/** Clients that read one after the other. The last one waits for a decision, since only then can its read be stale. */
const readersOf = (role: Role<Replaceable>, nodes: ReadonlyArray<string>): ReadonlyArray<Model.Client> =>
  nodes.map((node, request) =>
    Model.client(`read ${request + 1}`, {
      node,
      role,
      message: ReadIndex({ client, request, askedMs: 0 }),
      when: ({ history: { decisions, reads } }: View<LogHistory>) =>
        (request === 0 || isAnswered(reads[request - 1])) && (request < nodes.length - 1 || decisions.length > 0),
    })
  )

/** The timers of the common parts of logs that never begin an election. */
const routine = ["Heartbeat", "Lease", "Rejoin"]

/** The network and the timers of a scenario. */
const conditionsOf = (
  { claims, first, second }: WorldConfig,
  role: Role,
  { elections, prompt = [], timers = 0, wiped }: Scenario,
): Pick<WorldDefinition, "network" | "timely" | "urgent" | "urgentOnes" | "timers"> => {
  // An election of the protocol's own may begin with any timer, and no phase of it can be skipped. It is too large for
  // a network that reorders.
  const hasOwnElection = claims.failOver && !hasPreVotes(role) && elections === undefined
  const firingsOf = (timer: string): Model.Firings => {
    if (timer === "Election") return elections ?? { [first]: 1, [second]: 1 }
    return hasOwnElection && !routine.includes(timer) ? { [second]: 1 } : timers
  }
  return {
    ...worstNetwork(claims),
    // A replica that rejoins tells repeated answers from new ones by a nonce, and a small world has only one nonce.
    ...(hasOwnElection || wiped !== undefined) && { network: "ordered" },
    ...(hasOwnElection || prompt.length > 0) && urgentMessages({ local: true, nodes: prompt }),
    timers: Object.fromEntries(role.timers.map((timer) => [timer, firingsOf(timer)])),
  }
}

/** On how many disks a decision must be, for the protocol to survive what it claims. */
const copiesOf = ({ nodesThatMayFail }: LogProtocol, size: number): number => Math.min(nodesThatMayFail(size) + 1, size)

/** What the replicas of a scenario never get or do. */
function* omissionsOf(
  { first, members }: WorldConfig,
  { elections, heartbeats = [] }: Scenario,
  skipsPreVotes: boolean,
) {
  const unheard = members.filter((node) => !heartbeats.includes(node))
  yield "forwarded requests"
  if (unheard.length > 0) yield `heartbeats to ${unheard.join(", ")}`
  if (skipsPreVotes) yield "pre-votes"
  if (elections === undefined) yield `elections that node ${first} begins after the first round`
}

const staged = (protocol: LogProtocol, config: WorldConfig, scenario: Scenario): StandardWorld => {
  const { crashes, first, members } = config
  const { commands, compacts, elections, heartbeats = [], readers = [], requests = [], restarts, wiped } = scenario
  const { maxTransfer = 10, quorums = majority(members.length) } = scenario
  const options = { ...small, maxPending: commands.length + requests.length + readers.length, maxTransfer, quorums }
  const engine = protocol.engineOf(options)
  const { role } = engine
  const skipsPreVotes = protocol.failOver && hasPreVotes(role)
  const replicaAt = (node: string) => {
    const isLost = heartbeats.includes(node) ? () => false : isHeartbeat
    const eager = confined(skipsPreVotes ? skippingPreVotes(role) : role, () => true, isLost)
    const replica = withProposals(
      node === first && elections === undefined ? firstOnly(eager, engine) : eager,
      commands.flatMap(([at, command]) => at === node ? [command] : []),
    )
    return node === wiped ? wipeable(replica, protocol.engineOf({ ...options, rejoin: true }).role) : replica
  }
  const proposed = [...requests, ...commands.flatMap(([, command]) => [command, again(command)])]
  const copies = scenario.quorums?.phase2 ?? copiesOf(protocol, members.length)
  const definition = {
    name: scenario.name,
    takesCommands: scenario.takesCommands === true,
    nodes: Object.fromEntries(members.map((node) => [node, [replicaAt(node)]])),
    ...conditionsOf(config, role, scenario),
    clients: [...proposersAt(first, role, requests), ...readersOf(role, readers)],
    actions: compacts === undefined ? [] : [compaction(role, { [compacts]: 1 })],
    history: logHistory,
    properties: [
      ...ofDecisions(engine, proposed, copies),
      ...readers.length > 0 ? ofReads : [],
      ...scenario.takesOver === true ? [takesOver] : [],
      ...compacts === undefined ? [] : [
        ...ofSnapshots(role),
        reaches(`${compacts} makes a snapshot`, engine, compacts, ({ snapshot }) => snapshot.end > 0),
      ],
      ...wiped === undefined ? [] : [reaches(`${wiped} rejoins`, engine, wiped, ({ hasRejoined }) => hasRejoined)],
    ],
  }
  return world(
    scenario.about,
    restarts === undefined ? definition : restarting(restarts, crashes, decision, definition),
    [...omissionsOf(config, scenario, skipsPreVotes)],
  )
}

/** The first leader decides a command, nodes stop for good, and the others must decide another one. */
const progress = (protocol: LogProtocol, config: WorldConfig): StandardWorld => {
  const { first, members } = config
  const { role } = protocol.engineOf({ ...small, quorums: majority(members.length) })
  const outage = outageOf(config, [role])
  const message = Propose({ client, request: 1, command: "y" })
  const isFirstAlone = ({ history }: View<LogHistory>) =>
    protocol.firstLeader === "nobody" || leadersIn(history).every((node) => node === first)
  return world(`Commands are decided ${outage.about}.`, {
    ...outage.world,
    nodes: { ...Model.everywhere(members, role), [first]: [withProposals(role, ["x"])] },
    clients: members.map((node) => Model.client("y", { node, role, message, when: outage.asks(node) })),
    history: logHistory,
    // Otherwise the first leader might be replaced before it stops, and then nobody would have to take over.
    constraint: (view) =>
      (outage.stopped(view) === 0 || isDecided("x")(view)) && (outage.isFull(view) || isFirstAlone(view)),
    properties: outage.goals("a command is decided", isDecided("y")),
  })
}

/** The replicas as they are, with a client for each command at each node. */
const free = (protocol: LogProtocol, config: WorldConfig): StandardWorld => {
  const { members, values } = config
  const maxPending = members.length * values.length
  const engine = protocol.engineOf({ ...small, maxPending, quorums: majority(members.length) })
  const { role } = engine
  return freeOf(config, {
    nodes: Model.everywhere(members, role),
    clients: members.flatMap((node) => proposersAt(node, role, values)),
    history: logHistory,
    properties: ofDecisions(engine, values, copiesOf(protocol, members.length)),
  })
}

/** Leaders without end. A message holds one slot, so a leader may be replaced when it has copied a part of its log. */
const endless = (protocol: LogProtocol, config: WorldConfig): ReadonlyArray<StandardWorld> => {
  const { claims, crashes, members, values } = config
  const options = { ...small, maxPending: values.length + 1, maxTransfer: 1, quorums: majority(members.length) }
  const engine = protocol.engineOf(options)
  const { role } = engine
  const skipsPreVotes = protocol.failOver && hasPreVotes(role)
  const leftOut = ["forwarded requests", ...skipsPreVotes ? ["pre-votes"] : []]
  const common = {
    ...worstNetwork(claims),
    takesCommands: true,
    nodes: Model.everywhere(members, confined(skipsPreVotes ? skippingPreVotes(role) : role, () => true, () => false)),
    clients: members.flatMap((node) => proposersAt(node, role, values)),
    history: logHistory,
    properties: [
      ...ofDecisions(engine, values, copiesOf(protocol, members.length)),
      ...protocol.failOver && members.length > 1 ? [takesOver] : [],
    ],
  }
  const readers = (protocol.reads === "none" ? [] : [...members, ...members]).map((node, request) =>
    Model.client(`read ${request + 1}`, { node, role, message: ReadIndex({ client, request, askedMs: 0 }) })
  )
  return [
    world("Any node may time out again and again, and each message holds one slot.", {
      ...common,
      name: "elections",
    }, [...leftOut, "crashes"]),
    world("Any node may time out, compact its log and restart again and again, while clients ask any node.", {
      ...common,
      name: "mixed",
      faults: crashes === 0 ? {} : { restarts: Infinity },
      clients: [...common.clients, ...readers],
      actions: [compaction(role, Object.fromEntries(members.map((node) => [node, Infinity])))],
      properties: [
        ...common.properties,
        ...readers.length > 0 ? ofReads : [],
        ...ofSnapshots(role),
        sometimes("a node makes a snapshot", ({ states }) => states(role).some(({ snapshot }) => snapshot.end > 0)),
      ],
    }, leftOut),
  ]
}

/** The members that lead in every way in which the world can start. */
const leadersAtStart = (walker: Walker<LogHistory>, members: ReadonlyArray<string>): ReadonlyArray<string> => {
  const { steps } = walker.starts()
  return members.filter((node) => {
    const leads = ({ history }: View<LogHistory>) => leadersIn(history).includes(node)
    const cached = new CachedPredicate(walker.tables, `whether ${node} leads`, leads)
    return steps.length > 0 && steps.every(({ row }) => cached.holds(row))
  })
}

/**
 * Finds a log in which another member leads from the start than its claims say. Its worlds would give every node the
 * wrong part.
 *
 * Returns the problem and its cure. An invalid model is left for its search to report.
 */
export const problemWithLeader = (
  world: Model.Model,
  { claims, first, members }: WorldConfig,
): Effect.Effect<string | undefined> =>
  Effect.gen(function* () {
    if (claims.firstLeader === "nobody") return undefined
    const model: Model.Model<LogHistory> = { ...world, history: logHistory }
    const leaders = leadersAtStart(new Walker(model, yield* Layout.make(model)), members)
    const rival = leaders.find((node) => node !== first)
    if (rival === undefined) return undefined
    return leaders.length > 1
      ? `${leaders.join(" and ")} lead from the start: let only one member lead, or claim firstLeader: "nobody"`
      : `${rival} leads from the start, and not ${first}: claim firstLeader: ${members.indexOf(rival)}`
  }).pipe(
    Effect.catchTag("InvalidModel", () => Effect.undefined),
    Effect.catchDefect((defect) => defect instanceof InvalidModel ? Effect.undefined : Effect.die(defect)),
  )

export const ofLog = (protocol: LogProtocol, config: WorldConfig): Worlds => {
  const opening = progress(protocol, config)
  return {
    standard: [opening, ...Array.from(scenariosOf(protocol, config), (scenario) => staged(protocol, config, scenario))],
    free: free(protocol, config),
    endless: endless(protocol, config),
    problem: problemWithLeader(opening, config),
  }
}
