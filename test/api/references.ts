/** Finds what a name in a declaration file stands for, however it was imported. */
import ts from "typescript"
import type { Emitted } from "./emit.ts"

/** A top-level declaration or a module of the package, or else a module of a library, and the way on from there. */
export interface Target {
  readonly root: ts.Symbol | string
  readonly path: ReadonlyArray<string>
  /** Whether an `export type` on the way hides the value. */
  readonly isTypeOnly: boolean
}

const isImportOrExport = (node: ts.Node) => ts.isImportDeclaration(node) || ts.isExportDeclaration(node)

export const isModule = (symbol: ts.Symbol): boolean => symbol.declarations?.some(ts.isSourceFile) === true

export const statementOf = (declaration: ts.Declaration): ts.Node =>
  ts.isVariableDeclaration(declaration) ? declaration.parent.parent : declaration

/** An unexported constant also lists an exported type of the same name, which is not its own. */
export const ownDeclarations = ({ checker }: Emitted, symbol: ts.Symbol): ReadonlyArray<ts.Declaration> => {
  const exported = checker.getExportSymbolOfSymbol(symbol)
  return symbol.declarations!.filter((one) => exported === symbol || !exported.declarations!.includes(one))
}

const isAlias = (node: ts.Node) => ts.findAncestor(node, isImportOrExport) !== undefined

const specifierOf = (alias: ts.Declaration): string | undefined => {
  const statement = ts.findAncestor(alias, isImportOrExport)
  return (statement?.moduleSpecifier as ts.StringLiteral | undefined)?.text
}

const importedAs = (alias: ts.Declaration): ReadonlyArray<string> =>
  ts.isImportSpecifier(alias) || ts.isExportSpecifier(alias)
    ? [(alias.propertyName ?? alias.name).text]
    : ts.isImportClause(alias)
    ? ["default"]
    : []

/** Follows imports and exports from a symbol, and along the path for as long as that leads through modules. */
export const follow = (emitted: Emitted, symbol: ts.Symbol, path: ReadonlyArray<string> = []): Target => {
  const { checker, isLibrary } = emitted
  if (symbol.flags & ts.SymbolFlags.Alias) {
    const alias = symbol.declarations!.find(isAlias)
    const [specifier, isTypeOnly] = [specifierOf(alias!), ts.isTypeOnlyImportOrExportDeclaration(alias!)]
    if (specifier !== undefined && isLibrary(specifier)) {
      return { root: specifier, path: [...importedAs(alias!), ...path], isTypeOnly }
    }
    const target = follow(emitted, checker.getImmediateAliasedSymbol(symbol)!, path)
    return { ...target, isTypeOnly: isTypeOnly || target.isTypeOnly }
  }
  const [first, ...rest] = path
  return first !== undefined && isModule(symbol)
    ? follow(emitted, checker.tryGetMemberInModuleExports(first, symbol)!, rest)
    : { root: symbol, path, isTypeOnly: false }
}

export const partsOf = (name: ts.Node): ReadonlyArray<string> =>
  ts.isQualifiedName(name)
    ? [...partsOf(name.left), name.right.text]
    : ts.isPropertyAccessExpression(name)
    ? [...partsOf(name.expression), name.name.text]
    : ts.isIdentifier(name)
    ? [name.text]
    : []

/** The name by which a node refers to a declaration, if it does. */
export const nameIn = (node: ts.Node): ts.Node | undefined => {
  if (ts.isTypeReferenceNode(node)) return node.typeName
  if (ts.isTypeQueryNode(node)) return node.exprName
  if (ts.isExpressionWithTypeArguments(node) || ts.isComputedPropertyName(node)) return node.expression
}

const isOfValue = (node: ts.Node): boolean =>
  ts.isExpressionWithTypeArguments(node)
    ? ts.isClassDeclaration(node.parent.parent) &&
      (node.parent as ts.HeritageClause).token === ts.SyntaxKind.ExtendsKeyword
    : !ts.isTypeReferenceNode(node)

/** What a node refers to. Globals and parameters have no target. */
export const targetOf = (emitted: Emitted, node: ts.Node): Target | undefined => {
  const { checker, isLibrary } = emitted
  if (ts.isImportTypeNode(node)) {
    const specifier = (node.argument as ts.LiteralTypeNode).literal as ts.StringLiteral
    const path = partsOf(node.qualifier ?? node)
    return isLibrary(specifier.text)
      ? { root: specifier.text, path, isTypeOnly: false }
      : follow(emitted, checker.getSymbolAtLocation(specifier)!, path)
  }
  const [first, ...path] = partsOf(nameIn(node) ?? node.getSourceFile())
  if (first === undefined) return undefined
  const { Namespace, Type, Value } = ts.SymbolFlags
  const meaning = isOfValue(node) ? Value : path.length > 0 ? Namespace : Type
  const symbol = checker.resolveName(first, node, meaning, true)
  const declaration = symbol?.declarations?.[0]
  if (symbol === undefined || declaration === undefined) return undefined
  const isTopLevel = symbol.flags & ts.SymbolFlags.Alias || ts.isSourceFile(statementOf(declaration).parent)
  return isTopLevel ? follow(emitted, symbol, path) : undefined
}
