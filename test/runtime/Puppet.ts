/** A role that takes orders, so that a test of the runtime reads as a list of actions. */
import { Schema } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import * as Address from "../../src/model/Address.ts"
import * as Log from "../../src/model/Log.ts"
import {
  between,
  broadcast,
  broadcastToPeers,
  cancelTimer,
  emit,
  invariant,
  Message,
  type Program,
  randomInt,
  reply,
  Role,
  send,
  setTimer,
} from "../../src/role/mod.ts"

const Act = Schema.Union([
  /** Changes a durable, a lazy or a volatile field of the state. */
  Schema.TaggedStruct("Keep", { n: Schema.Int }),
  Schema.TaggedStruct("KeepLazily", { n: Schema.Int }),
  Schema.TaggedStruct("Know", { n: Schema.Int }),
  /** Appends to the durable log. */
  Schema.TaggedStruct("Append", { n: Schema.Int }),
  Schema.TaggedStruct("Say", { to: Address.Address, n: Schema.Number, beforeSync: Schema.Boolean }),
  Schema.TaggedStruct("Answer", { n: Schema.Int }),
  Schema.TaggedStruct("SayToAll", {
    role: Schema.String,
    n: Schema.Number,
    self: Schema.Boolean,
    unhurried: Schema.optionalKey(Schema.Array(NodeId)),
  }),
  Schema.TaggedStruct("Tell", {}),
  Schema.TaggedStruct("Draw", { bound: Schema.Int }),
  Schema.TaggedStruct("SetTimer", {
    name: Schema.Literals(["tick", "tock"]),
    minMs: Schema.Number,
    maxMs: Schema.Number,
  }),
  Schema.TaggedStruct("CancelTimer", { name: Schema.Literals(["tick", "tock"]) }),
  Schema.TaggedStruct("Crash", {}),
  Schema.TaggedStruct("AssertKept", { n: Schema.Int }),
])

export type Act = typeof Act.Type

/** Orders a puppet to do something. */
export interface Do {
  readonly _tag: "Do"
  readonly acts: ReadonlyArray<Act>
}
export const Do: Message.Message<Do> = Message.make("Do", { acts: Schema.Array(Act) })

/** A message that a puppet sends on request. Other puppets only note it. */
export interface Said {
  readonly _tag: "Said"
  readonly n: number
}
export const Said: Message.Message<Said> = Message.make("Said", { n: Schema.Int })

/** A puppet's state. It emits its state when it starts and when asked. */
export interface State {
  readonly kept: number
  readonly lazy: number
  readonly known: number
  readonly log: Log.Log<number>
}
export interface Told extends State {
  readonly _tag: "Told"
}
export const Told: Message.Message<Told> = Message.make("Told", {
  kept: Schema.Int,
  lazy: Schema.Int,
  known: Schema.Int,
  log: Log.schema(Schema.Int),
})

/** Emitted when something happens to a puppet. */
export interface Noted {
  readonly _tag: "Noted"
  readonly what: string
}
export const Noted: Message.Message<Noted> = Message.make("Noted", { what: Schema.String })

export const note = (what: string) => emit(Noted({ what }))

function* perform(state: State, act: Act): Program<State, Said, "tick" | "tock", Told | Noted> {
  switch (act._tag) {
    case "Keep":
      return { ...state, kept: act.n }
    case "KeepLazily":
      return { ...state, lazy: act.n }
    case "Know":
      return { ...state, known: act.n }
    case "Append":
      return { ...state, log: Log.append(state.log, act.n) }
    case "Say":
      yield* send(act.to, Said({ n: act.n }), { beforeSync: act.beforeSync })
      return state
    case "Answer":
      yield* reply(Said({ n: act.n }))
      return state
    case "SayToAll":
      yield* act.self
        ? broadcast(act.role, Said({ n: act.n }))
        : broadcastToPeers(act.role, Said({ n: act.n }), { unhurried: act.unhurried ?? [] })
      return state
    case "Tell":
      yield* emit(Told(state))
      return state
    case "Draw":
      yield* note(`drew ${yield* randomInt(act.bound)}`)
      return state
    case "SetTimer":
      yield* setTimer(act.name, between(act.minMs, act.maxMs))
      return state
    case "CancelTimer":
      yield* cancelTimer(act.name)
      return state
    case "Crash":
      throw new Error("told to crash")
    case "AssertKept":
      invariant(state.kept === act.n, () => `it keeps ${state.kept}, not ${act.n}`)
      return state
  }
}

export const initial: State = { kept: 0, lazy: 0, known: 0, log: Log.empty() }

/** Makes a puppet with this name. */
export const make = (name: string, start: State = initial): Role.Role =>
  Role.make(name, {
    receives: [Do, Said],
    sends: [Said],
    emits: [Told, Noted],
    timers: ["tick", "tock"],
    state: { kept: Schema.Int, lazy: Schema.Int, known: Schema.Int, log: Log.schema(Schema.Int) },
    durable: ["kept", "log"],
    lazy: ["lazy"],
    initial: () => start,
    *onStart(state) {
      yield* emit(Told(state))
      return state
    },
    on: {
      *Do(state, { acts }) {
        let next = state
        for (const act of acts) next = yield* perform(next, act)
        return next
      },
      *Said(state, { n }) {
        yield* note(`heard ${n}`)
        return state
      },
    },
    onTimer: {
      *tick(state) {
        yield* note("tick")
        return state
      },
      *tock(state) {
        yield* note("tock")
        return state
      },
    },
  })
