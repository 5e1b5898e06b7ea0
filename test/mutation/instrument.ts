/**
 * Finds the mutants of a source file, and builds all of them into one program ("Mutation analysis using mutant
 * schemata", Untch and others, ISSTA 1993).
 *
 * - A guard or a comparison becomes `true`, and `false`.
 * - An operand of `&&` becomes `true`, and an operand of `||` becomes `false`. That removes it.
 * - `<` and `<=` change places, and so do `>` and `>=`.
 * - A field leaves a list that is named `durable`.
 */
import ts from "typescript"

/** One small change to a source file. */
export interface Mutant {
  /** Its number in the instrumented program. */
  readonly id: number
  readonly file: string
  readonly line: number
  /** The function and the change. Edits to other lines leave it the same. */
  readonly name: string
}

/** Identifies a mutant across edits. */
export const keyOf = ({ file, name }: Mutant): string => `${file} ${name}`

const { SyntaxKind: Kind } = ts

const otherBoundary: ReadonlyMap<string, string> = new Map([["<", "<="], ["<=", "<"], [">", ">="], [">=", ">"]])

const operatorOf = (node: ts.Node): string => ts.isBinaryExpression(node) ? node.operatorToken.getText() : ""

const isComparison = (node: ts.Node): boolean =>
  otherBoundary.has(operatorOf(node)) || operatorOf(node) === "===" || operatorOf(node) === "!=="

const outermost = (node: ts.Node): ts.Node => ts.isParenthesizedExpression(node.parent) ? outermost(node.parent) : node

/** The constants that take the place of an expression. */
const constantsFor = (node: ts.Node): ReadonlyArray<boolean> => {
  if (!ts.isExpression(node) || ts.isParenthesizedExpression(node)) return []
  const whole = outermost(node)
  const { parent } = whole
  if (operatorOf(node) === operatorOf(parent) && !isComparison(node)) {
    if (operatorOf(node) === "&&" || operatorOf(node) === "||") return []
  }
  if (operatorOf(parent) === "&&") return [true]
  if (operatorOf(parent) === "||") return [false]
  const isGuard = (ts.isIfStatement(parent) && parent.expression === whole) ||
    (ts.isConditionalExpression(parent) && parent.condition === whole)
  // The other constant would repeat what the mutants of the operands do.
  if (operatorOf(node) === "&&") return isGuard ? [false] : []
  if (operatorOf(node) === "||") return isGuard ? [true] : []
  // A loop that never ends tells nothing.
  if (ts.isIterationStatement(parent, false)) return isComparison(node) ? [false] : []
  return isGuard || isComparison(node) ? [true, false] : []
}

const nameOf = (node: ts.Node): string | undefined =>
  ts.isFunctionDeclaration(node) || ts.isMethodDeclaration(node) || ts.isVariableDeclaration(node) ||
    ts.isPropertyAssignment(node) || ts.isPropertyDeclaration(node) || ts.isGetAccessor(node)
    ? node.name?.getText()
    : undefined

/** The declaration at the top of the file, or the member of a class, that holds this node. */
const placeOf = (node: ts.Node): string => {
  const isTop = (one: ts.Node) =>
    ts.isSourceFile(one.parent) || ts.isClassLike(one.parent) ||
    (ts.isVariableDeclaration(one) && ts.isSourceFile(one.parent.parent.parent))
  return nameOf(ts.findAncestor(node, isTop) ?? node) ?? "module"
}

const isDurableField = (node: ts.Node): boolean =>
  (ts.isStringLiteral(node) || ts.isIdentifier(node)) && ts.isArrayLiteralExpression(node.parent) &&
  nameOf(ts.isAsExpression(node.parent.parent) ? node.parent.parent.parent : node.parent.parent) === "durable"

/** Types never run, and a mutated assertion says nothing about the protocol. */
const isLeftAlone = (node: ts.Node): boolean =>
  ts.isTypeNode(node) || (ts.isCallExpression(node) && node.expression.getText() === "invariant")

const words = (node: ts.Node): string => node.getText().replace(/\s+/g, " ")

/** A source file with probes in it, and its mutants. */
export interface Instrumented {
  readonly text: string
  readonly mutants: ReadonlyArray<Mutant>
}

/** Instruments a file. Its mutants get the numbers from `firstId` on. `probe` is the specifier of probe.ts. */
export const instrument = (file: string, text: string, firstId: number, probe: string): Instrumented => {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true)
  const mutants: Array<Mutant> = []
  const counts = new Map<string, number>()
  const add = (node: ts.Node, change: string): number => {
    const name = `${placeOf(node)}: ${words(node)} → ${change}`
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    const id = firstId + mutants.length
    const line = source.getLineAndCharacterOfPosition(node.getStart()).line + 1
    mutants.push({ id, file, line, name: count === 1 ? name : `${name} (${count})` })
    return id
  }
  const withChildren = (node: ts.Node): string => {
    let [rendered, at] = ["", node.getStart()]
    node.forEachChild((child) => {
      if (child.kind === Kind.EndOfFileToken) return
      rendered += text.slice(at, child.getStart()) + render(child)
      at = child.end
    })
    return rendered + text.slice(at, node.end)
  }
  const withBoundary = (node: ts.Node): string => {
    const order = operatorOf(node)
    const other = otherBoundary.get(order)
    if (other === undefined || !ts.isBinaryExpression(node)) return withChildren(node)
    return `$probe.boundary(${add(node, other)}, ${render(node.left)}, "${order}", ${render(node.right)})`
  }
  const render = (node: ts.Node): string => {
    if (isLeftAlone(node)) return node.getText()
    if (isDurableField(node)) return `...$probe.durable(${add(node, "not durable")}, ${node.getText()})`
    const probes = constantsFor(node).map((constant) => `$probe.either(${add(node, String(constant))}, ${constant}, `)
    return probes.join("") + withBoundary(node) + ")".repeat(probes.length)
  }
  return { text: `import * as $probe from ${JSON.stringify(probe)}\n${withChildren(source)}`, mutants }
}
