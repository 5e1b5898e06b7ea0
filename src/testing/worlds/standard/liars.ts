/**
 * The standard worlds of a log that bears lies. One member is a pair of twins, and only the others are judged.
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
import { nested, release } from "../../../role/nested.ts"
import { ignore, type Role, type Stimulus } from "../../../role/Role.ts"
import type { Output, Situation } from "../../../role/Step.ts"
import { emittedIn } from "../../explore/Event.ts"
import * as Model from "../../explore/Model.ts"
import { always, type Property, sometimes, type View } from "../../explore/Property.ts"
import { small } from "../log.ts"
import { type Annals, annals, isDecided, validity } from "../logProperties.ts"
import { decision, misfitOf } from "./log.ts"
import {
  askedAtStart,
  client,
  everyTimer,
  freeOf,
  hasten,
  names,
  outageOf,
  restarting,
  type StandardWorld,
  world,
  type WorldConfig,
  type Worlds,
} from "./WorldConfig.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A liar for any protocol: two correct replicas under one name and one key ("Twins: BFT Systems Made Robust", Bano and
// others, 2021). Together they contradict themselves, vote twice, and forget what the other one knows.

/** The messages of a twin to other members. Its events, its timers and its clients do not count. */
const lettersOf = (output: Output, { members, self }: Situation): ReadonlyArray<[Address.Address, Message.Any]> => {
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
    *handle(state, stimulus, situation) {
      const { ofOther } = state
      const first = yield* nested(one, state.one, stimulus, situation)
      const second = state.other && (yield* nested(other, state.other, stimulus, situation))
      for (const twin of second === null ? [first] : [first, second]) {
        for (const [to, message] of twin.outputs.flatMap((output) => lettersOf(output, situation))) {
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

/** The storm is over. */
const Calm = Message.make("Calm", {})

const isCalm = (stimulus: Stimulus): boolean => stimulus._tag === "Message" && Message.is(Calm, stimulus.message)

/** A role that tells all members when the storm is over. */
const relaying = (role: Role): Role => ({
  ...role,
  receives: Schema.Union([role.receives, Calm.schema]),
  sends: Schema.Union([role.sends, Calm.schema]),
  *handle(state, stimulus, situation) {
    if (!isCalm(stimulus) || situation.from.node !== Model.environment) {
      return yield* role.handle(state, stimulus, situation) ?? ignore(state)
    }
    yield* broadcast(role.name, Calm({}))
    return state
  },
})

/**
 * Twins that split the members in the storm, in every way. The first member hears the first twin, since the two could swap.
 * After the storm, either twin goes on alone.
 */
const splitting = (twins: Role<Twins>): Role => {
  const split: Role<Twins> = {
    ...twins,
    *handle(state, stimulus, situation) {
      const peers = situation.members.filter((node) => node !== situation.self.node)
      if (isCalm(stimulus)) {
        const one = state.other !== null && (yield* randomInt(2)) === 1 ? state.other : state.one
        return { one, other: null, ofOther: null }
      }
      if (stimulus._tag !== "Start") return yield* twins.handle(state, stimulus, situation) ?? ignore(state)
      const ofOther: Array<string> = []
      for (const node of peers.slice(1)) if ((yield* randomInt(2)) === 1) ofOther.push(node)
      return yield* twins.handle({ ...state, ofOther }, stimulus, situation) ?? ignore(state)
    },
  }
  return relaying(split)
}

const weather = {
  isStormy: Schema.Boolean,
  /** Whether it has heard something in the storm since it last sent or reported anything. */
  isMusing: Schema.Boolean,
  /** The member that it does not hear after the storm. */
  unheard: Schema.NullOr(Schema.String),
}

/** A replica in the storm. If it `leadsNext`, it afterwards misses any one member. That varies its quorum. */
const exposed = (role: Role, { leadsNext }: { readonly leadsNext: boolean }): Role => {
  const fields = { ...role.fields, ...weather }
  const inStorm: Role<Schema.Struct.Type<typeof weather>> = {
    ...role,
    fields,
    state: Schema.Struct(fields),
    initial: (start) => ({ ...role.initial(start), isStormy: true, isMusing: false, unheard: null }),
    *handle(state, stimulus, situation) {
      const { from, members, self } = situation
      if (isCalm(stimulus)) {
        const peers = members.filter((node) => node !== self.node)
        const unheard = leadsNext ? peers[yield* randomInt(peers.length)] ?? null : null
        const next = yield* role.handle(state, { _tag: "Timer", name: "Election" }, situation) ?? ignore(state)
        return { ...state, ...next, isStormy: false, unheard }
      }
      const isRemote = stimulus._tag === "Message" && from.node !== Model.environment && from.node !== self.node
      if (isRemote && (state.isStormy ? (yield* randomInt(2)) === 1 : from.node === state.unheard)) return state
      const { outputs, state: next } = yield* nested(role, state, stimulus, situation)
      yield* release(outputs)
      const hasHeard = state.isMusing || (isRemote && next !== state)
      return { ...state, ...next, isMusing: state.isStormy && hasHeard && outputs.length === 0 }
    },
  }
  return relaying(inStorm)
}

/**
 * The end of the storm, at the node whose messages are taken first. It does not come while a replica has heard something
 * without acting on it. Another run has lost those messages, and is nearly the same.
 */
const endOfStorm = (node: string, role: Role): Model.Client =>
  Model.client("the storm ends", {
    node,
    role: relaying(role),
    message: Calm({}),
    when: ({ states }) => states(role).every((state) => !(Predicate.hasProperty(state, "isMusing") && state.isMusing)),
  })

// ---------------------------------------------------------------------------------------------------------------------
// The worlds.

const proposal = (command: string): Propose => Propose({ client, request: 0, command })

const awaited = (role: Role, command: string): Role => askedAtStart(role, () => [proposal(command)])

/** The twins report nothing, so the history holds only what correct replicas have decided. */
const safety: ReadonlyArray<Property<Annals>> = [
  always(
    "agreement: no two correct replicas decide different commands for a slot",
    ({ history }) => agree(history.decisions),
  ),
  validity(["x", "y", "z"]),
]

const decides = (command: string): Property<Annals> => sometimes(`${command} is decided`, isDecided(command))

/** A leader that proposes two commands for one slot. */
const twoFaced = (role: Role) => twins(awaited(role, "x"), awaited(role, "y"))

const otherLies = ["a second liar", "messages that no correct replica would send"]

/** No leader changes, so the network can be the worst. A follower that forgot its vote would vote for both commands. */
const lyingLeader = (role: Role, { crashes, first, last, members }: WorldConfig): StandardWorld =>
  world(
    `The leader ${first} proposes both x and y for the first slot, and votes for both.` +
      (crashes > 0 ? ` The follower ${last} crashes and restarts.` : ""),
    restarting(last, crashes, decision, {
      name: "lying-leader",
      nodes: { ...Model.everywhere(members, role), [first]: [twoFaced(role)] },
      network: "set",
      ...hasten({ local: false, nodes: [first] }),
      timers: everyTimer([role], 0),
      history: annals,
      properties: [...safety, decides("x"), decides("y")],
    }),
    otherLies,
  )

/** The leader changes after a storm, and the next one gets a command of its own. */
const takeover = (role: Role, { first, members, second }: WorldConfig): StandardWorld => {
  const roleAt = (node: string) =>
    node === first ? splitting(twoFaced(role)) : exposed(role, { leadsNext: node === second })
  const history: Model.History<Annals & { readonly hasDecided: boolean }> = {
    initial: { ...annals.initial, hasDecided: false },
    record: (before, event) => ({
      ...annals.record(before, event),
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
        endOfStorm(names.nodes.charAt(0), role),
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
const progress = (role: Role, cast: WorldConfig): StandardWorld => {
  const { members } = cast
  const outage = outageOf(cast, [role])
  return world(`Commands are decided ${outage.about}.`, {
    ...outage.world,
    inTurn: true,
    timers: { ...everyTimer([role], 0), Election: Object.fromEntries(members.map((node) => [node, 1])) },
    nodes: Model.everywhere(members, role),
    clients: members.map((node) => Model.client("z", { node, role, message: proposal("z"), when: outage.asks(node) })),
    history: annals,
    properties: outage.goals("a command is decided", isDecided("z")),
  })
}

/** The worlds of a log that bears lies. */
export const ofLiars = (protocol: LogProtocol, cast: WorldConfig): Worlds => {
  const { first, members } = cast
  const role = protocol.makeReplica({ ...small, quorums: majority(members.length) })
  const opening = progress(role, cast)
  return {
    standard: [opening, lyingLeader(role, cast), takeover(role, cast)],
    free: freeOf(cast, {
      nodes: { ...Model.everywhere(members, role), [first]: [twoFaced(role)] },
      clients: members.map((node) => Model.client("z", { node, role, message: proposal("z") })),
      history: annals,
      properties: safety,
    }),
    misfit: misfitOf(opening, cast),
  }
}
