/**
 * The smallest replicated log: one fixed sequencer, or coordinator, gives each command a slot and writes it to a majority.
 * Reads, snapshots and catching up come from the common parts of logs. It survives the loss of a follower and any restart.
 * But nobody replaces the sequencer, and the explorer shows it. Run it with `deno run examples/fixed-sequencer.ts`.
 *
 * @module
 */
import process from "node:process"
import { Effect, Schema } from "effect"
import { LogParts, LogProtocol, OrderedLog } from "@synod/synod/protocols"
import { Address, become, Message, Quorum, Role } from "@synod/synod/role"
import { Explore, Model, printReport, Property } from "@synod/synod/testing"

export interface State extends OrderedLog.OrderedState, LogParts.Replaceable {
  /** How often the sequencer has begun to lead. It tells current answers from those before a restart. */
  readonly round: number
  readonly mode: LogParts.Follower | LogParts.PreCandidate | OrderedLog.Leader | OrderedLog.Rejoin.Rejoining
}

export type Internal = LogParts.Common | OrderedLog.Append | OrderedLog.Appended | OrderedLog.Rejoin.Rejoins

const rulesOf = (options: LogParts.ReplicaOptions) => {
  const rules: OrderedLog.Rejoin.RejoinRules<State, OrderedLog.Append> = {
    ...options,
    // The sequencer needs no votes. In return it syncs each entry before it sends it, so its log is always the longest.
    quorums: { ...options.quorums, phase1: 1 },
    isOrdered: true,
    compare: (ballot, { round }) => ballot.round - round,
    ballotOf: ({ round }, { self }) => ({ round, node: self.node }),
    enter: (state, { round }) => ({ ...state, ...OrderedLog.noMatch, round }),
    become: (state, mode) => become(state, OrderedLog.Rejoin.nextMode(state, mode)),
    spendVote: (state) => state,
    refuse: Role.ignore,
    learn: (state, _, chosen) => OrderedLog.learn(state, chosen),
    question: ({ chosen }) => ({ first: chosen }),
    wouldVote: () => false,
    // This is the whole election: the first member leads.
    stand: (state, situation) =>
      situation.self.node === situation.members[0]
        ? OrderedLog.lead({ ...state, round: state.round + 1 }, situation, rules)
        : Role.ignore(state),
  }
  return rules
}

const received = [...LogParts.received, ...OrderedLog.received, ...OrderedLog.Rejoin.received] as const
const sent = [...received, ...LogParts.answers] as const

export const makeReplica = (options: LogParts.ReplicaOptions): Role.Role<State, Internal> => {
  const rules = rulesOf(options)
  const shared = LogParts.handlersOf(rules)
  const ordered = OrderedLog.handlersOf(rules)
  const rejoining = OrderedLog.Rejoin.handlersOf(rules)
  return Role.make("Sequencer", {
    receives: received,
    sends: sent,
    emits: LogParts.emitted,
    timers: [...LogParts.timers, "Rejoin"],
    state: {
      ...LogParts.commonFields,
      ...OrderedLog.matchFields,
      round: Schema.Natural,
      whole: Schema.Boolean,
      mode: Message.union([LogParts.Follower, LogParts.PreCandidate, OrderedLog.Leader, OrderedLog.Rejoin.Rejoining]),
    },
    durable: ["round", "whole", ...LogParts.durable],
    lazy: LogParts.lazy,
    initial: () => ({
      ...LogParts.nothing,
      ...OrderedLog.noMatch,
      round: 0,
      whole: true,
      mode: LogParts.Follower({ leader: null }),
    }),
    *onStart(state, situation) {
      // On an empty disk, a deployed node has no vote until it has heard from all others.
      const started = yield* OrderedLog.Rejoin.start(state, situation, rules)
      return started.whole ? yield* rules.stand(started, situation) : started
    },
    on: { ...shared.on, ...ordered.on, ...rejoining.on },
    onTimer: { ...shared.onTimer, Rejoin: Role.ignore },
    modes: {
      Rejoining: { on: rejoining.onOfRejoining, onTimer: rejoining.onTimerOfRejoining },
      Leader: {
        on: { ...shared.onOfLeader, ...ordered.onOfLeader, Resign: Role.ignore },
        onTimer: { Heartbeat: ordered.beat },
        onDrained: ordered.replicate,
      },
    },
  })
}

/** The protocol as a value. `sequencer.layer` runs a node of it under any service. */
export const sequencer = LogProtocol.make({
  name: "sequencer",
  latest: "Sequencer.round/",
  makeReplica,
  rulesOf,
  disksThatMayBeLost: () => 0,
})

/** The sequencer is `a`. Followers may time out as often as they like, and one node may stop for good. */
const explore = Effect.fnUntraced(function* (name: string, stops: string) {
  const role = makeReplica({ ...yield* LogParts.settle(Quorum.majority(3)), nonces: 1 })
  const message = LogParts.Propose({ client: Address.make(Model.environment, "Client"), request: 0, command: "x" })
  const report = yield* Explore.check(Model.make({
    name,
    nodes: Model.everywhere(["a", "b", "c"], role),
    network: "set",
    faults: { stops: { times: 1, nodes: [stops] } },
    timers: { Heartbeat: 0 },
    clients: [Model.client("x", { node: "a", role, message })],
    properties: [
      Property.always("logs match", ({ states }) => LogParts.logsMatch(states(role))),
      Property.sometimes(
        `a node leads without ${stops}`,
        ({ down, states }) => down(stops) && states(role).some(({ mode }) => mode._tag === "Leader"),
      ),
    ],
  }))
  yield* printReport(report, process.argv.slice(2))
})

if (import.meta.main) {
  await Effect.runPromise(Effect.all([explore("A follower may stop", "c"), explore("The sequencer may stop", "a")]))
}
