/**
 * Small worlds for views: the nodes `a`, `b` and `c`, and seals among their commands. The seals name any successor,
 * without a look at its health, so the worlds hold more than an operator could ask for.
 *
 * @module
 */
import { Equal, type Schema } from "effect"
import { checkOptions, type Forms } from "../../../internal/options.ts"
import * as Log from "../../../model/Log.ts"
import { NodeId } from "../../../model/NodeId.ts"
import * as View from "../../../model/View.ts"
import { Decided } from "../../../protocols/log/events.ts"
import { agree, type Decisions, record } from "../../../protocols/log/invariants.ts"
import { makeReplica } from "../../../protocols/reconfiguration/Replica.ts"
import * as Seal from "../../../protocols/reconfiguration/seal.ts"
import type { Cluster, Protocol } from "../../../protocols/reconfiguration/Setup.ts"
import { Entered, type State } from "../../../protocols/reconfiguration/state.ts"
import { cancelTimer } from "../../../role/Command.ts"
import * as Message from "../../../role/Message.ts"
import type { Role } from "../../../role/Role.ts"
import { nested, release } from "../../../role/runStep.ts"
import * as Model from "../../explore/Model.ts"
import { always, eventually, sometimes } from "../../explore/Property.ts"
import { proposalsOf, type Replaceable, skippingPreVotes, small, wipeable, withPending } from "../../worlds/log.ts"

/** A proposal for a view. Its first member is its candidate. */
export interface Successor {
  readonly view: number
  readonly members: string
  /** Default: the first protocol. */
  readonly protocol?: string
}

/** A small world. Lists of nodes are strings of their letters, such as "ab". */
export interface World {
  /** View 1 runs the first of them. */
  readonly protocols: Cluster["protocols"]
  readonly founders: string
  /** The commands and seals that wait at each node once it is a member, and again after a crash. */
  readonly commands: { readonly [node: string]: ReadonlyArray<string | Successor> }
  /** For each node that may stand for election, the view in which it may. A candidate stands in its view anyway. */
  readonly stands: { readonly [node: string]: number }
  /** Default: none. */
  readonly faults?: Model.Faults
  /** A node whose name a machine with an empty disk may take, once. Default: none. */
  readonly wiped?: string
  /** The tags of messages that never arrive. Default: none. */
  readonly lost?: ReadonlyArray<string>
  /** Default: "ordered", as over WebSockets. */
  readonly network?: Model.Network
  /** Whether every node must come to read all slots before the last view. Default: false. */
  readonly isLive?: boolean
  /** Replaces the real replica of a node. */
  readonly meddle?: (replica: Role<State>, node: string) => Role<State>
}

const forms: Forms<World> = {
  protocols: "array",
  founders: "string",
  commands: "object",
  stands: "object",
  faults: "object",
  wiped: "string",
  lost: "array",
  network: ["set", "multiset", "ordered"],
  isLive: "boolean",
  meddle: "function",
}

/** Everything that nodes have reported. */
export interface History {
  readonly decisions: Decisions
  readonly views: ReadonlyArray<View.View>
  /** The slot that the reader at each node waits for. */
  readonly next: { readonly [node: string]: number }
}

const note = (history: History, node: string, event: Message.Any): History => {
  const { decisions, next, views } = history
  if (Message.is(Decided, event)) {
    const read = next[node] === event.slot ? { ...next, [node]: event.slot + 1 } : next
    return { views, decisions: record(decisions, event), next: read }
  }
  const isNew = Message.is(Entered, event) && !views.some(Equal.equals(event.view))
  return isNew ? { ...history, views: [...views, event.view] } : history
}

const history: Model.History<History> = {
  initial: { decisions: [], views: [], next: { a: 0, b: 0, c: 0 } },
  record: (before, event) =>
    event._tag === "Handled" ? event.emitted.reduce((all, one) => note(all, event.self.node, one), before) : before,
}

const contactsOf = (letters: string) => Array.from(letters, (name) => ({ node: NodeId.make(name), address: name }))

const sealOf = (first: View.View, { members, protocol = first.protocol, view }: Successor): Schema.Json => {
  // With a single nonce, every node but a founder draws disk 1.
  const listed = contactsOf(members).map((one) => ({ ...one, disk: View.lists(first, one.node) ? 0 : 1 }))
  return Seal.make({ ...first, number: view, protocol, members: listed, candidate: listed[0]?.node ?? null })
}

const withoutPreVotes = ({ engineOf, name }: Protocol): Protocol => ({
  name,
  engineOf: (options) => {
    const engine = engineOf(options)
    return { ...engine, role: skippingPreVotes<Replaceable, Message.Any>(engine.role) }
  },
})

const replicaOf = (node: string, cluster: Cluster, world: World): Role<State> => {
  const { commands, lost = [], meddle = (same) => same, stands, wiped } = world
  const replica = meddle(makeReplica(cluster, small), node)
  const afresh = meddle(makeReplica(cluster, { ...small, rejoin: true }), node)
  const pending = (commands[node] ?? []).map((one) => typeof one === "string" ? one : sealOf(cluster.first, one))
  const confined: Role<State> = {
    ...withPending(replica, pending),
    *handle(state, stimulus, context) {
      const { outputs, state: next } = yield* nested(replica, state, stimulus, context)
      yield* release(outputs.filter((output) => !("message" in output && lost.includes(output.message._tag))))
      const mayStand = stands[node] === (next.current?.number ?? 1) && next.mode._tag === "Follower"
      if (!mayStand) yield* cancelTimer("Election")
      const hasJoined = state.mode._tag === "Standby" && next.mode._tag !== "Standby"
      return hasJoined ? { ...next, pending: Log.fromIterable(proposalsOf(pending)) } : next
    },
  }
  return node === wiped ? wipeable(confined, afresh) : confined
}

/** Whether a node holds every slot before its view, as it was decided. */
const holdsState = ({ current, log }: State, decisions: Decisions): boolean =>
  decisions.slice(0, current?.start ?? 0).every(([decided], slot) => {
    const entry = Log.get(log, slot)
    return entry !== undefined && Equal.equals(Seal.hide(entry.commands), decided)
  })

/** Nodes that go from view to view. Checks that they agree on every slot and every view. */
export const succession = (name: string, world: World): Model.Model<History> => {
  checkOptions("ViewWorlds.succession", world, forms, "misspellings")
  const {
    faults = {},
    founders,
    isLive = false,
    network = "ordered",
    protocols: [defaultProtocol, ...others],
    stands,
  } = world
  const first = View.first(contactsOf(founders), defaultProtocol.name)
  const cluster: Cluster = {
    first,
    address: "",
    protocols: [withoutPreVotes(defaultProtocol), ...others.map(withoutPreVotes)],
  }
  const [a, b, c] = [replicaOf("a", cluster, world), replicaOf("b", cluster, world), replicaOf("c", cluster, world)]
  const last = Math.max(...Object.values(world.commands).flat().map((one) => typeof one === "string" ? 1 : one.view))
  const lastStart = ({ views }: History) => views.find(({ number }) => number === last)?.start ?? Infinity
  const reads = eventually<History>(
    "the reader at every node gets beyond the old logs",
    ({ history }) => Object.values(history.next).every((slot) => slot >= lastStart(history)),
  )
  const wipes: Record<string, number> = world.wiped === undefined ? {} : { Wipe: 1 }
  return Model.make({
    name,
    nodes: { a: [a], b: [b], c: [c] },
    network,
    faults,
    timers: { Election: Object.keys(stands).length, ...wipes, Heartbeat: 0, Rejoin: 0, Gossip: 0, Fetch: 0 },
    history,
    properties: [
      always("agreement: no two nodes decide different commands for a slot", ({ history }) => agree(history.decisions)),
      always(
        "each view has one successor",
        ({ history }) => history.views.every(({ number }, index) => number === index + 1),
      ),
      always(
        "a node in a view holds every slot before it",
        (view) => view.states(a).every((state) => holdsState(state, view.history.decisions)),
      ),
      sometimes("the last view decides a slot", ({ history }) => history.decisions.length > lastStart(history)),
      ...isLive ? [reads] : [],
    ],
  })
}
