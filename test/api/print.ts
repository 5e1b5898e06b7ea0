/**
 * Prints a declaration in a form that depends only on its meaning for a user: members and alternatives are sorted, and
 * private members and the patterns of parameters are gone.
 */
import ts from "typescript"
import { statementOf } from "./references.ts"

const { factory, SyntaxKind } = ts
const printer = ts.createPrinter({ removeComments: true })

export const byText = (a: string, b: string): number => Number(a > b) - Number(a < b)

const has = (node: ts.Node, flag: ts.ModifierFlags) =>
  (ts.getCombinedModifierFlags(node as ts.Declaration) & flag) !== 0

const isPrivate = (member: ts.NamedDeclaration) =>
  member.name !== undefined && (ts.isPrivateIdentifier(member.name) || has(member, ts.ModifierFlags.Private))

type Print = (node: ts.Node) => string

const sorted = <Member extends ts.NamedDeclaration>(members: ReadonlyArray<Member>, print: Print): Array<Member> => {
  const named = members.filter((member) => !isPrivate(member))
    .map((member) => ({ member, name: member.name === undefined ? "" : print(member.name) }))
  const marker = factory.createPropertyDeclaration(
    [],
    factory.createPrivateIdentifier("#private"),
    undefined,
    undefined,
    undefined,
  )
  const shown = named.toSorted((a, b) => byText(a.name, b.name)).map(({ member }) => member)
  return [...members.some(isPrivate) ? [marker] : [], ...shown] as Array<Member>
}

const normalize = (node: ts.Node, print: Print): ts.Node => {
  if (ts.isUnionTypeNode(node)) {
    const texts = node.types.map((type) => ({ type, text: print(type) }))
    return factory.createUnionTypeNode(texts.toSorted((a, b) => byText(a.text, b.text)).map(({ type }) => type))
  }
  if (ts.isTypeLiteralNode(node)) return factory.createTypeLiteralNode(sorted(node.members, print))
  if (ts.isParameter(node) && !ts.isIdentifier(node.name)) {
    const name = `_${
      (ts.getOriginalNode(node).parent as ts.SignatureDeclaration).parameters.findIndex(({ pos }) => pos === node.pos)
    }`
    return factory.createParameterDeclaration([], node.dotDotDotToken, name, node.questionToken, node.type)
  }
  return node
}

/** Writes a reference with this text in place of its name. */
const renamed = (node: ts.Node, text: string): ts.Node => {
  const name = factory.createIdentifier(text)
  if (ts.isComputedPropertyName(node)) return factory.createComputedPropertyName(name)
  if (ts.isExpressionWithTypeArguments(node)) return factory.createExpressionWithTypeArguments(name, node.typeArguments)
  const { typeArguments } = node as ts.NodeWithTypeArguments
  return ts.isTypeQueryNode(node) || (ts.isImportTypeNode(node) && node.isTypeOf)
    ? factory.createTypeQueryNode(name, typeArguments)
    : factory.createTypeReferenceNode(name, typeArguments)
}

const declare = (node: ts.Node, name: string, print: Print): ts.Node => {
  const ambient = [factory.createModifier(SyntaxKind.DeclareKeyword)]
  if (ts.isTypeAliasDeclaration(node)) {
    return factory.createTypeAliasDeclaration([], name, node.typeParameters, node.type)
  }
  if (ts.isInterfaceDeclaration(node)) {
    return factory.createInterfaceDeclaration(
      [],
      name,
      node.typeParameters,
      node.heritageClauses,
      sorted(node.members, print),
    )
  }
  if (ts.isClassDeclaration(node)) {
    const modifiers = [...ambient, ...node.modifiers?.filter(({ kind }) => kind === SyntaxKind.AbstractKeyword) ?? []]
    return factory.createClassDeclaration(
      modifiers,
      name,
      node.typeParameters,
      node.heritageClauses,
      sorted(node.members, print),
    )
  }
  if (ts.isFunctionDeclaration(node)) {
    return factory.createFunctionDeclaration(
      ambient,
      undefined,
      name,
      node.typeParameters,
      node.parameters,
      node.type,
      undefined,
    )
  }
  if (!ts.isVariableDeclaration(node)) throw new Error(`the report has no form for ${name}, a ${SyntaxKind[node.kind]}`)
  const constant = factory.createVariableDeclaration(name, undefined, node.type, node.initializer)
  return factory.createVariableStatement(ambient, factory.createVariableDeclarationList([constant], ts.NodeFlags.Const))
}

/** Prints a declaration under this name. `textOf` gives the new name of each reference that has one. */
export const print = (
  declaration: ts.Declaration,
  name: string,
  textOf: (node: ts.Node) => string | undefined,
): string => {
  const file = statementOf(declaration).getSourceFile()
  const print: Print = (node) => printer.printNode(ts.EmitHint.Unspecified, node, file)
  const visit = (node: ts.Node): ts.Node => {
    const [text, visited] = [textOf(node), ts.visitEachChild(node, visit, undefined)]
    return text === undefined ? normalize(visited, print) : renamed(visited, text)
  }
  return print(declare(ts.visitEachChild(declaration, visit, undefined), name, print))
    .replace(/;$/gm, "").replace(/^ +/gm, (indent) => indent.slice(indent.length / 2))
}
