import { posix } from "node:path"
import { type Fault, type File, isSource, type Rule } from "./rule.ts"
import { importedBy, lineOf, nodesOf, parse } from "./syntax.ts"

/** The files that a file imports, each with the line of the import. */
type Imports = ReadonlyMap<string, number>

const importsOf = (file: File): Imports =>
  new Map(
    nodesOf(parse(file)).flatMap((node) => {
      const specifier = importedBy(node)
      if (specifier?.startsWith(".") !== true) return []
      return [[posix.join(posix.dirname(file.path), specifier), lineOf(node)] as const]
    }),
  )

/** The shortest path along imports from a file back to itself, if there is one. */
const circleFrom = (start: string, graph: ReadonlyMap<string, Imports>): ReadonlyArray<string> | undefined => {
  const ways = new Map([[start, [start]]])
  for (const [path, way] of ways) {
    for (const target of graph.get(path)?.keys() ?? []) {
      if (target === start) return [...way, start]
      if (!ways.has(target)) ways.set(target, [...way, target])
    }
  }
}

const circlesIn = (graph: ReadonlyMap<string, Imports>): ReadonlyArray<Fault> => {
  const reported = new Set<string>()
  return Array.from(graph).flatMap(([path, imports]) => {
    const circle = reported.has(path) ? undefined : circleFrom(path, graph)
    if (circle === undefined) return []
    for (const member of circle) reported.add(member)
    return [{
      path,
      line: imports.get(circle[1] ?? path) ?? 1,
      fault: `is in a circle of imports: ${circle.join(" → ")}`,
      cure: "move what the files share into a file below them",
    }]
  })
}

/** Refuses files that import each other, directly or through others. Imports of types count too. */
export const circles: Rule = {
  name: "no imports of src form a circle",
  check: (tree) =>
    circlesIn(new Map(tree.filter(({ path }) => isSource(path)).map((file) => [file.path, importsOf(file)]))),
}

const partOfBench = (path: string): string => path.split("/", 2).join("/")

/** The bench has no table of arrows, so this keeps its folders in layers. */
export const benchCircles: Rule = {
  name: "no folders of bench import each other",
  check: (tree) => {
    const files = tree.filter(({ path }) => /^bench\/.+\.ts$/.test(path))
    const graph = new Map<string, Imports>()
    for (const [part, own] of Map.groupBy(files, ({ path }) => partOfBench(path))) {
      const targets = own.flatMap((file) => Array.from(importsOf(file).keys(), partOfBench))
      graph.set(part, new Map(targets.filter((target) => target !== part).map((target) => [target, 1])))
    }
    return circlesIn(graph)
  },
}
