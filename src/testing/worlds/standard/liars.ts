/**
 * The standard worlds of a log that is Byzantine. One member is a pair of twins, and only the others are judged.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import * as Address from "../../../model/Address.ts"
import { majority } from "../../../model/Quorum.ts"
import { Decided } from "../../../protocols/log/events.ts"
import { agree } from "../../../protocols/log/invariants.ts"
import type { LogProtocol } from "../../../protocols/log/LogProtocol.ts"
import { Propose } from "../../../protocols/log/messages.ts"
import { broadcast, randomInt, send } from "../../../role/Command.ts"
import * as Message from "../../../role/Message.ts"
import { ignore, type Role, type Stimulus } from "../../../role/Role.ts"
import { nested, release } from "../../../role/runStep.ts"
import type { Output, StepContext } from "../../../role/Step.ts"
import { emittedIn } from "../../explore/Event.ts"
import * as Model from "../../explore/Model.ts"
import { always, type Property, sometimes, type View } from "../../explore/Property.ts"
import { small } from "../log.ts"
import { isDecided, type LogHistory, logHistory, validity } from "../logProperties.ts"
import { decision, problemWithLeader } from "./log.ts"
import {
  askedAtStart,
  client,
  everyTimer,
  freeOf,
  names,
  outageOf,
  restarting,
  type StandardWorld,
  urgentMessages,
  world,
  type WorldConfig,
  type Worlds,
} from "./WorldConfig.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A liar for any protocol: two correct replicas under one name and one key ("Twins: BFT Systems Made Robust", Bano and
// others, 2021). Together they contradict themselves, vote twice, and forget what the other one knows.

/** The messages of a twin to other members. Its events, its timers and its clients do not count. */
const messagesOf = (output: Output, { members, self }: StepContext): ReadonlyArray<[Address.Address, Message.Any]> => {
  const peers = members.filter((node) => node !== self.node)
  if (output._tag === "Send") return peers.includes(output.to.node) ? [[output.to, output.message]] : []
  return output._tag === "Broadcast" ? peers.map((node) => [Address.make(node, output.role), output.message]) : []
}

/** The states of both replicas. */
interface Twins {
  readonly one: object
  /** `null` once only one twin is left. */
  readonly other: object | null
  /** The members that hear only the second twin, while the rest hear only the first. `null`: all hear both. */
  readonly ofOther: ReadonlyArray<string> | null
}

/** Both replicas in one role. Each hears every message. */
const twins = (one: Role, other: Role): Role<Twins> => {
  const fields = {
    one: one.state,
    other: Schema.NullOr(other.state),
    ofOther: Schema.NullOr(Schema.Array(Schema.String)),
  }
  return {
    ...one,
    fields,
    state: Schema.Struct(fields),
    durable: [],
    lazy: [],
    timers: [],
    initial: (start) => ({ one: one.initial(start), other: other.initial(start), ofOther: null }),
    *handle(state, stimulus, context) {
      const { ofOther } = state
      const first = yield* nested(one, state.one, stimulus, context)
      const second = state.other && (yield* nested(other, state.other, stimulus, context))
      for (const twin of second === null ? [first] : [first, second]) {
        for (const [to, message] of twin.outputs.flatMap((output) => messagesOf(output, context))) {
          if (ofOther === null || ofOther.includes(to.node) === (twin === second)) yield* send(to, message)
        }
      }
      return { one: first.state, other: second && second.state, ofOther }
    },
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A run in two periods, as in partial synchrony. While the network is unstable, any message may be lost. Then the
// election timers of all replicas fire, and the network is stable.

/** The network has become stable. */
const Calm = Message.make("Calm", {})

const isStabilization = (stimulus: Stimulus): boolean =>
  stimulus._tag === "Message" && Message.is(Calm, stimulus.message)

/** A role that tells all members when the network has become stable. */
const relaying = (role: Role): Role => ({
  ...role,
  receives: Schema.Union([role.receives, Calm.schema]),
  sends: Schema.Union([role.sends, Calm.schema]),
  *handle(state, stimulus, context) {
    if (!isStabilization(stimulus) || context.from.node !== Model.environment) {
      return yield* role.handle(state, stimulus, context) ?? ignore(state)
    }
    yield* broadcast(role.name, Calm({}))
    return state
  },
})

/**
 * Twins that split the members while the network is unstable, in every way. The first member hears the first twin,
 * since the two could swap. Afterwards, either twin goes on alone.
 */
const splitting = (twins: Role<Twins>): Role => {
  const split: Role<Twins> = {
    ...twins,
    *handle(state, stimulus, context) {
      const peers = context.members.filter((node) => node !== context.self.node)
      if (isStabilization(stimulus)) {
        const one = state.other !== null && (yield* randomInt(2)) === 1 ? state.other : state.one
        return { one, other: null, ofOther: null }
      }
      if (stimulus._tag !== "Start") return yield* twins.handle(state, stimulus, context) ?? ignore(state)
      const ofOther: Array<string> = []
      for (const node of peers.slice(1)) if ((yield* randomInt(2)) === 1) ofOther.push(node)
      return yield* twins.handle({ ...state, ofOther }, stimulus, context) ?? ignore(state)
    },
  }
  return relaying(split)
}

const stability = {
  isStormy: Schema.Boolean,
  /** Whether the replica has heard something in the unstable period since it last sent or reported anything. */
  isMusing: Schema.Boolean,
  /** The member that it does not hear in the stable period. */
  unheard: Schema.NullOr(Schema.String),
}

/** A replica that at first may lose any message. If it `leadsNext`, it then misses one member, to vary its quorum. */
const lossy = (role: Role, { leadsNext }: { readonly leadsNext: boolean }): Role => {
  const fields = { ...role.fields, ...stability }
  const wrapped: Role<Schema.Struct.Type<typeof stability>> = {
    ...role,
    fields,
    state: Schema.Struct(fields),
    initial: (start) => ({ ...role.initial(start), isStormy: true, isMusing: false, unheard: null }),
    *handle(state, stimulus, context) {
      const { from, members, self } = context
      if (isStabilization(stimulus)) {
        const peers = members.filter((node) => node !== self.node)
        const unheard = leadsNext ? peers[yield* randomInt(peers.length)] ?? null : null
        const next = yield* role.handle(state, { _tag: "Timer", name: "Election" }, context) ?? ignore(state)
        return { ...state, ...next, isStormy: false, unheard }
      }
      const isRemote = stimulus._tag === "Message" && from.node !== Model.environment && from.node !== self.node
      if (isRemote && (state.isStormy ? (yield* randomInt(2)) === 1 : from.node === state.unheard)) return state
      const { outputs, state: next } = yield* nested(role, state, stimulus, context)
      yield* release(outputs)
      const hasHeard = state.isMusing || (isRemote && next !== state)
      return { ...state, ...next, isMusing: state.isStormy && hasHeard && outputs.length === 0 }
    },
  }
  return relaying(wrapped)
}

/**
 * The stabilization, at the node whose messages are taken first. It does not come while a replica has heard something
 * without acting on it. Another run has lost those messages, and is nearly the same.
 */
const stabilization = (node: string, role: Role): Model.Client =>
  Model.client("the storm ends", {
    node,
    role: relaying(role),
    message: Calm({}),
    when: ({ states }) => states(role).every((state) => !(Predicate.hasProperty(state, "isMusing") && state.isMusing)),
  })

// ---------------------------------------------------------------------------------------------------------------------
// The worlds.

const proposal = (command: string): Propose => Propose({ client, request: 0, command })

const withProposals = (role: Role, command: string): Role => askedAtStart(role, () => [proposal(command)])

/** The twins report nothing, so the history holds only what correct replicas have decided. */
const safety: ReadonlyArray<Property<LogHistory>> = [
  always(
    "agreement: no two correct replicas decide different commands for a slot",
    ({ history }) => agree(history.decisions),
  ),
  validity(["x", "y", "z"]),
]

const decides = (command: string): Property<LogHistory> => sometimes(`${command} is decided`, isDecided(command))

/** A leader that proposes two commands for one slot. */
const equivocating = (role: Role) => twins(withProposals(role, "x"), withProposals(role, "y"))

const otherLies = ["a second liar", "messages that no correct replica would send"]

/** No leader changes, so the network can be the worst. A follower that forgot its vote would vote for both commands. */
const lyingLeader = (role: Role, { crashes, first, last, members }: WorldConfig): StandardWorld =>
  world(
    `The leader ${first} proposes both x and y for the first slot, and votes for both.` +
      (crashes > 0 ? ` The follower ${last} crashes and restarts.` : ""),
    restarting(last, crashes, decision, {
      name: "lying-leader",
      nodes: { ...Model.everywhere(members, role), [first]: [equivocating(role)] },
      network: "set",
      ...urgentMessages({ local: false, nodes: [first] }),
      timers: everyTimer([role], 0),
      history: logHistory,
      properties: [...safety, decides("x"), decides("y")],
    }),
    otherLies,
  )

/** The leader changes after an unstable period, and the next one gets a command of its own. */
const takeover = (role: Role, { first, members, second }: WorldConfig): StandardWorld => {
  const roleAt = (node: string) =>
    node === first ? splitting(equivocating(role)) : lossy(role, { leadsNext: node === second })
  const history: Model.History<LogHistory & { readonly hasDecided: boolean }> = {
    initial: { ...logHistory.initial, hasDecided: false },
    record: (before, event) => ({
      ...logHistory.record(before, event),
      hasDecided: before.hasDecided ||
        (event._tag === "Handled" && event.self.node === second && emittedIn(event, Decided).length > 0),
    }),
  }
  // Otherwise its command could not compete for the first slot.
  const leadsAfresh = ({ history: { hasDecided, leaders } }: View<typeof history.initial>) =>
    !hasDecided && Object.values(leaders).flat().includes(second)
  const staged = world(
    `The leader ${first} proposes x to some members and y to the others, and any message may be lost. ` +
      `Then all time out, and ${second} takes over, without hearing one member, and proposes z unless it has decided a slot.`,
    {
      name: "takeover",
      nodes: Object.fromEntries(members.map((node) => [node, [roleAt(node)]])),
      network: "ordered",
      urgent: () => true,
      inTurn: true,
      timers: everyTimer([role], 0),
      clients: [
        stabilization(names.nodes.charAt(0), role),
        Model.client("z", { node: second, role, message: proposal("z"), when: leadsAfresh }),
      ],
      history,
      properties: [...safety, decides("x"), decides("y"), decides("z")],
    },
  )
  // The replicas lose messages themselves, so the usual words about the network would be wrong.
  const ofNetwork = ["delayed, repeated and reordered messages", "other losses after the timeouts", "all other timers"]
  return { ...staged, leftOut: [...ofNetwork, ...otherLies] }
}

/** Nodes stop for good, and the others must decide a command. */
const progress = (role: Role, config: WorldConfig): StandardWorld => {
  const { members } = config
  const outage = outageOf(config, [role])
  return world(`Commands are decided ${outage.about}.`, {
    ...outage.world,
    inTurn: true,
    timers: { ...everyTimer([role], 0), Election: Object.fromEntries(members.map((node) => [node, 1])) },
    nodes: Model.everywhere(members, role),
    clients: members.map((node) => Model.client("z", { node, role, message: proposal("z"), when: outage.asks(node) })),
    history: logHistory,
    properties: outage.goals("a command is decided", isDecided("z")),
  })
}

export const ofLiars = (protocol: LogProtocol, config: WorldConfig): Worlds => {
  const { first, members } = config
  const role = protocol.makeReplica({ ...small, quorums: majority(members.length) })
  const opening = progress(role, config)
  return {
    standard: [opening, lyingLeader(role, config), takeover(role, config)],
    free: freeOf(config, {
      nodes: { ...Model.everywhere(members, role), [first]: [equivocating(role)] },
      clients: members.map((node) => Model.client("z", { node, role, message: proposal("z") })),
      history: logHistory,
      properties: safety,
    }),
    problem: problemWithLeader(opening, config),
  }
}
