/**
 * Planted bugs, each with a world that shows it and the property that it breaks.
 *
 * @module
 */
import { type Rules, rules } from "./Partition.ts"
import { arrives, atOwner, ends, inOrder, once, oneOwner } from "./properties.ts"
import { empty, enqueue, fork, handle, ownerOf, trim } from "./Store.ts"
import { type World, world } from "./worlds.ts"

export interface Mutant {
  readonly bug: string
  readonly world: World
  readonly breaks: string
}

const outward = { script: { moving: ["other", "other"] } } as const
const inward = { script: { other: ["moving", "moving"] } } as const
const commanded = { script: { other: ["moving"] }, commands: ["first"], faults: {} } as const

/** The new partition gets fresh channels. The old one drains its outboxes and forwards, and nobody waits for it. */
const forwarding: Rules = {
  ...rules,
  fork: (store) => ({ ...store, version: 1 }),
  activate: (_, { rows }) => ({ ...empty, version: 1, rows }),
  accept: (store, letter, { target }) =>
    ownerOf(store, letter.receiver) === target ? handle(store, letter) : enqueue(store, letter),
}

const without = (model: World, action: string): World => ({
  ...model,
  actions: (model.actions ?? []).filter(({ name }) => name !== action),
})

export const mutants: ReadonlyArray<Mutant> = [
  {
    bug: "the new partition sends before the old outbox has drained",
    world: world(outward, forwarding),
    breaks: inOrder,
  },
  {
    bug: "the third partition sends directly before its earlier messages were forwarded",
    world: world(inward, forwarding),
    breaks: inOrder,
  },
  {
    bug: "the old partition undoes a split after the cut",
    world: world(commanded, {
      ...rules,
      undo: (state) =>
        state.phase === "cut"
          ? { phase: "undone", store: { ...state.store, version: 0 }, handover: null }
          : rules.undo(state),
    }),
    breaks: oneOwner,
  },
  {
    bug: "the old partition ignores an undo once it is ready to cut",
    world: world(commanded, { ...rules, undo: (state) => state.phase === "ready" ? state : rules.undo(state) }),
    breaks: ends,
  },
  {
    bug: "the new partition starts from a copy that ends before the cut",
    world: world(commanded, { ...rules, activate: fork }),
    breaks: atOwner,
  },
  {
    bug: "a fork forgets the counter",
    world: world(outward, { ...rules, fork: (store) => ({ ...fork(store), counters: store.counters }) }),
    breaks: once,
  },
  {
    bug: "a restart forgets the counters",
    world: world(inward, { ...rules, recover: (store) => ({ ...store, counters: empty.counters }) }),
    breaks: once,
  },
  {
    bug: "a receiver handles a moved sender's message from the old partition",
    world: world(outward, {
      ...rules,
      accept: (store, letter, { target }) => ownerOf(store, letter.receiver) === target ? handle(store, letter) : store,
    }),
    breaks: once,
  },
  {
    bug: "a sender drops acknowledged messages before it takes the hint",
    world: world(inward, {
      ...rules,
      acknowledge: (store, learn, target, counter) => learn(trim(store, target, counter)),
    }),
    breaks: arrives,
  },
  {
    bug: "only the old partition tells the third one of the cut",
    world: without(world({ ...inward, faults: { stops: { times: 1, nodes: ["old"] } } }), "announce"),
    breaks: arrives,
  },
]
