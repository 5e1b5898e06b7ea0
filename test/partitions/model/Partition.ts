/**
 * A partition as one role. Its durable state stands for the log of a whole cluster, and each step for one slot.
 *
 * @module
 */
import { Schema } from "effect"
import { type Address, emit, reply, Role, send } from "@synod/synod/role"
import * as M from "./messages.ts"
import * as Store from "./Store.ts"

/**
 * - The old partition: whole → copying → ready → cut → done, or undone from any phase before the cut.
 * - The new partition: following → active → done, or following → discarded.
 */
const Phase = Schema.Literals([
  "whole",
  "copying",
  "ready",
  "cut",
  "done",
  "undone",
  "following",
  "active",
  "discarded",
])
export type Phase = typeof Phase.Type

/** The `handover` is the store at the cut. It stands for the log that the old partition may not compact yet. */
const fields = { phase: Phase, store: Store.Store, handover: Schema.NullOr(Store.Store) }
export type State = Role.StateOf<typeof fields>

export const nameOf = ({ node }: Address.Address): Store.Name => Schema.decodeUnknownSync(Store.Name)(node)

export const isServing = ({ phase }: State): boolean => phase !== "following" && phase !== "discarded"

/** A partition's own state says which keys it serves. */
export const serves = (state: State, self: Store.Name, key: Store.Key): boolean =>
  isServing(state) && Store.ownerOf(state.store, key) === self

/** The steps that planted bugs replace. */
export const rules = {
  fork: Store.fork,
  accept: Store.accept,
  /** The hint comes first, so the fork still has the letters that the old partition has skipped. */
  acknowledge: (store: Store.Store, learn: (store: Store.Store) => Store.Store, target: Store.Name, counter: number) =>
    Store.trim(learn(store), target, counter),
  /** The new partition starts from the store at the cut. */
  activate: (_earlier: Store.Store, handover: Store.Store): Store.Store => handover,
  /** The old partition's log decides between the cut and an undo: the first one wins. */
  undo: (state: State): State =>
    state.phase === "cut" || state.phase === "done" ? state : { ...state, phase: "undone" },
  /** A restart loses nothing. */
  recover: (store: Store.Store): Store.Store => store,
}
export type Rules = typeof rules

/** Makes the role. A world that is not about the copy lets the old partition start as "ready". */
export const make = ({ accept, acknowledge, activate, fork, recover, undo }: Rules, first: Phase) => {
  const learn = (store: Store.Store, version: Store.Version) => version > store.version ? fork(store) : store
  return Role.make("Partition", {
    receives: [M.Deliver, M.Acknowledge, M.Begin, M.Cut, M.Undo, M.Copy, M.Discard, M.CaughtUp, M.Activated],
    sends: [M.Deliver, M.Acknowledge, M.Ready, M.Copy, M.Discard, M.CaughtUp, M.Activated],
    emits: [M.Handled],
    state: fields,
    durable: ["phase", "store", "handover"],
    initial: (): State => ({ phase: first, store: Store.empty, handover: null }),
    *onStart(state) {
      return { ...state, store: recover(state.store) }
    },
    on: {
      *Deliver(state, { letter, number, version }, { from, self }) {
        if (!isServing(state)) return state
        const source = nameOf(from)
        let store = learn(state.store, version)
        if (number === store.counters[source] + 1) {
          const accepted = accept(store, letter, { source, target: nameOf(self) })
          if (accepted.rows !== store.rows) yield* emit(M.Handled({ letter }))
          store = Store.count(accepted, source)
        }
        yield* reply(M.Acknowledge({ version: store.version, counter: store.counters[source] }))
        return { ...state, store }
      },
      *Acknowledge(state, { counter, version }, { from }) {
        if (!isServing(state)) return state
        return { ...state, store: acknowledge(state.store, (store) => learn(store, version), nameOf(from), counter) }
      },

      // The old partition.
      *Begin(state) {
        if (state.phase === "ready") yield* reply(M.Ready({}))
        return state.phase === "whole" ? { ...state, phase: "copying" } : state
      },
      *CaughtUp(state) {
        return state.phase === "copying" ? { ...state, phase: "ready" } : state
      },
      *Cut(state) {
        if (state.phase !== "ready") return state
        const store = fork(state.store)
        return { phase: "cut", store, handover: store }
      },
      *Activated(state) {
        if (state.phase !== "cut") return state
        return { phase: "done", store: Store.without(state.store, "moving"), handover: null }
      },
      *Undo(state) {
        return undo(state)
      },

      // The new partition.
      *Copy(state, { store }) {
        if (state.phase === "discarded") return state
        const isCut = store.version === 1
        yield* reply(isCut ? M.Activated({}) : M.CaughtUp({}))
        if (state.phase !== "following") return state
        return isCut ? { ...state, phase: "active", store: activate(state.store, store) } : { ...state, store }
      },
      *Discard(state) {
        return state.phase === "following" ? { ...state, phase: "discarded", store: Store.empty } : state
      },
    },
  })
}

/** Sends all that waits for a target, for the first time or again. */
export function* transmit(state: State, target: Store.Name) {
  const { outboxes: { [target]: { acknowledged, waiting } }, version } = state.store
  for (const [index, letter] of waiting.entries()) {
    yield* send(M.addressOf(target), M.Deliver({ version, number: acknowledged + index + 1, letter }))
  }
  return state
}

/** The old partition tells the new one how the split stands. It needs no command for that. */
export function* drive(state: State) {
  const to = M.addressOf("new")
  if (state.phase === "copying") yield* send(to, M.Copy({ store: state.store }))
  if (state.handover !== null) yield* send(to, M.Copy({ store: state.handover }))
  if (state.phase === "undone") yield* send(to, M.Discard({}))
  return state
}

/** The new partition announces itself, so that the third one learns of the cut even if the old one is down. */
export function* announce(state: State) {
  const { counters, version } = state.store
  yield* send(M.addressOf("third"), M.Acknowledge({ version, counter: counters.third }))
  return state
}

/** The new partition deletes the half that has stayed. */
export const sweep = (state: State): State => ({
  ...state,
  phase: "done",
  store: Store.without(state.store, "staying"),
})
