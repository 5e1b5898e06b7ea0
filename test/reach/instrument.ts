/** Puts a probe into each branch of a file. Deno's own coverage would lose the workers, which a search kills. */
import ts from "typescript"

/** The body of a function or a `catch`, an arm of a condition, a `case`, or the right side of `&&`, `||` or `??`. */
export interface Branch {
  readonly id: number
  readonly file: string
  readonly line: number
  /** The id of the branch around it. */
  readonly parent: number | undefined
  /** The beginning of its code. */
  readonly text: string
}

const { AmpersandAmpersandToken, BarBarToken, QuestionQuestionToken } = ts.SyntaxKind
const shortCircuits = new Set([AmpersandAmpersandToken, BarBarToken, QuestionQuestionToken])

const armsOf = (node: ts.Node): ReadonlyArray<ts.Node | undefined> => {
  if (ts.isIfStatement(node)) return [node.thenStatement, node.elseStatement]
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse]
  if (ts.isCaseOrDefaultClause(node)) return [node.statements[0]]
  if (ts.isCatchClause(node)) return [node.block]
  if (ts.isBinaryExpression(node) && shortCircuits.has(node.operatorToken.kind)) return [node.right]
  return ts.isFunctionLike(node) && "body" in node ? [node.body] : []
}

/** Correct code never fails an assertion, so those are no branches. */
const assertion = /^(\{\s*)?(return )?violated\(|^invariant\([^]*\)$/

const withProbe = (node: ts.Node, code: string, probe: string): string => {
  if (ts.isBlock(node)) return `{${probe};${code.slice(1)}`
  if (ts.isExpression(node)) return `(${probe},${code})`
  return ts.isIfStatement(node.parent) ? `{${probe};${code}}` : `${probe};${code}`
}

/** Returns the text with a call of `$reached(id)` in each branch, and adds those to `branches`. No line moves. */
export const instrument = (file: string, text: string, branches: Array<Branch>): string => {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true)
  const rewrite = (node: ts.Node, parent: number | undefined): string => {
    let [code, at] = ["", node === source ? 0 : node.getStart()]
    node.forEachChild((child) => {
      if (assertion.test(child.getText())) return
      code += text.slice(at, child.getStart()) + (armsOf(node).includes(child) ? probed : rewrite)(child, parent)
      at = child.end
    })
    return code + text.slice(at, node.end)
  }
  const probed = (node: ts.Node, parent: number | undefined): string => {
    const [id, line] = [branches.length, source.getLineAndCharacterOfPosition(node.getStart()).line + 1]
    branches.push({ id, file, line, parent, text: node.getText().replace(/\s+/g, " ").slice(0, 70) })
    return withProbe(node, rewrite(node, id), `$reached(${id})`)
  }
  return rewrite(source, undefined)
}
