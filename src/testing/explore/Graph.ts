/**
 * A directed graph whose edges may fulfil duties.
 *
 * @module
 */
import { at, withRoom } from "../../internal/rows/Ints.ts"

/** The target of an edge that leaves the graph. */
export const outside = -1

/** Vertices and edges are numbers from 0. The edges are added vertex by vertex. */
export class Graph {
  /** The number of vertices whose edges are complete. */
  size = 0
  /** Two integers per edge: its target and its duty. */
  private edges = new Int32Array(64)
  private edgeCount = 0
  private firstEdges = new Int32Array(64)

  get bytes(): number {
    return this.edges.byteLength + this.firstEdges.byteLength
  }

  /** Adds an edge from the vertex `size`. */
  add(target: number, duty: number): void {
    this.edges = withRoom(this.edges, 2 * this.edgeCount + 2)
    this.edges[2 * this.edgeCount] = target
    this.edges[2 * this.edgeCount++ + 1] = duty
  }

  /** Completes the vertex `size`. */
  complete(): void {
    this.firstEdges = withRoom(this.firstEdges, this.size + 2)
    this.firstEdges[++this.size] = this.edgeCount
  }

  target(edge: number): number {
    return at(this.edges, 2 * edge)
  }

  duty(edge: number): number {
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

/** Finds strongly connected components (Tarjan, "Depth-First Search and Linear Graph Algorithms", 1972). */
export class Components {
  private readonly graph: Graph
  /** For each vertex, the lowest height of the stack that it reaches; or `unseen`, or `closed`. */
  private readonly lows: Int32Array

  constructor(graph: Graph) {
    this.graph = graph
    this.lows = new Int32Array(graph.size).fill(closed)
  }

  /** The components among these vertices that contain a cycle. */
  among(vertices: ReadonlyArray<number>): Array<ReadonlyArray<number>> {
    const { graph, lows } = this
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
}
