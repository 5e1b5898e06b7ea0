/**
 * The code of a function, without what compilers change: the names of variables, the layout, quotes and needless parentheses.
 *
 * @module
 */
import { type AnyNode, parseExpressionAt } from "acorn"
import { Result } from "effect"
import { isNode, spellingOf, withUniqueNames } from "./scopes.ts"

/** The members that depend on chance, or on the machine. */
const unstableMember = /^(random|toLocale\w*|localeCompare)$/

/** A method is valid only within an object. */
const parse = (source: string): AnyNode => {
  const options = { ecmaVersion: "latest", allowImportExportEverywhere: true } as const
  const asMethod = () => parseExpressionAt(`({${source}})`, 0, options)
  return Result.getOrElse(Result.try(() => parseExpressionAt(`(${source})`, 0, options)), asMethod)
}

const isName = (key: AnyNode): boolean =>
  key.type === "Literal" ? key.value === "name" : key.type === "Identifier" && key.name === "name"

/** Picks one of several spellings that mean the same. */
const simplified = (node: AnyNode): AnyNode => {
  switch (node.type) {
    case "ArrowFunctionExpression": {
      const body = simplified(node.body)
      return body.type === "ReturnStatement" && body.argument
        ? { ...node, body: body.argument, expression: true }
        : node
    }
    case "BlockStatement": {
      const [first, second] = node.body
      return first === undefined || second !== undefined || first.type.endsWith("Declaration")
        ? node
        : simplified(first)
    }
    case "LogicalExpression": {
      const { operator, right } = node
      const isNested = right.type === "LogicalExpression" && right.operator === operator
      return isNested ? simplified({ ...right, left: { ...node, right: right.left } }) : node
    }
    case "MemberExpression":
      return node.optional && node.object.type === "ChainExpression"
        ? { ...node, object: node.object.expression }
        : node
    default:
      return node
  }
}

/** How variables are told apart. Earlier releases went by their spelling, so two callbacks with one parameter name shared it. */
export type Naming = "by spelling" | "by scope"

/** The name that a node gives to a function or a class, if it does. */
const functionNameIn = (node: AnyNode): string | undefined => {
  const [target, value] = node.type === "VariableDeclarator"
    ? [node.id, node.init]
    : node.type === "AssignmentExpression" || node.type === "AssignmentPattern"
    ? [node.left, node.right]
    : ["id" in node ? node.id : undefined, node]
  return target?.type === "Identifier" && /Function|Class/.test(String(value?.type))
    ? spellingOf(target.name)
    : undefined
}

export class Outline {
  /** The variables in the order of their first use, each with the members that the code names. `null` stands for any other use. */
  readonly variables = new Map<string, Set<string | null>>()
  /** Its syntax tree as JSON, with the variables numbered. */
  readonly text: string
  /** Something in it that depends on a receiver, on chance, or on the machine. */
  unstable: string | undefined
  /** Whether it names nothing but its parameters, as most do. */
  readonly isClosed: boolean
  private functions = 0
  private readonly functionNames: Array<string> = []
  private mentionsName = false

  constructor(source: string, naming: Naming) {
    const tree = naming === "by scope" ? withUniqueNames(parse(source)) : parse(source)
    const head = tree.type === "ArrowFunctionExpression" ? this.textOf(tree.params) : ""
    const { size } = this.variables
    const text = this.textOf(tree)
    // Code can read the name of a function that it declares, so a new name may give another result.
    const mayReadNames = this.mentionsName && (this.functions > 1 || tree.type === "FunctionExpression")
    const names = naming === "by scope" ? this.functionNames : [...this.variables.keys()]
    this.text = mayReadNames ? `${text} ${names}` : text
    this.isClosed = size === this.variables.size && !/"AssignmentPattern"|"computed"/.test(head)
  }

  private textOf(part: unknown): string {
    return JSON.stringify(part, (_, value) => isNode(value) ? this.formOf(simplified(value)) : value)
  }

  private use(name: string, member: string | null): number {
    this.variables.set(name, new Set(this.variables.get(name)).add(member))
    return [...this.variables.keys()].indexOf(name)
  }

  private formOf(node: AnyNode): unknown {
    if (/Function|Class/.test(node.type)) this.functions++
    const functionName = functionNameIn(node)
    if (functionName !== undefined) this.functionNames.push(functionName)
    this.mentionsName ||= "property" in node ? isName(node.property) : "key" in node && isName(node.key)
    if (node.type === "Identifier") return { variable: this.use(node.name, null) }
    if (node.type === "Literal") return `${typeof node.value} ${node.value}`
    if (node.type === "ThisExpression") this.unstable = "this"
    if (node.type === "MetaProperty" || node.type === "ImportExpression") this.unstable = "import"
    if (node.type === "MemberExpression" && !node.computed && node.property.type === "Identifier") {
      const { object, optional, property: { name } } = node
      if (unstableMember.test(name)) this.unstable = `.${name}`
      return { object: object.type === "Identifier" ? this.use(object.name, name) : object, name, optional }
    }
    if ("key" in node && "computed" in node && !node.computed && node.key.type === "Identifier") {
      return fieldsOf({ ...node, key: `string ${node.key.name}` })
    }
    return fieldsOf(node)
  }
}

/** Fingerprints are stored. So neither the order of fields counts, nor an unset one that a later parser adds. */
const fieldsOf = (node: object): unknown =>
  Object.entries(node).filter(([name, value]) => value && !["start", "end", "shorthand"].includes(name))
    .sort(([a], [b]) => a < b ? -1 : 1)
