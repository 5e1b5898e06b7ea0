import ts from "typescript"
import type { File } from "./rule.ts"

const parsed = new WeakMap<File, ts.SourceFile>()

/** The syntax of a file. All rules share it. */
export const parse = (file: File): ts.SourceFile =>
  parsed.getOrInsertComputed(
    file,
    ({ path, text }) => ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS),
  )

/** A node and everything below it, in the order of the text, without comments. */
export const nodesOf = (root: ts.Node): ReadonlyArray<ts.Node> => {
  const nodes: Array<ts.Node> = []
  const visit = (node: ts.Node): void => {
    nodes.push(node)
    ts.forEachChild(node, visit)
  }
  visit(root)
  return nodes
}

export const lineOf = (node: ts.Node): number => {
  const source = node.getSourceFile()
  return source.getLineAndCharacterOfPosition(node.getStart(source)).line + 1
}

const specifierOf = (node: ts.Node): ts.Node | undefined => {
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) return node.moduleSpecifier
  if (ts.isExternalModuleReference(node)) return node.expression
  if (ts.isImportTypeNode(node)) return ts.isLiteralTypeNode(node.argument) ? node.argument.literal : undefined
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) return node.arguments[0]
}

/** What a node imports, however it is written: import, re-export, or `import("…")` as a value or as a type. */
export const importedBy = (node: ts.Node): string | undefined => {
  const specifier = specifierOf(node)
  return specifier !== undefined && ts.isStringLiteralLike(specifier) ? specifier.text : undefined
}
