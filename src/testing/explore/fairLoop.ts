/**
 * Finds a loop that a fair behaviour can repeat for ever.
 *
 * A loop through a whole component is fair unless it neglects a duty. If a weak duty is neglected, no smaller loop is
 * fair either. If a strong one is, a smaller loop may avoid the states in which it is possible (Emerson and Lei,
 * "Modalities for Model Checking: Branching Time Logic Strikes Back", 1987).
 *
 * @module
 */
import { noDuty } from "./Duties.ts"
import { Components, type Graph } from "./Graph.ts"
import type { Strength } from "./Model.ts"

/** Edges that lead from a vertex back to it. */
export interface Loop {
  readonly start: number
  readonly edges: ReadonlyArray<number>
}

/** A fair loop through the lowest vertex that has one. `strengths` are those of the duties. */
export const fairLoop = (graph: Graph, strengths: ReadonlyArray<Strength>): Loop | undefined => {
  const components = new Components(graph)
  const candidates = components.among(Array.from({ length: graph.size }, (_, vertex) => vertex))
  let best: { readonly start: number; readonly members: ReadonlySet<number> } | undefined
  for (const component of candidates) {
    const start = component.reduce((a, b) => Math.min(a, b))
    if (best !== undefined && best.start < start) continue
    const members = new Set(component)
    const edges = component.flatMap((vertex) => graph.edgesFrom(vertex).filter((e) => members.has(graph.target(e))))
    const duties = neglected(graph, strengths, edges)
    if (duties.length === 0) best = { start, members }
    else {
      const rest = component.filter((vertex) => !duties.some((duty) => possibleAt(graph, vertex).has(duty)))
      for (const smaller of components.among(rest)) candidates.push(smaller)
    }
  }
  return best && { start: best.start, edges: tour(graph, strengths, best.members, best.start) }
}

const possibleAt = (graph: Graph, vertex: number): ReadonlySet<number> =>
  new Set(graph.edgesFrom(vertex).map((edge) => graph.duty(edge)).filter((duty) => duty !== noDuty))

/** The duties that a behaviour neglects if it takes just these edges for ever. */
const neglected = (graph: Graph, strengths: ReadonlyArray<Strength>, edges: ReadonlyArray<number>): Array<number> => {
  const vertices = new Set(edges.map((edge) => graph.target(edge)))
  const chances = new Map<number, number>()
  for (const vertex of vertices) {
    for (const duty of possibleAt(graph, vertex)) chances.set(duty, (chances.get(duty) ?? 0) + 1)
  }
  for (const edge of edges) chances.delete(graph.duty(edge))
  return Array.from(chances.keys()).filter((duty) =>
    strengths[duty] === "strong" || chances.get(duty) === vertices.size
  )
}

/** A short fair loop in a fair component. It attends to one neglected duty after the other, and then returns. */
const tour = (graph: Graph, strengths: ReadonlyArray<Strength>, members: ReadonlySet<number>, start: number) => {
  let edges: ReadonlyArray<number> = []
  for (let here = start;; here = graph.target(edges.at(-1) ?? 0)) {
    const isBack = here === start && edges.length > 0
    const loop = isBack ? edges : edges.concat(way(graph, members, here, (edge) => graph.target(edge) === start))
    const [duty] = neglected(graph, strengths, loop)
    if (duty === undefined) return loop
    const attends = (edge: number) =>
      graph.duty(edge) === duty || (strengths[duty] === "weak" && !possibleAt(graph, graph.target(edge)).has(duty))
    edges = edges.concat(way(graph, members, here, attends))
  }
}

/** The shortest way within a component that ends with a wanted edge. */
const way = (graph: Graph, members: ReadonlySet<number>, from: number, isWanted: (edge: number) => boolean) => {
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
