/** Views with one thing wrong: the explorer has to find every one. */
import { Log, Slot } from "../../../src/model/mod.ts"
import { Accept } from "../../../src/protocols/multipaxos/messages.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import { FetchedSlots } from "../../../src/protocols/reconfiguration/state.ts"
import { Message, Role } from "../../../src/role/mod.ts"
import { nested, release } from "../../../src/role/runStep.ts"
import { succession, type World } from "../../../src/testing/builtin/worlds/views.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { exploring } from "../../catalogue/exploring.ts"
import * as worlds from "./worlds.ts"

type Meddle = NonNullable<World["meddle"]>

const blind: Meddle = (replica) => ({
  ...replica,
  handle(state, stimulus, context) {
    if (stimulus._tag !== "Message" || !Message.is(Accept, stimulus.message)) {
      return replica.handle(state, stimulus, context)
    }
    const message = Accept({ ...stimulus.message, commands: Seal.hide(stimulus.message.commands) })
    return replica.handle(state, { ...stimulus, message }, context)
  },
})

const stateless: Meddle = (replica) => ({
  ...replica,
  handle(state, stimulus, context) {
    if (stimulus._tag !== "Message" || !Message.is(FetchedSlots, stimulus.message) || state.copy === null) {
      return replica.handle(state, stimulus, context)
    }
    const { chosen } = stimulus.message
    const log = Log.empty(chosen)
    const message = FetchedSlots({ ...stimulus.message, first: chosen, entries: [] })
    return replica.handle({ ...state, chosen, log, copy: { ...state.copy, log } }, { ...stimulus, message }, context)
  },
})

const unsynced: Meddle = (replica, node) =>
  node === "a" ? replica : {
    ...replica,
    durable: replica.durable.filter((field) => field !== "log"),
    lazy: [...replica.lazy, "log"],
    // The node's own assertion would stop it as it starts, before the explorer has looked at its state.
    handle: (state, stimulus, context) =>
      state.current !== null && Log.endIndex(state.log) < state.current.start
        ? undefined
        : replica.handle(state, stimulus, context),
  }

const hasty: Meddle = (replica) => ({
  ...replica,
  *handle(state, stimulus, context) {
    const next = yield* replica.handle(state, stimulus, context) ?? Role.ignore(state)
    if (next.mode._tag !== "Leader" || !Log.get(next.log, next.chosen)?.commands.some(Seal.is)) return next
    const sure = { ...next, chosen: Slot.advance(next.chosen) }
    return yield* replica.handle(sure, { _tag: "Start" }, context) ?? Role.ignore(sure)
  },
})

const parked: Meddle = (replica) => ({
  ...replica,
  *handle(state, stimulus, context) {
    const { outputs, state: next } = yield* nested(replica, state, stimulus, context)
    const isCopy = stimulus._tag === "Message" && Message.is(FetchedSlots, stimulus.message)
    yield* release(outputs.filter((output) => !(isCopy && output._tag === "Emit" && output.event._tag === "Decided")))
    return next
  },
})

const impostor: Meddle = (replica, node) =>
  node !== "a" ? replica : {
    ...replica,
    handle: (state, stimulus, context) => replica.handle({ ...state, disk: 0, whole: true }, stimulus, context),
  }

const mutant = (name: string, world: World, meddle: Meddle, property: RegExp): Bug =>
  exploring(succession, property)(name, {
    source: "the safety argument of views",
    states: 1_000_000,
    world,
    wrong: { meddle },
  })

const unsealed: World = { ...worlds.twoAtOnce, commands: { a: [{ view: 2, members: "a" }, "x"], b: ["y"] } }

export const mutants: ReadonlyArray<Bug> = [
  mutant("an old member does not see the seal", unsealed, blind, /^agreement/),
  mutant("a new member votes without the state", worlds.twice, stateless, /holds every slot/),
  mutant("a view begins before its state is durable", worlds.twice, unsynced, /holds every slot|^agreement/),
  mutant("a leader acts on an undecided seal, so a view gets two successors", worlds.twoAtOnce, hasty, /one successor/),
  mutant("a reader is parked at the end of an old log", worlds.away, parked, /^the reader/),
  mutant("a name that is used again votes on its empty disk", worlds.reusedName, impostor, /^agreement/),
]
