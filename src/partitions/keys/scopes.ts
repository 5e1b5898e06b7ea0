/**
 * Gives each variable that a function declares a name of its own, so that it makes no difference whether two have one spelling.
 * A `var` keeps its name. That can only make equal code look different.
 *
 * @module
 */
import type { AnyNode } from "acorn"
import { Predicate, Record } from "effect"

export const isNode = (value: unknown): value is AnyNode => Predicate.hasProperty(value, "type") && "start" in value

/** How a variable was spelled in the source. */
export const spellingOf = (name: string): string => name.replace(/ .*/, "")

const namesIn = (pattern: AnyNode | null | undefined): ReadonlyArray<string> => {
  switch (pattern?.type) {
    case "Identifier":
      return [pattern.name]
    case "ObjectPattern":
      return pattern.properties.flatMap((one) => namesIn(one.type === "Property" ? one.value : one))
    case "ArrayPattern":
      return pattern.elements.flatMap(namesIn)
    case "AssignmentPattern":
      return namesIn(pattern.left)
    case "RestElement":
      return namesIn(pattern.argument)
    case "VariableDeclaration":
      return pattern.kind === "var" ? [] : pattern.declarations.flatMap(({ id }) => namesIn(id))
    default:
      return []
  }
}

const declarationsIn = (statements: ReadonlyArray<AnyNode | null | undefined>): ReadonlyArray<string> =>
  statements.flatMap((statement) => statement?.type === "VariableDeclaration" ? namesIn(statement) : [])

/** The variables whose scope is this node. */
const declaredBy = (node: AnyNode): ReadonlyArray<string> => {
  if ("params" in node) return node.params.flatMap(namesIn)
  if (node.type === "BlockStatement") return declarationsIn(node.body)
  if (node.type === "ForStatement") return declarationsIn([node.init])
  if (node.type === "ForOfStatement" || node.type === "ForInStatement") return declarationsIn([node.left])
  return node.type === "CatchClause" ? namesIn(node.param) : []
}

/** Whether a part of a node is the name of a property or of a label. */
const isLiteralName = (node: AnyNode, part: string): boolean =>
  part === "label" || ((part === "key" || part === "property") && !("computed" in node && node.computed))

export const withUniqueNames = (tree: AnyNode): AnyNode => {
  let count = 0
  const renamed = (value: unknown, outer: ReadonlyMap<string, string>): unknown => {
    if (Array.isArray(value)) return value.map((one) => renamed(one, outer))
    if (!isNode(value)) return value
    if (value.type === "Identifier") return { ...value, name: outer.get(value.name) ?? value.name }
    const scope = new Map([...outer, ...declaredBy(value).map((name) => [name, `${name} ${++count}`] as const)])
    const parts: Readonly<Record<string, unknown>> = { ...value }
    // The name of a function belongs to the scope around it.
    const scopeOf = (part: string) => part === "id" && "params" in value ? outer : scope
    return Record.map(parts, (one, part) => isLiteralName(value, part) ? one : renamed(one, scopeOf(part)))
  }
  // Only names have changed.
  return renamed(tree, new Map()) as AnyNode
}
