/**
 * Small worlds for any replicated log, which a test sets up by hand: two slots, three replicas, and every fault within
 * the budgets. The standard worlds confine their replicas with the same parts.
 *
 * @module
 */
import type { Schema } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import * as Address from "../../model/Address.ts"
import * as Log from "../../model/Log.ts"
import { majority, type Quorums } from "../../model/Quorum.ts"
import * as Slot from "../../model/Slot.ts"
import type { Common } from "../../protocols/log/Action.ts"
import { entryAt } from "../../protocols/log/Entry.ts"
import * as Image from "../../protocols/log/Image.ts"
import { decidedIsHeld, type Decisions } from "../../protocols/log/invariants.ts"
import { Compact, PreVoted, Propose, ReadIndex, Resign } from "../../protocols/log/messages.ts"
import type { ReplicaOptions } from "../../protocols/log/settings.ts"
import { type LogState, PreCandidate } from "../../protocols/log/state.ts"
import { cancelTimer, setTimer } from "../../role/Command.ts"
import type * as Message from "../../role/Message.ts"
import { ignore, type Role, type Stimulus } from "../../role/Role.ts"
import type { StepContext } from "../../role/Step.ts"
import * as Model from "../explore/Model.ts"
import { always, type Property, sometimes } from "../explore/Property.ts"
import * as Properties from "./logProperties.ts"
import { decisions, partOf, type Readings, readings } from "./logProperties.ts"
import { client } from "./standard/WorldConfig.ts"

/**
 * A role that loses its disk when its timer `Wipe` fires, at any moment. It then starts as `afresh` does on an empty
 * one.
 */
export const wipeable = <State extends object, Receives extends Message.Any>(
  role: Role<State, Receives>,
  afresh: Role<State, Receives>,
): Role<State, Receives> => ({
  ...role,
  timers: [...role.timers, "Wipe"],
  *handle(state, stimulus, context) {
    if (stimulus._tag === "Start") yield* setTimer("Wipe", 0)
    if (stimulus._tag !== "Timer" || stimulus.name !== "Wipe") {
      return yield* role.handle(state, stimulus, context) ?? ignore(state)
    }
    for (const timer of role.timers) yield* cancelTimer(timer)
    const empty = afresh.initial(context)
    return yield* afresh.handle(empty, { _tag: "Start" }, context) ?? ignore(empty)
  },
})

/** A condition that must be reachable, on the replicas and everything that they have decided. */
export type Reach<State> = (replicas: ReadonlyArray<State>, decisions: Decisions) => boolean

/** The state of a replica that can lose its disk. */
export interface Replaceable extends LogState {
  readonly whole: boolean
}

/** A protocol whose replicas can be explored. */
export interface Subject<State extends Replaceable, Own extends Message.Any> {
  readonly makeReplica: (options: ReplicaOptions) => Role<State, Common | Own>
  /** Lets `a` stand once, then `b` once. Apart from the names of the nodes, this covers every order. */
  readonly oneAfterTheOther: { readonly [node: string]: (state: State) => boolean }
  /** What must hold in every state, besides agreement, validity and durability. */
  readonly invariants: { readonly [what: string]: (replicas: ReadonlyArray<State>) => boolean }
}

/** A small world: the replicas `a`, `b` and `c`. */
export interface World<State extends Replaceable, Own extends Message.Any> {
  /** With 2, there is no `c`. Default: 3. */
  readonly size?: 2 | 3
  /**
   * The commands that wait at each replica from the start, and again after a crash. Default: `x` at `a`, `y` at `b`.
   */
  readonly commands?: { readonly [node: string]: ReadonlyArray<string> }
  /** The commands that clients send to each replica, each once and at any moment. Default: none. */
  readonly requests?: { readonly [node: string]: ReadonlyArray<string> }
  /** The node that is asked to resign, once and at any moment. Default: none. */
  readonly resigns?: string
  /** The most messages that a replica may find in its mailbox at once, and the most commands per slot. Default: 1. */
  readonly batch?: number
  /** Whether a node may stand for election in this state. Default: `a` once, then `b` once. */
  readonly mayStand?: { readonly [node: string]: (state: State) => boolean }
  /** How many elections there may be in total. With pre-votes: how many election timeouts. Default: 2. */
  readonly elections?: number
  /**
   * Whether a replica asks for pre-votes before it stands. By default it stands at once, as if a quorum had just
   * agreed. Pre-votes are only advice, so that can happen at any moment anyway, and a world without them is smaller.
   */
  readonly preVotes?: boolean
  /** Default: one node may crash and restart, once. */
  readonly faults?: Model.Faults
  /** The node that may lose its disk, once, and then rejoin. Default: none. */
  readonly wiped?: string
  /** Whether the replicas found a new cluster: all of them, a wiped one too, start without a vote. Default: false. */
  readonly founds?: boolean
  /** Messages that never arrive. Client requests are never forwarded: the replica that receives one handles it. */
  readonly isLost?: (message: Common | Own) => boolean
  /** How many slots one message may carry. Default: 2, which is all of them. */
  readonly maxTransfer?: number
  /** Default: majorities. */
  readonly quorums?: Quorums
  /** Conditions that must be reachable besides a decision. Default: none. */
  readonly reaches?: { readonly [what: string]: Reach<State> }
  /** The replica to explore instead of the real one. */
  readonly replica?: Subject<State, Own>["makeReplica"]
}

const forms: Forms<World<Replaceable, never>> = {
  size: "number",
  commands: "object",
  requests: "object",
  resigns: "string",
  batch: "number",
  mayStand: "object",
  elections: "number",
  preVotes: "boolean",
  faults: "object",
  wiped: "string",
  founds: "boolean",
  isLost: "function",
  maxTransfer: "number",
  quorums: "object",
  reaches: "object",
  replica: "function",
}

/** The requests that propose these commands, numbered from 0. */
export const proposalsOf = (commands: ReadonlyArray<Schema.Json>): ReadonlyArray<Propose> =>
  commands.map((command, request) => Propose({ client, request, command }))

/** A client for each command, which sends it to this node once, at any moment. */
export const proposersAt = (
  node: string,
  role: Role,
  commands: ReadonlyArray<string>,
  firstRequest = 0,
): ReadonlyArray<Model.Client> =>
  commands.map((command, i) =>
    Model.client(command, { node, role, message: Propose({ client, request: firstRequest + i, command }) })
  )

/** A replica at which these commands wait from the start, and again after a crash. */
export const withPending = <State extends LogState, Receives extends Message.Any>(
  replica: Role<State, Receives>,
  commands: ReadonlyArray<Schema.Json>,
): Role<State, Receives> => ({
  ...replica,
  initial: (start) => ({ ...replica.initial(start), pending: Log.fromIterable(proposalsOf(commands)) }),
})

/**
 * A replica that stands as soon as its election timer fires, as if all others had just agreed. A handler of its own runs
 * first. If that only takes a step towards an election, such as counting the timeout, the other steps are skipped.
 */
export const skippingPreVotes = <State extends Replaceable, Own extends Message.Any>(
  replica: Role<State, Common | Own>,
): Role<State, Common | Own> => ({
  ...replica,
  *handle(state, stimulus, context) {
    const stands = stimulus._tag === "Timer" && stimulus.name === "Election" && state.mode._tag !== "Rejoining"
    if (!stands) return yield* replica.handle(state, stimulus, context) ?? ignore(state)
    const mode = PreCandidate({ nonce: 0, agreed: context.members })
    const answer = { _tag: "Message", message: PreVoted({ nonce: 0 }) } as const
    let hasStood = false
    const skipPreVote = (state: State) => {
      hasStood = true
      return replica.handle({ ...state, mode }, answer, context) ?? ignore(state)
    }
    const skipping = { ...context, skipPreVote }
    const next = yield* replica.handle(state, stimulus, skipping) ?? ignore(state)
    const isOnItsWay = !hasStood && next !== state && ["Follower", "PreCandidate"].includes(next.mode._tag)
    return isOnItsWay ? yield* skipPreVote(next) : next
  },
})

/**
 * A replica in a world that loses some messages and restricts who may stand for election. It never gets the proposals
 * and reads that others pass on, since a network that repeats them would fill the log without end.
 */
export const confined = <State extends Replaceable, Own extends Message.Any>(
  replica: Role<State, Common | Own>,
  mayStand: (state: State) => boolean,
  isLost: (message: Common | Own) => boolean,
): Role<State, Common | Own> => {
  const happens = (state: State, stimulus: Stimulus<Common | Own>, { from }: StepContext): boolean => {
    if (stimulus._tag === "Message") {
      return isAsked(stimulus.message) ? from.node === Model.environment : !isLost(stimulus.message)
    }
    return stimulus._tag !== "Timer" || stimulus.name !== "Election" || mayStand(state)
  }
  return {
    ...replica,
    handle: (state, stimulus, context) =>
      happens(state, stimulus, context) ? replica.handle(state, stimulus, context) : undefined,
  }
}

/** The command that a client sends after a restart or a lost disk, distinct from the one that it sent before. */
export const again = (command: string): string => `${command} again`

/** A replica that knows at its first start that its disk was replaced. */
const withLostDisk = <State extends Replaceable, Own extends Message.Any>(
  replica: Role<State, Common | Own>,
): Role<State, Common | Own> => ({ ...replica, initial: (start) => ({ ...replica.initial(start), whole: false }) })

const isAsked = ({ _tag }: Message.Any): boolean => _tag === "Propose" || _tag === "ReadIndex"

const never = () => false

/**
 * Heartbeats make a model large. Without them, followers learn the chosen commands with the next slot.
 */
export const isHeartbeat = (message: Message.Any): boolean => message._tag === "Heartbeat"

/** A world that is set up: the role of its replicas, and a model without properties. */
export interface Stage<State extends object, Own extends Message.Any> {
  readonly role: Role<State, Common | Own>
  readonly world: Omit<Model.World, "name">
  /** All the commands that clients propose. */
  readonly proposed: ReadonlyArray<string>
  readonly quorums: Quorums
}

/** The settings of a replica in a small world. */
export const small: ReplicaOptions = {
  rejoin: false,
  founds: false,
  lease: null,
  nonces: 1,
  quorums: majority(3),
  electionTimeout: { minMs: 1, maxMs: 1 },
  silenceMs: 1,
  heartbeatMs: 1,
  window: 2,
  maxBatch: 1,
  maxPending: 2,
  maxTransfer: 2,
  maxMessageLength: 1_000,
  maxParts: 1,
  keep: 0,
}

/** Sets up the replicas, clients and faults of a world. */
export const stage = <State extends Replaceable, Own extends Message.Any>(
  subject: Subject<State, Own>,
  options: World<State, Own>,
): Stage<State, Own> => {
  checkOptions("a world of a log", options, forms, "misspellings")
  const {
    size = 3,
    batch = 1,
    commands = { a: ["x"], b: ["y"] },
    elections = 2,
    founds = false,
    faults = { restarts: 1 },
    isLost = isHeartbeat,
    maxTransfer = 2,
    mayStand = subject.oneAfterTheOther,
    preVotes = false,
    quorums = majority(size),
    replica = subject.makeReplica,
    requests = {},
    resigns,
    wiped,
  } = options
  const role = replica({ ...small, founds, quorums, maxBatch: batch, maxTransfer })
  const at = (node: string) => {
    const asked = commands[node] ?? []
    const mayDo = confined(preVotes ? role : skippingPreVotes(role), mayStand[node] ?? never, isLost)
    const replica = withPending(mayDo, asked)
    return node === wiped ? wipeable(replica, withLostDisk(withPending(mayDo, asked.map(again)))) : replica
  }
  const first = [...Object.values(commands), ...Object.values(requests)].flat()
  const proposed = [...first, ...wiped === undefined ? [] : first.map(again)]
  const clients = Object.entries(requests).flatMap(([node, asked]) =>
    proposersAt(node, role, asked, commands[node]?.length)
  )
  if (resigns !== undefined) clients.push(Model.client("resign", { node: resigns, role, message: Resign({}) }))
  return {
    role,
    proposed,
    quorums,
    world: {
      nodes: Object.fromEntries(["a", "b", "c"].slice(0, size).map((node) => [node, [at(node)]])),
      network: wiped === undefined && !founds ? "set" : "multiset",
      batch,
      clients,
      faults,
      timers: { Election: elections, Heartbeat: 0, Rejoin: 0, ...(wiped === undefined ? {} : { Wipe: 1 }) },
    },
  }
}

/** What must hold in every world of a log, and what must be reachable in this one. */
const propertiesOf = <State extends Replaceable, Own extends Message.Any>(
  { invariants }: Subject<State, Own>,
  { proposed, quorums, role }: Stage<State, Own>,
  { reaches = {} }: World<State, Own>,
): ReadonlyArray<Property<Decisions>> => [
  Properties.agreement,
  Properties.validity(proposed),
  ...Object.entries(invariants).map(([what, holds]) => always<Decisions>(what, (view) => holds(view.states(role)))),
  always("a decided command is held by a quorum, except for a node that lost its disk", (view) => {
    const replicas = view.states(role)
    return decidedIsHeld(replicas, quorums.phase2 - replicas.filter(({ whole }) => !whole).length)
  }),
  Properties.someDecision,
  ...Object.entries(reaches).map(([what, reached]) =>
    sometimes<Decisions>(what, (view) => reached(view.states(role), view.history))
  ),
]

/**
 * Replicas that take over from each other, on a network that loses, duplicates and reorders messages. Checks that no
 * two replicas decide different commands for a slot.
 */
export const takeover = <State extends Replaceable, Own extends Message.Any>(
  subject: Subject<State, Own>,
  name: string,
  options: World<State, Own>,
): Model.Model<Decisions> => {
  const staged = stage(subject, options)
  return Model.make({ ...staged.world, name, history: decisions, properties: propertiesOf(subject, staged, options) })
}

// ---------------------------------------------------------------------------------------------------------------------
// Worlds with reads: leaders take over from each other, and clients read at any moment.

const reader = Address.make(Model.environment, "Reader")

/** The readers of a small world. */
export interface Readers {
  /** How many reads clients send to each replica, at any moment. */
  readonly readers: { readonly [node: string]: number }
  /** Conditions that must be reachable. */
  readonly reaches?: { readonly [what: string]: (readings: Readings) => boolean }
}

/** Replicas that take over from each other while clients read. Checks that no read returns a stale slot. */
export const readsOn = <State extends object, Own extends Message.Any>(
  { role, world }: Stage<State, Own>,
  name: string,
  options: Readers,
): Model.Model<Readings> => {
  checkOptions("a world with readers", options, { readers: "object", reaches: "object" }, "misspellings")
  const { reaches = {}, readers } = options
  const nodes = Object.entries(readers).flatMap(([node, count]) => Array.from({ length: count }, () => node))
  const asked = nodes.map((node, request) =>
    Model.client(`read ${request}`, { node, role, message: ReadIndex({ client: reader, request, askedMs: 0 }) })
  )
  return Model.make({
    ...world,
    name,
    clients: asked,
    history: readings,
    properties: [
      ...Properties.linearizableReads,
      Properties.agreement,
      ...Object.entries(reaches).map(([what, reached]) => sometimes<Readings>(what, ({ history }) => reached(history))),
    ],
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// Worlds with snapshots: some replicas drop decided slots that others still lack.

/** The replicas of a small world that make snapshots. */
export interface Compactions {
  /** How many slots each replica may compact into its snapshot: one at a time, at any moment after deciding them. */
  readonly compacts: { readonly [node: string]: number }
}

/** The parts of the next snapshot, which covers one more slot. */
const nextParts = (state: LogState): ReadonlyArray<string> => {
  const { log, snapshot } = state
  const parts = snapshot.length === 0 ? [partOf("image")] : Image.partsOf(state)
  return [...parts, partOf(entryAt(log, snapshot.end).commands)]
}

/** The step in which a replica moves one more decided slot into its snapshot. */
export const compaction = <State extends Replaceable, Own extends Message.Any>(
  role: Role<State, Common | Own>,
  compacts: Compactions["compacts"],
): Model.Action =>
  Model.action("Compact", role, (state: State, context) => {
    const end = Slot.advance(state.snapshot.end)
    if (end > Math.min(state.chosen, compacts[context.self.node] ?? 0)) return ignore(state)
    const message = Compact({ end, parts: nextParts(state) })
    return role.handle(state, { _tag: "Message", message }, context) ?? ignore(state)
  })

/**
 * Replicas that take over from each other, drop decided slots, and send snapshots to replicas that lack those slots.
 */
export const snapshots = <State extends Replaceable, Own extends Message.Any>(
  subject: Subject<State, Own>,
  name: string,
  { compacts, ...options }: World<State, Own> & Compactions,
): Model.Model<Decisions> => {
  const staged = stage(subject, options)
  const { role, world } = staged
  return Model.make({
    ...world,
    name,
    actions: [compaction(role, compacts)],
    history: decisions,
    properties: [...propertiesOf(subject, staged, options), ...Properties.ofSnapshots(role)],
  })
}
