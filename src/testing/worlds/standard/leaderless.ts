/**
 * The standard worlds of a log in which every member proposes.
 *
 * @module
 */
import { NodeId } from "../../../model/NodeId.ts"
import { majority } from "../../../model/Quorum.ts"
import { Slot } from "../../../model/Slot.ts"
import { contradictions, lists, undeclared } from "../../../protocols/log/leaderless.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Compact, Propose, ReadIndex, Suspect } from "../../../protocols/log/messages.ts"
import { throwFirst } from "../../../role/mistakes.ts"
import { ignore, type Role } from "../../../role/Role.ts"
import * as Model from "../../explore/Model.ts"
import { sometimes, type View } from "../../explore/Property.ts"
import {
  ofCommands,
  ofReads,
  ofSnapshots,
  partsBelow,
  reportedBy,
  type Reports,
  reportsOn,
} from "../leaderlessProperties.ts"
import { small } from "../log.ts"
import {
  client,
  everyTimer,
  freeOf,
  outageOf,
  type ProgressMeasure,
  restarting,
  type StandardWorld,
  world,
  type WorldConfig,
  type WorldDefinition,
  type Worlds,
  worstNetwork,
} from "./WorldConfig.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What clients and services ask of the replicas.

/** Each request may come at any moment, or never. */
interface Load {
  /** Different commands, each with the node that gets it. */
  readonly commands: ReadonlyArray<readonly [node: string, command: string]>
  /** The nodes that are asked for a read index once a command is decided. Default: none. */
  readonly readers?: ReadonlyArray<string>
  /** The nodes that may make a snapshot, and the slots at which it may end. Default: none. */
  readonly compacts?: { readonly nodes: ReadonlyArray<string>; readonly ends: ReadonlyArray<number> }
}

const proposer = (role: Role, [node, command]: Load["commands"][number], request: number): Model.Client =>
  Model.client(command, { node, role, message: Propose({ client, request, command }) })

const reader = (role: Role, node: string, request: number): Model.Client =>
  Model.client(`read ${request + 1}`, {
    node,
    role,
    message: ReadIndex({ client, request, askedMs: 0 }),
    when: ({ history }: View<Reports>) => history.decisions.flat(2).length > 0,
  })

/** It is an action, because a replica takes snapshots only from its own node. */
const compaction = (role: Role, nodes: ReadonlyArray<string>, end: number): Model.Action => {
  const message = Compact({ end: Slot.make(end), parts: partsBelow(end) })
  return Model.action(
    `Compact below ${end}`,
    role,
    (state, context) => role.handle(state, { _tag: "Message", message }, context) ?? ignore(state),
    {
      when: (_, { self: { node } }, { history }: View<Reports>) => {
        const { next, snapshotEnd } = reportedBy(history, node)
        return nodes.includes(node) && snapshotEnd < end && end <= next
      },
    },
  )
}

/** The members under a load, with the properties that it calls for. */
const under = (role: Role, { members }: WorldConfig, { commands, compacts, readers = [] }: Load) => {
  const proposed = commands.map(([, command]) => command)
  return {
    nodes: Model.everywhere(members, role),
    clients: [
      ...commands.map((command, request) => proposer(role, command, request)),
      ...readers.map((node, request) => reader(role, node, request)),
    ],
    actions: compacts === undefined ? [] : compacts.ends.map((end) => compaction(role, compacts.nodes, end)),
    history: reportsOn(proposed),
    properties: [...ofCommands(proposed), ...readers.length > 0 ? ofReads : [], ...compacts ? ofSnapshots : []],
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The worlds of safety. One with every fault would be far too large, so each has a few.

interface Scenario extends Load, Pick<StandardWorld, "name" | "about" | "takesCommands"> {
  /** How often the timer `Heartbeat` may fire. Default: never. */
  readonly heartbeats?: Model.Firings
  /** How often each other timer may fire. Default: never. */
  readonly timeouts?: Model.Firings
  /** Whether messages in this direction may be late. Others arrive at once. Default: all between two nodes may. */
  readonly isSlow?: (from: string, to: string) => boolean
  /** Default: the worst that the protocol tolerates. */
  readonly network?: Model.Network
  /** The node that may crash and restart. */
  readonly restarts?: string
}

/** The command of the second member waits for the slot of the first. */
const rivalsOf = ({ first, second }: WorldConfig): Load["commands"] => [[first, "x"], [second, "y"]]

function* timeoutScenarios(config: WorldConfig): Generator<Scenario> {
  const { claims, first, second } = config
  const common = { commands: rivalsOf(config), timeouts: { [second]: 1 } }
  yield {
    ...common,
    name: "timers",
    about: `Two nodes get commands, and each timer of ${second} may fire once.`,
    heartbeats: { [second]: 1 },
    isSlow: (_, to) => to === second,
    network: "ordered",
  }
  if (!claims.failOver) return
  yield {
    ...common,
    name: "late-proposer",
    about: `Two nodes get commands, and ${second} may time out before it hears from ${first}.`,
    isSlow: (from) => from === first,
  }
  yield {
    ...common,
    name: "takeover",
    about: `Two nodes get commands, and ${second} may time out while ${first} is slow.`,
    isSlow: (from, to) => from === first || to === first,
    network: "ordered",
  }
}

function* crashScenarios(config: WorldConfig): Generator<Scenario> {
  const { first, last, second, values } = config
  yield {
    name: "comeback",
    takesCommands: true,
    about: `The node ${first} gets commands, and may crash and restart.`,
    commands: values.map((command) => [first, command]),
    restarts: first,
    isSlow: (_, to) => to === second,
  }
  yield {
    name: "proposer-crash",
    about: `The nodes ${first} and ${second} get commands, and ${first} may crash and restart.`,
    commands: rivalsOf(config),
    restarts: first,
    isSlow: (_, to) => to !== last,
  }
  yield {
    name: "acceptor-crash",
    about: `Two nodes get commands, ${second} may time out, and ${last} may crash and restart.`,
    commands: rivalsOf(config),
    timeouts: { [second]: 1 },
    restarts: last,
    isSlow: (from, to) => from === first || to === first,
    network: "ordered",
  }
}

/** The scenarios that the claims of a protocol call for. */
function* scenariosOf({ reads, snapshots }: LogProtocol, config: WorldConfig): Generator<Scenario> {
  const { crashes, first, last, members, second, values } = config
  yield {
    name: "duel",
    takesCommands: true,
    about: "Different members get commands at any moment.",
    commands: members.flatMap((node, at) =>
      values.filter((_, i) => i % members.length === at).map((command) => [node, command] as const)
    ),
  }
  yield* timeoutScenarios(config)
  if (crashes > 0) yield* crashScenarios(config)
  if (reads !== "none") {
    yield {
      name: "reads",
      about: `A client reads at ${last} after a command of ${second} is decided.`,
      commands: [[second, "x"]],
      readers: [last],
    }
  }
  if (snapshots !== false) {
    yield {
      name: "snapshot",
      about: `Two nodes may compact a slot that ${second} lacks${crashes > 0 ? `, and ${first} may restart` : ""}.`,
      commands: rivalsOf(config),
      compacts: { nodes: [first, last], ends: [1] },
      heartbeats: { [second]: 1 },
      restarts: first,
      isSlow: (from, to) => from === first && to === second,
    }
  }
}

const networkOf = (
  { claims, members }: WorldConfig,
  { isSlow = () => true, network }: Scenario,
): Pick<WorldDefinition, "network" | "timely" | "urgent" | "urgentOnes"> => {
  const prompt = members.flatMap((from) =>
    members.filter((to) => to !== from && !isSlow(from, to)).map((to) => `from ${from} to ${to}`)
  )
  return {
    ...worstNetwork(claims),
    ...network && { network },
    urgent: ({ from, to }) => from.node === to.node || !isSlow(from.node, to.node),
    urgentOnes: `messages ${["within a node", ...prompt].join(", ")}`,
  }
}

const decision: ProgressMeasure<Reports> = { what: "a slot is decided", count: ({ decisions }) => decisions.length }

/** No property can look into the state. A missing copy shows only when a slot is decided anew. */
const copies = "a count of the copies of each decision"

const staged = (role: Role, config: WorldConfig, scenario: Scenario): StandardWorld => {
  const { about, heartbeats = 0, name, restarts, takesCommands = false, timeouts = 0 } = scenario
  const definition = {
    name,
    takesCommands,
    ...under(role, config, scenario),
    ...networkOf(config, scenario),
    timers: { ...everyTimer([role], timeouts), ...role.timers.includes("Heartbeat") && { Heartbeat: heartbeats } },
  }
  const faulty = restarts === undefined ? definition : restarting(restarts, config.crashes, decision, definition)
  return world(about, faulty, [copies])
}

// ---------------------------------------------------------------------------------------------------------------------
// The other worlds.

const atEach = (members: ReadonlyArray<string>, values: ReadonlyArray<string>): Load["commands"] =>
  members.flatMap((node) => values.map((value) => [node, `${value} of ${node}`] as const))

/** Nodes stop for good. Then any one member gets two commands in a row, so the second must pass the turns of all others. */
const progress = (role: Role, config: WorldConfig): StandardWorld => {
  const { claims, members } = config
  const outage = outageOf(config, [role])
  const { clients, history, nodes } = under(role, config, { commands: atEach(members, ["x", "y"]) })
  type Asked = Reports & { readonly isAsked: boolean }
  const isDue = (request: number) => (view: View<Asked>) =>
    request % 2 === 0 ? outage.isFull(view) && !view.history.isAsked : view.history.acknowledged.includes(request - 1)
  const goalsOf = (node: string, index: number) => {
    const what = `${node} gets its commands decided`
    const isServed = ({ history }: View<Asked>) => history.acknowledged.includes(2 * index + 1)
    if (members.length === 1 || claims.nodesThatMayFail(members.length) === 0) return [sometimes(what, isServed)]
    return members.filter((other) => other !== node).map((other) =>
      sometimes<Asked>(`${what} without ${other}`, (view) => view.down(other) && isServed(view))
    )
  }
  return world<Asked>(`Each member gets commands decided without commands of others, ${outage.about}.`, {
    ...outage.world,
    inTurn: true,
    nodes,
    clients: clients.map((one, request) => ({ ...one, when: isDue(request) })),
    history: {
      initial: { ...history.initial, isAsked: false },
      record: (before, event) => ({
        ...history.record(before, event),
        isAsked: before.isAsked || (event._tag === "Handled" && event.from.node === Model.environment),
      }),
    },
    properties: members.flatMap(goalsOf),
  })
}

/** The failure detector of each node may suspect each other member once. */
const suspicions = (role: Role, members: ReadonlyArray<string>): ReadonlyArray<Model.Client> =>
  !lists(role.receives, Suspect.tag)
    ? []
    : members.flatMap((node) =>
      members.filter((other) => other !== node).map((other) =>
        Model.client(`suspect ${other}`, {
          node,
          role,
          message: Suspect({ nodes: [NodeId.make(other)] }),
          optional: true,
        })
      )
    )

/** The worlds without budgets, in which each member gets each command. */
const unbounded = ({ reads, snapshots }: LogProtocol, role: Role, config: WorldConfig): Omit<Worlds, "standard"> => {
  const { claims, crashes, members, values } = config
  const commands = atEach(members, values)
  const plain = under(role, config, { commands })
  const common = { ...worstNetwork(claims), takesCommands: true }
  const mixed = under(role, config, {
    commands,
    readers: reads === "none" ? [] : [...members, ...members],
    ...snapshots !== false && { compacts: { nodes: members, ends: [1, 2, 4] } },
  })
  return {
    free: freeOf(config, { ...plain, clients: [...plain.clients, ...suspicions(role, members)] }),
    endless: [
      world(
        "Any node may time out again and again, while all get commands.",
        { ...common, ...plain, name: "timeouts" },
        [copies, "crashes"],
      ),
      world("Any node may time out and restart again and again, and gets every request that the log claims to serve.", {
        ...common,
        ...mixed,
        name: "mixed",
        faults: crashes === 0 ? {} : { restarts: Infinity },
      }, [copies]),
    ],
  }
}

/** The worlds of such a log. Throws if its claims or its role do not fit. */
export const ofLeaderless = (protocol: LogProtocol, config: WorldConfig): Worlds => {
  const { members, values } = config
  const role = protocol.makeReplica({ ...small, maxPending: values.length + 2, quorums: majority(members.length) })
  throwFirst([...contradictions(protocol), ...undeclared(protocol, role)])
  return {
    standard: [
      progress(role, config),
      ...Array.from(scenariosOf(protocol, config), (one) => staged(role, config, one)),
    ],
    ...unbounded(protocol, role, config),
  }
}
