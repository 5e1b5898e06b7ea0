/**
 * Checks properties that must come to hold on every complete path.
 *
 * Consider the states in which the property is due, and all that are reachable from them without satisfying it. The
 * property is broken if and only if these contain a fair loop, or a state after which nothing has to happen.
 *
 * @module
 */
import { Formatter } from "effect"
import { at, withRoom } from "../../internal/Rows.ts"
import * as Address from "../../model/Address.ts"
import { CachedPredicate } from "./CachedPredicate.ts"
import { normalise, text } from "./Canonical.ts"
import type { Event, Handled } from "./Event.ts"
import { environment, type Fair, type Fairness, type Strength } from "./Model.ts"
import type { Property } from "./Property.ts"
import type { Search } from "./Search.ts"
import type { Path } from "./Tracer.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Obligations: the steps that a model's fairness does not allow to be put off for ever.

const noObligation = -1

const named = (fair: Fair | undefined, name: string): Strength | undefined =>
  typeof fair !== "object" ? fair : Object.hasOwn(fair, name) ? fair[name] : undefined

const strengthOf = (fairness: Fairness, { from, stimulus }: Handled): Strength | undefined => {
  if (stimulus._tag === "Action") return named(fairness.actions, stimulus.name)
  if (stimulus._tag === "Timer") return named(fairness.timers, stimulus.name)
  if (stimulus._tag !== "Message") return undefined
  return from.node === environment
    ? named(fairness.clients, from.role)
    : named(fairness.messages, stimulus.message._tag)
}

/** Numbers the obligations of a model: one for each fair stimulus of each role on each node. */
class FairnessConstraints {
  /** By obligation. */
  readonly strengths: Array<Strength> = []
  private readonly fairness: Fairness | undefined
  private readonly events: ReadonlyArray<Event>
  private readonly ids = new Map<string, number>()
  private readonly byEvent: Array<number | undefined>

  constructor(fairness: Fairness | undefined, events: ReadonlyArray<Event>) {
    this.fairness = fairness
    this.events = events
    this.byEvent = new Array(events.length)
  }

  /** The obligations that a transition fulfils. Only a batch has several. */
  of(events: ReadonlyArray<number>, isOptional: boolean): ReadonlyArray<number> {
    const { fairness } = this
    if (fairness === undefined || isOptional) return []
    return events.map((id) => this.byEvent[id] ??= this.obligationOf(fairness, id)).filter((obligation) =>
      obligation !== noObligation
    )
  }

  private obligationOf(fairness: Fairness, id: number): number {
    const event = this.events[id]
    if (event?._tag !== "Handled") return noObligation
    const strength = strengthOf(fairness, event)
    if (strength === undefined) return noObligation
    const { from, self, stimulus } = event
    const key = text([Address.format(self), Address.format(from), normalise(stimulus)], Formatter.format)
    const obligation = this.ids.get(key) ?? this.strengths.push(strength) - 1
    this.ids.set(key, obligation)
    return obligation
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A directed graph whose edges may fulfil obligations.

/** The target of an edge that leaves the graph. */
const outside = -1

/** Vertices and edges are numbers from 0. The edges are added vertex by vertex. */
class Graph {
  /** The number of vertices whose edges are complete. */
  size = 0
  /** Two integers per edge: its target and its obligation. */
  private edges = new Int32Array(64)
  private edgeCount = 0
  private firstEdges = new Int32Array(64)

  get bytes(): number {
    return this.edges.byteLength + this.firstEdges.byteLength
  }

  /** Adds an edge from the vertex `size`. */
  add(target: number, obligation: number): void {
    this.edges = withRoom(this.edges, 2 * this.edgeCount + 2)
    this.edges[2 * this.edgeCount] = target
    this.edges[2 * this.edgeCount++ + 1] = obligation
  }

  /** Completes the vertex `size`. */
  complete(): void {
    this.firstEdges = withRoom(this.firstEdges, this.size + 2)
    this.firstEdges[++this.size] = this.edgeCount
  }

  target(edge: number): number {
    return at(this.edges, 2 * edge)
  }

  obligation(edge: number): number {
    return at(this.edges, 2 * edge + 1)
  }

  /** The first edge from a vertex. Its edges end where those of the next vertex begin. */
  first(vertex: number): number {
    return at(this.firstEdges, vertex)
  }

  edgesFrom(vertex: number): ReadonlyArray<number> {
    const edges: Array<number> = []
    for (let edge = this.first(vertex); edge < this.first(vertex + 1); edge++) edges.push(edge)
    return edges
  }
}

const unseen = 0
const closed = 2 ** 31 - 1

/**
 * The strongly connected components among these vertices that contain a cycle (Tarjan, "Depth-First Search and Linear Graph
 * Algorithms", 1972). For each vertex, `lows` holds the lowest height of the stack that it reaches, or `unseen`. Before and
 * after a call, all are `closed`.
 */
const componentsOf = (
  graph: Graph,
  lows: Int32Array,
  vertices: ReadonlyArray<number>,
): Array<ReadonlyArray<number>> => {
  const found: Array<ReadonlyArray<number>> = []
  const stack: Array<number> = []
  const path: Array<{ readonly vertex: number; readonly height: number; edge: number; loops: boolean }> = []
  const enter = (vertex: number) =>
    path.push({ vertex, height: lows[vertex] = stack.push(vertex), edge: graph.first(vertex), loops: false })
  for (const vertex of vertices) lows[vertex] = unseen
  for (const root of vertices) {
    if (lows[root] === unseen) enter(root)
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const { edge, height, vertex } = top
      if (edge === graph.first(vertex + 1)) {
        path.pop()
        if (lows[vertex] !== height) continue
        const component = stack.splice(height - 1)
        for (const member of component) lows[member] = closed
        if (top.loops) found.push(component)
        continue
      }
      const low = graph.target(edge) === outside ? closed : at(lows, graph.target(edge))
      if (low === unseen) enter(graph.target(edge))
      else {
        lows[vertex] = Math.min(at(lows, vertex), low)
        top.loops ||= low !== closed
        top.edge++
      }
    }
  }
  return found
}

// ---------------------------------------------------------------------------------------------------------------------
// Finds a loop that a fair behaviour can repeat for ever.
//
// A loop through a whole component is fair unless it neglects an obligation. If a weak obligation is neglected, no
// smaller loop is fair either. If a strong one is, a smaller loop may avoid the states in which it is possible (Emerson
// and Lei, "Modalities for Model Checking: Branching Time Logic Strikes Back", 1987).

/** Edges that lead from a vertex back to it. */
interface Loop {
  readonly start: number
  readonly edges: ReadonlyArray<number>
}

/** A fair loop through the lowest vertex that has one. `strengths` are those of the obligations. */
const fairLoop = (graph: Graph, strengths: ReadonlyArray<Strength>): Loop | undefined => {
  const lows = new Int32Array(graph.size).fill(closed)
  const candidates = componentsOf(graph, lows, Array.from({ length: graph.size }, (_, vertex) => vertex))
  let best: { readonly start: number; readonly members: ReadonlySet<number> } | undefined
  for (const component of candidates) {
    const start = component.reduce((a, b) => Math.min(a, b))
    if (best !== undefined && best.start < start) continue
    const members = new Set(component)
    const edges = component.flatMap((vertex) => graph.edgesFrom(vertex).filter((e) => members.has(graph.target(e))))
    const obligations = neglected(graph, strengths, edges)
    if (obligations.length === 0) best = { start, members }
    else {
      const rest = component.filter((vertex) =>
        !obligations.some((obligation) => possibleAt(graph, vertex).has(obligation))
      )
      for (const smaller of componentsOf(graph, lows, rest)) candidates.push(smaller)
    }
  }
  return best && { start: best.start, edges: tour(graph, strengths, best.members, best.start) }
}

const possibleAt = (graph: Graph, vertex: number): ReadonlySet<number> =>
  new Set(
    graph.edgesFrom(vertex).map((edge) => graph.obligation(edge)).filter((obligation) => obligation !== noObligation),
  )

/** The obligations that a behaviour neglects if it takes just these edges for ever. */
const neglected = (graph: Graph, strengths: ReadonlyArray<Strength>, edges: ReadonlyArray<number>): Array<number> => {
  const vertices = new Set(edges.map((edge) => graph.target(edge)))
  const chances = new Map<number, number>()
  for (const vertex of vertices) {
    for (const obligation of possibleAt(graph, vertex)) chances.set(obligation, (chances.get(obligation) ?? 0) + 1)
  }
  for (const edge of edges) chances.delete(graph.obligation(edge))
  return Array.from(chances.keys()).filter((obligation) =>
    strengths[obligation] === "strong" || chances.get(obligation) === vertices.size
  )
}

/** A short fair loop in a fair component. It attends to one neglected obligation after the other, and then returns. */
const tour = (graph: Graph, strengths: ReadonlyArray<Strength>, members: ReadonlySet<number>, start: number) => {
  let edges: ReadonlyArray<number> = []
  for (let here = start;; here = graph.target(edges.at(-1) ?? 0)) {
    const isBack = here === start && edges.length > 0
    const loop = isBack
      ? edges
      : edges.concat(shortestPath(graph, members, here, (edge) => graph.target(edge) === start))
    const [obligation] = neglected(graph, strengths, loop)
    if (obligation === undefined) return loop
    const attends = (edge: number) =>
      graph.obligation(edge) === obligation ||
      (strengths[obligation] === "weak" && !possibleAt(graph, graph.target(edge)).has(obligation))
    edges = edges.concat(shortestPath(graph, members, here, attends))
  }
}

/** The shortest way within a component that ends with a wanted edge. */
const shortestPath = (
  graph: Graph,
  members: ReadonlySet<number>,
  from: number,
  isWanted: (edge: number) => boolean,
) => {
  const arrivals = new Map<number, { readonly vertex: number; readonly edge: number } | undefined>([[from, undefined]])
  for (const vertex of arrivals.keys()) {
    for (const edge of graph.edgesFrom(vertex)) {
      const target = graph.target(edge)
      if (!members.has(target)) continue
      if (!arrivals.has(target)) arrivals.set(target, { vertex, edge })
      if (!isWanted(edge)) continue
      const edges = [edge]
      for (let back = arrivals.get(vertex); back !== undefined; back = arrivals.get(back.vertex)) edges.push(back.edge)
      return edges.reverse()
    }
  }
  throw new Error("a fair component lacks an edge that makes it fair")
}

// ---------------------------------------------------------------------------------------------------------------------
// The check of one property.

const unknown = -2

/** The states of a finished search in which a property is due and does not hold, explored a few at a time. */
export class LivenessCheck<H> {
  private readonly search: Search<H>
  private readonly goal: CachedPredicate<H>
  private readonly trigger: CachedPredicate<H> | undefined
  private readonly obligations: FairnessConstraints
  private readonly graph = new Graph()
  /** The state of each vertex, in breadth-first order. */
  private states = new Int32Array(64)
  private count = 0
  /** The vertex of each state of the search, or `outside`. */
  private readonly vertices: Int32Array
  /** Each vertex's predecessor on a shortest path. */
  private parents = new Int32Array(64)
  /** How many states of the search were asked whether they trigger the property. */
  private asked = 0
  /** A vertex after which nothing has to happen, once found. */
  private end: number | undefined
  /** Whether a step leads beyond the constraint while the property is due. */
  private isCut = false
  /** Whether a step depends on the time while the property is due. */
  private isTimed = false
  /** The timers that their budgets keep from firing while the property is due. */
  private readonly withheld = new Set<string>()

  constructor(search: Search<H>, { holds, name, whenever }: Property<H>) {
    const { states, tables } = this.search = search
    this.goal = new CachedPredicate(tables, `property "${name}"`, holds)
    this.trigger = whenever && new CachedPredicate(tables, `property "${name}"`, whenever)
    this.obligations = new FairnessConstraints(tables.layout.world.fairness, tables.histories.events)
    this.vertices = new Int32Array(states.count).fill(unknown)
    if (whenever !== undefined) return
    this.asked = states.count
    search.starts({ transition: (next) => this.enter(next, outside), defect: () => {} })
  }

  get bytes(): number {
    return this.graph.bytes + this.states.byteLength + this.vertices.byteLength + this.parents.byteLength
  }

  get isDone(): boolean {
    return this.end !== undefined || (this.graph.size === this.count && this.asked === this.vertices.length)
  }

  advance(count: number): void {
    for (let i = 0; i < count && !this.isDone; i++) {
      if (this.graph.size < this.count) this.explore(this.graph.size)
      else {
        const row = this.search.states.row(this.asked++)
        if (this.trigger !== undefined && this.search.holds(this.trigger, row)) this.enter(row, outside)
      }
    }
  }

  /** A path that breaks the property, if there is one. Call it only once the check is done. */
  violation(): Path | undefined {
    const { obligations, graph } = this
    const loop = this.end === undefined ? fairLoop(graph, obligations.strengths) : { start: this.end, edges: [] }
    if (loop === undefined) return undefined
    const backwards: Array<number> = []
    for (let back = loop.start; back !== outside; back = at(this.parents, back)) backwards.push(at(this.states, back))
    const untilDue = this.search.pathTo(backwards.pop() ?? 0)
    return {
      states: untilDue.concat(backwards.reverse()),
      due: this.trigger === undefined ? {} : { since: untilDue.length - 1 },
      loop: loop.edges.map((edge) => ({
        state: at(this.states, graph.target(edge)),
        fits: (...taken) =>
          graph.obligation(edge) === noObligation || obligations.of(...taken).includes(graph.obligation(edge)),
      })),
    }
  }

  /** What has cut behaviours short while the property was due. Without those limits, it might never come to hold. */
  get cuts(): ReadonlyArray<string> {
    return [
      ...this.isCut ? ["the constraint ends some behaviours"] : [],
      ...this.isTimed ? ["no behaviour may end or loop where a step depends on the time"] : [],
      ...Array.from(this.withheld, (timer) => `the timer ${timer} uses up its budget`),
    ]
  }

  private explore(vertex: number): void {
    const { graph, search: { states, successors, tables } } = this
    const row = states.row(at(this.states, vertex))
    // Real time passes. A behaviour that ended or looped here might do so only because its clocks stand still.
    const isTimed = successors.dependsOnTime(row)
    this.isTimed ||= isTimed
    let mustGoOn = isTimed
    if (tables.layout.world.timers !== undefined) {
      for (const timer of successors.withheld(row)) this.withheld.add(timer)
    }
    successors.from(row, 0, {
      transition: (next, events, isOptional) => {
        mustGoOn ||= !isOptional
        const target = this.enter(next, vertex)
        if (isTimed) return
        const obligations = this.obligations.of(events, isOptional)
        // An edge that leaves the graph still shows that its obligation is possible.
        for (const obligation of obligations) graph.add(target, obligation)
        if (obligations.length === 0 && target !== outside) graph.add(target, noObligation)
      },
      defect: () => {},
    })
    graph.complete()
    if (!mustGoOn) this.end = vertex
  }

  /** The vertex of a state; `outside` if the state satisfies the property, or lies beyond the constraint. */
  private enter(row: Int32Array, parent: number): number {
    if (!this.search.isWithin(row)) {
      this.isCut ||= parent !== outside
      return outside
    }
    const state = this.search.id(row)
    const known = at(this.vertices, state)
    if (known !== unknown) return known
    if (this.search.holds(this.goal, row)) return this.vertices[state] = outside
    const vertex = this.count++
    this.states = withRoom(this.states, vertex + 1)
    this.states[vertex] = state
    this.parents = withRoom(this.parents, vertex + 1)
    this.parents[vertex] = parent
    return this.vertices[state] = vertex
  }
}
