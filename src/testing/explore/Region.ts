/**
 * Checks properties that must come to hold on every complete path.
 *
 * Consider the states in which the property is due, and all that are reachable from them without satisfying it. The
 * property is broken if and only if these contain a fair loop, or a state after which nothing has to happen.
 *
 * @module
 */
import { at, withRoom } from "../../internal/rows/Ints.ts"
import { Duties, noDuty } from "./Duties.ts"
import { fairLoop } from "./fairLoop.ts"
import { Graph, outside } from "./Graph.ts"
import { Judge } from "./Judge.ts"
import type { Property } from "./Property.ts"
import type { Search } from "./Search.ts"
import type { Path } from "./Trace.ts"

const unknown = -2

/** The states of a finished search in which a property is due and does not hold, explored a few at a time. */
export class Region<H> {
  private readonly search: Search<H>
  private readonly goal: Judge<H>
  private readonly trigger: Judge<H> | undefined
  private readonly duties: Duties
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
  /** The timers that their budgets keep from firing while the property is due. */
  private readonly withheld = new Set<string>()

  constructor(search: Search<H>, { holds, name, whenever }: Property<H>) {
    const { states, tables } = this.search = search
    this.goal = new Judge(tables, `property "${name}"`, holds)
    this.trigger = whenever && new Judge(tables, `property "${name}"`, whenever)
    this.duties = new Duties(tables.layout.world.fairness, tables.histories.events)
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

  /** A path that breaks the property, if there is one. Call it only once the region is done. */
  violation(): Path | undefined {
    const { duties, graph } = this
    const loop = this.end === undefined ? fairLoop(graph, duties.strengths) : { start: this.end, edges: [] }
    if (loop === undefined) return undefined
    const backwards: Array<number> = []
    for (let back = loop.start; back !== outside; back = at(this.parents, back)) backwards.push(at(this.states, back))
    const untilDue = this.search.pathTo(backwards.pop() ?? 0)
    return {
      states: untilDue.concat(backwards.reverse()),
      due: this.trigger === undefined ? {} : { since: untilDue.length - 1 },
      loop: loop.edges.map((edge) => ({
        state: at(this.states, graph.target(edge)),
        fits: (...taken) => graph.duty(edge) === noDuty || duties.of(...taken).includes(graph.duty(edge)),
      })),
    }
  }

  /** What has cut behaviours short while the property was due. Without those limits, it might never come to hold. */
  get cuts(): ReadonlyArray<string> {
    return [
      ...this.isCut ? ["the constraint ends some behaviours"] : [],
      ...Array.from(this.withheld, (timer) => `the timer ${timer} uses up its budget`),
    ]
  }

  private explore(vertex: number): void {
    const { graph, search: { states, successors, tables } } = this
    let mustGoOn = false
    const row = states.row(at(this.states, vertex))
    if (tables.layout.world.timers !== undefined) {
      for (const timer of successors.withheld(row)) this.withheld.add(timer)
    }
    successors.from(row, 0, {
      transition: (next, events, isOptional) => {
        mustGoOn ||= !isOptional
        const target = this.enter(next, vertex)
        const duties = this.duties.of(events, isOptional)
        // An edge that leaves the region still shows that its duty is possible.
        for (const duty of duties) graph.add(target, duty)
        if (duties.length === 0 && target !== outside) graph.add(target, noDuty)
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
