/**
 * A run in two acts, as in partial synchrony. In a storm, any message may be lost. Then the election timers of all replicas
 * fire, and the network is calm.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import { broadcast, randomInt } from "../../../role/Command.ts"
import * as Message from "../../../role/Message.ts"
import { nested, release } from "../../../role/nested.ts"
import { ignore, type Role, type Stimulus } from "../../../role/Role.ts"
import * as Model from "../../explore/Model.ts"
import type { Twins } from "./twins.ts"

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
export const splitting = (twins: Role<Twins>): Role => {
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
export const exposed = (role: Role, { leadsNext }: { readonly leadsNext: boolean }): Role => {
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
export const endOfStorm = (node: string, role: Role): Model.Client =>
  Model.client("the storm ends", {
    node,
    role: relaying(role),
    message: Calm({}),
    when: ({ states }) => states(role).every((state) => !(Predicate.hasProperty(state, "isMusing") && state.isMusing)),
  })
