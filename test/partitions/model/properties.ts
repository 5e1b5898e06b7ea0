/**
 * What a split must keep true, and what must happen in the end.
 *
 * @module
 */
import { emittedIn, type Model, Property } from "@synod/synod/testing"
import { Handled } from "./messages.ts"
import * as Partition from "./Partition.ts"
import { Key, type Letter, Name, type Store } from "./Store.ts"

/** The receivers of each actor's letters, in the order in which it sends them. */
export type Script = { readonly [sender in Key]?: ReadonlyArray<Key> }

/** The letters that have taken effect for each actor, at any partition. */
export type Effects = { readonly [receiver in Key]: ReadonlyArray<Letter> }
type View = Property.View<Effects>

export const history: Model.History<Effects> = {
  initial: { staying: [], moving: [], other: [] },
  record: (effects, event) =>
    emittedIn(event, Handled).reduce(
      (effects, { letter }) => ({ ...effects, [letter.receiver]: [...effects[letter.receiver], letter] }),
      effects,
    ),
}

export const oneOwner = "no key has two owners that serve"
export const once = "a message takes effect at most once"
export const inOrder = "messages take effect in their sender's order"
export const atOwner = "the owner of a key has all its effects"
export const arrives = "every message between live partitions arrives"
export const ends = "the split finishes or is undone"

// A view finds a role by its name, so this one also stands for those with planted bugs.
const role = Partition.make(Partition.rules, "whole")
const keys = Key.literals
const pairs = keys.flatMap((sender) => keys.map((receiver) => ({ sender, receiver })))

export const stateOf = (view: Property.View, name: Name): Partition.State => view.state(role, name)

const ownersOf = (view: View, key: Key) =>
  Name.literals.filter((name) => Partition.serves(stateOf(view, name), name, key))

const handled = ({ history }: View, sender: Key, receiver: Key) =>
  history[receiver].filter((letter) => letter.sender === sender).map(({ nth }) => nth)

const scripted = (script: Script, sender: Key, receiver: Key) =>
  (script[sender] ?? []).flatMap((key, nth) => key === receiver ? [nth] : [])

const isOnce = (view: View) =>
  pairs.map(({ receiver, sender }) => handled(view, sender, receiver)).every((all) => new Set(all).size === all.length)

const isInOrder = (view: View, script: Script) =>
  pairs.every(({ receiver, sender }) => {
    const expected = scripted(script, sender, receiver)
    return [...new Set(handled(view, sender, receiver))].every((nth, index) => nth === expected[index])
  })

const isAtOwner = (view: View, key: Key) => {
  const words = (letters: ReadonlyArray<Letter>) => letters.map(({ nth, sender }) => sender + nth).join()
  return ownersOf(view, key).every((name) =>
    words(stateOf(view, name).store.rows[key].handled) === words(view.history[key])
  )
}

/** A letter may wait only while no live partition serves its sender or its receiver. */
const hasArrived = (view: View, script: Script) => {
  const isLive = (key: Key) => ownersOf(view, key).some((name) => !view.down(name))
  return pairs.every(({ receiver, sender }) =>
    handled(view, sender, receiver).length >= scripted(script, sender, receiver).length ||
    !isLive(sender) || !isLive(receiver)
  )
}

const isFinished = (view: View) => stateOf(view, "old").phase === "done" && stateOf(view, "new").phase === "done"

const isUndone = (view: View) => stateOf(view, "old").phase === "undone" && stateOf(view, "new").phase === "discarded"

const hasWaiting = ({ outboxes }: Store) => Name.literals.some((name) => outboxes[name].waiting.length > 0)

const isDrained = (view: View) => !view.states(role).some(({ store }) => hasWaiting(store))

const outlastsCut = (view: View) => {
  const { handover } = stateOf(view, "old")
  const { store } = stateOf(view, "third")
  return handover !== null && (hasWaiting(handover) || store.version === 0 && hasWaiting(store))
}

/** Whenever the goal does not hold, it holds again later. */
const settles = (name: string, goal: (view: View) => boolean) =>
  Property.leadsTo(name, (view: View) => !goal(view), goal)

export const properties = (script: Script): ReadonlyArray<Property.Property<Effects>> => [
  Property.always(oneOwner, (view: View) => keys.every((key) => ownersOf(view, key).length <= 1)),
  Property.always(once, isOnce),
  Property.always(inOrder, (view: View) => isInOrder(view, script)),
  Property.always(atOwner, (view: View) => keys.every((key) => isAtOwner(view, key))),
  settles(arrives, (view) => hasArrived(view, script)),
  settles(ends, (view) => isFinished(view) || isUndone(view) || view.down("old") || view.down("new")),
  settles("every outbox drains", (view) => isDrained(view) || Name.literals.some((name) => view.down(name))),
  Property.sometimes("the split finishes", isFinished),
  Property.sometimes("a message that was sent by the old map outlasts the cut", outlastsCut),
]

export const mayBeUndone = Property.sometimes("the split is undone", isUndone)
