/** The nodes a to e with views, moved by hand. Lists of nodes are strings of their letters. */
import * as View from "../../../src/model/View.ts"
import type { Entry } from "../../../src/protocols/log/Entry.ts"
import { Propose } from "../../../src/protocols/log/messages.ts"
import type { ReplicaOptions } from "../../../src/protocols/log/settings.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { makeReplica } from "../../../src/protocols/reconfiguration/Replica.ts"
import * as Seal from "../../../src/protocols/reconfiguration/seal.ts"
import type { Cluster } from "../../../src/protocols/reconfiguration/Setup.ts"
import { Announce, FetchedSlots, type State } from "../../../src/protocols/reconfiguration/state.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import type * as Message from "../../../src/role/Message.ts"
import { ballot, clientOf, type Flight, id, Replicas, slot } from "../log/Replicas.ts"

const contactsOf = (names: string) => Array.from(names, (name) => ({ node: id(name), address: name }))

/** View 1, in which a, b and c run Raft. */
export const first = View.first(contactsOf("abc"), raft.name)

/** A later view. Its candidate is its first member, and it names the first disk of each. */
export const viewOf = (number: number, start: number, members: string, learners = ""): View.View => ({
  ...first,
  number,
  start: slot(start),
  members: contactsOf(members).map((one) => ({ ...one, disk: View.lists(first, one.node) ? 0 : 1 })),
  learners: contactsOf(learners).map((one) => ({ ...one, replaces: null })),
  candidate: id(members.charAt(0)),
})

/** The entries of the slots [from, to). Each holds the number of its slot. */
export const entriesOf = (from: number, to: number): ReadonlyArray<Entry> =>
  Array.from({ length: to - from }, (_, index) => ({ ballot: ballot(1, "a"), commands: [from + index] }))

/** The answer to a fetch: the slots [from, to), from a node that holds all below `chosen`. */
export const slotsOf = (view: View.View, from: number, to: number, chosen = to): FetchedSlots =>
  FetchedSlots({ view, first: slot(from), entries: entriesOf(from, to), chosen: slot(chosen) })

export const announcing = (view: number, chosen: number, isListed = true): Announce =>
  Announce({ view, chosen: slot(chosen), isListed })

/** A message between the replicas of a view. */
export const inView = (inView: number, message: Message.Any, protocol = raft.name): Message.Any =>
  Object.assign({ _tag: message._tag }, { inView, protocol, message })

export class Nodes extends Replicas<State, Message.Any> {
  constructor(settings: Partial<ReplicaOptions> = {}, changes: Partial<Cluster> = {}) {
    const cluster: Cluster = { protocols: [raft, multiPaxos, viewstamped], first, address: "", ...changes }
    super((options) => makeReplica(cluster, options), "abcde", settings)
  }

  /** Does something, and returns the messages that it causes. All messages on their way are lost. */
  sentBy(act: () => void): ReadonlyArray<Flight> {
    this.flying = []
    act()
    return this.flying.splice(0)
  }

  /** Gives a node messages, and returns those that it sends. */
  hear(name: string, from: string, ...messages: ReadonlyArray<Message.Any>): ReadonlyArray<Flight> {
    return this.sentBy(() => this.receive(name, from, ...messages))
  }

  /** Lets a node copy the slots before a view from e, and so enter it. */
  join(name: string, view: View.View): this {
    this.hear(name, "e", announcing(view.number, view.start), slotsOf(view, this.state(name).chosen, view.start))
    return this
  }

  /** Makes a client on the node propose a view. */
  seal(name: string, view: View.Proposal): void {
    this.ask(name, Propose({ client: clientOf(name), request: 100, command: Seal.make(view) }))
  }

  /** The number of the view that a node is in. */
  view(name: string): number {
    return this.state(name).current?.number ?? 1
  }

  /** Takes a node's outputs since the last call, and returns the tags of its events. */
  told(name: string): ReadonlyArray<string> {
    return this.events(name).map(({ _tag }) => _tag)
  }
}

/** Each message as its tag and its receiver. */
export const brief = (flights: ReadonlyArray<Flight>): ReadonlyArray<string> =>
  flights.map(({ message, to }) => `${message._tag} to ${to}`)
