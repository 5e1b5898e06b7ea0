/**
 * Evaluates a predicate on states, and remembers the results.
 *
 * @module
 */
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import type { Reversals } from "./Canonical.ts"
import { carries, type Envelope } from "./Event.ts"
import { type Actor, InvalidModel } from "./Layout.ts"
import { Pairs } from "./Parts.ts"
import type { Property, View } from "./Property.ts"
import type { Tables } from "./Tables.ts"

/** One view serves all states; `show` moves it to another state. */
class StateView<H> implements View<H> {
  private readonly tables: Tables<H>
  private row: Int32Array = new Int32Array(0)
  /** The places of the parts that were read since `show`, in order. */
  read: Array<number> = []
  /** The topics with an order in the parts that were read, and the one that the view shows reversed. See `Orders`. */
  private topics: Array<string> = []
  private reversed = ""

  constructor(tables: Tables<H>) {
    this.tables = tables
  }

  /** Moves the view to the state with this row. */
  show(row: Int32Array): void {
    this.row = row
    this.read = []
    this.topics = []
    this.reversed = ""
  }

  /** Finds out whether the verdict of the predicate that has just run depends on an order. */
  compareReversed(verdict: boolean, predicate: (view: View<H>) => boolean): void {
    for (const topic of this.topics) {
      this.reversed = topic
      this.tables.parts.orders.compare(topic, verdict, () => Boolean(predicate(this)))
    }
  }

  /** The id of a part of a state. Places in the row give local states and the history, and those behind it inboxes. */
  part(row: Int32Array, place: number): number {
    const { history, sites, width } = this.tables
    if (place === history) return row[place] ?? 0
    return (place < width ? sites.locals[row[place] ?? 0] : sites.inboxes[row[place - width] ?? 0]) ?? 0
  }

  // These are arrow functions, bound to the view, so that a predicate can destructure it.
  readonly state = <State extends object, Receives extends Message.Any>(
    role: Role<State, Receives>,
    node: string,
  ): State => {
    const actor = this.tables.layout.actorAt.get(node)?.get(role.name)
    if (actor === undefined) return this.refuse(`the state of ${role.name} at ${node}, which the model does not have`)
    // An actor holds only states of its role. Roles with the same name are variants with the same kind of state.
    return this.stateOf(actor) as State
  }

  readonly states = <State extends object, Receives extends Message.Any>(
    role: Role<State, Receives>,
  ): ReadonlyArray<State> => {
    const actors = this.tables.layout.actorsOfRole.get(role.name)
    if (actors === undefined) return this.refuse(`the states of ${role.name}, which no node of the model has`)
    const states: Array<State> = []
    // As in `state`.
    for (let i = 0; i < actors.length; i++) states.push(this.stateOf(actors[i]) as State)
    return states
  }

  get messages(): ReadonlyArray<Envelope> {
    const { layout, parts, sites, width } = this.tables
    for (const { index } of layout.actors) this.at(width + index)
    const packets = sites.allPackets(this.row.subarray(0, layout.actors.length))
    return packets
      .flatMap((packet) => parts.packets[packet] ?? [])
      .map(({ envelope, reversals }) => ({ ...envelope, message: this.shown(envelope.message, reversals()) }))
  }

  readonly messagesOf = <M extends Message.Any>(kind: Message.Kind<M>): ReadonlyArray<Envelope<M>> =>
    this.messages.filter(carries(kind))

  get history(): H {
    const { histories, history } = this.tables
    // Every row refers to an interned history. In a model without one, `H` is `undefined`.
    return histories.values[this.at(history)] as H
  }

  readonly down = (node: string): boolean => {
    const [actor] = this.tables.layout.actorAt.get(node)?.values() ?? []
    if (actor === undefined) return this.refuse(`whether ${node} is down, a node that the model does not have`)
    return this.local(actor)?.down === true
  }

  private at(place: number): number {
    if (!this.read.includes(place)) this.read.push(place)
    return this.part(this.row, place)
  }

  private shown<A>(value: A, reversals: Reversals<A>): A {
    if (reversals.size === 0) return value
    for (const topic of reversals.keys()) if (!this.topics.includes(topic)) this.topics.push(topic)
    return reversals.get(this.reversed) ?? value
  }

  private stateOf(actor: Actor | undefined): object | undefined {
    const local = this.local(actor)
    return local && this.shown(local.state, local.reversals())
  }

  private local(actor: Actor | undefined) {
    return this.tables.parts.locals[this.at(actor?.index ?? 0)]
  }

  /** The error for a property that does not fit the model. */
  problem(problem: string): InvalidModel {
    return new InvalidModel({ model: this.tables.layout.world.name, problem })
  }

  private refuse(what: string): never {
    throw this.problem(`a property reads ${what}; use a role and a node of the model`)
  }
}

// The first nodes of the tree: its two leaves, and its root.
const fails = 0
const holds = 1
const root = 2

/** The tree starts afresh when it has this many branches. A breadth-first search rarely needs the old ones again. */
const maxBranches = 100_000

/**
 * Evaluates one predicate on states. It depends only on the parts of a state that it reads, and those that it
 * has read decide which it reads next. So its results form a decision tree, and it runs only where a branch is missing.
 */
export class CachedPredicate<H> {
  /** The predicate's name in errors, such as `property "agreement"`. */
  readonly what: string
  private readonly predicate: (view: View<H>) => boolean
  private readonly view: StateView<H>
  /** For each node, the place of the part that the predicate reads there. */
  private places = [0, 0, 0]
  /** The next node, by a node and the id of its part. */
  private readonly branches = new Pairs()

  constructor(tables: Tables<H>, what: string, predicate: (view: View<H>) => boolean) {
    this.what = what
    this.predicate = predicate
    this.view = new StateView(tables)
  }

  holds(row: Int32Array): boolean {
    let node = root
    while (node >= root) node = this.branches.get(node, this.view.part(row, this.places[node] ?? 0))
    return node < 0 ? this.learn(row) : node === holds
  }

  private learn(row: Int32Array): boolean {
    const { branches, view } = this
    if (branches.count >= maxBranches) {
      branches.clear()
      this.places = [0, 0, 0]
    }
    view.show(row)
    const verdict = this.ask()
    const leaf = verdict ? holds : fails
    let node = root
    view.read.forEach((place, i) => {
      const part = view.part(row, place)
      const known = branches.get(node, part)
      this.places[node] = place
      node = known >= 0 ? known : branches.add(node, part, i === view.read.length - 1 ? leaf : this.places.push(0) - 1)
    })
    view.compareReversed(verdict, this.predicate)
    return verdict
  }

  private ask(): boolean {
    try {
      return Boolean(this.predicate(this.view))
    } catch (cause) {
      if (cause instanceof InvalidModel) throw cause
      throw this.view.problem(
        `its ${this.what} throws ${String(cause)}; it must return a boolean in every reachable state`,
      )
    }
  }
}

/** The predicates of the properties of one kind. */
export const predicatesOf = <H>(tables: Tables<H>, properties: ReadonlyArray<Property<H>>, tag: Property["_tag"]) =>
  properties
    .filter(({ _tag }) => _tag === tag)
    .map(({ holds, name }) => ({ name, predicate: new CachedPredicate(tables, `property "${name}"`, holds) }))
