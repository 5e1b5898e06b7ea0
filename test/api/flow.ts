/** Which way the values of each type go. That decides which changes of the type are breaks. */
import ts from "typescript"

/** A set of directions. */
export type Flow = number

/** Users get such values, so the type must not promise less. */
export const out: Flow = 1
/** Users make such values, so the type must not accept less. */
export const into: Flow = 2
export const both: Flow = out | into
export const neither: Flow = 0
/** Added to `into` if users write every required member, and not only a part such as `Partial` makes. */
export const whole: Flow = 4

const flip = (flow: Flow): Flow => (flow & out ? into : neither) | (flow & into ? out : neither)

const through = (flow: Flow, variance: Flow): Flow =>
  (variance & out ? flow : neither) | (variance & into ? flip(flow) : neither)

/** The statements that declare each name. */
export type Statements = ReadonlyMap<string, ReadonlyArray<ts.Statement>>

export type TypeDeclaration = ts.ClassDeclaration | ts.InterfaceDeclaration | ts.TypeAliasDeclaration

export const declaresType = (node: ts.Node): node is TypeDeclaration =>
  ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node)

export const declaresValue = (node: ts.Node): boolean => ts.isClassDeclaration(node) || !declaresType(node)

/** No literal fits a class with private members, or an interface with a secret key. So users only hand back what they got. */
const isSealed = (node: ts.Node): boolean =>
  (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) &&
  node.members.some((member) => /^(#private|(readonly )?(\[\$[\w$]+\]|"~[^"]+"):)/.test(member.getText()))

/** Users may provide a service, and read it too. If no entry names its shape, only Synod does, and just its names must stay. */
const varianceOfService = (shape: ts.Node): Flow => /^\$[\w$]+$/.test(shape.getText()) ? neither : both

const isPart = ({ parent }: ts.Node): boolean =>
  ts.isIndexedAccessTypeNode(parent) || /^(Partial|Pick)</.test(parent.getText())

/** The flow of `Name` and of `typeof Name`, given what is exported. A type that no export leads to may go both ways. */
export const flowsOf = (
  statements: Statements,
  exported: ReadonlyArray<{ readonly name: string; readonly hasValue: boolean }>,
): ReadonlyMap<string, Flow> => {
  const variances = new Map<string, Flow>()
  const varianceOf = (name: string, index: number): Flow => {
    const [key, declaration] = [`${name} ${index}`, statements.get(name)?.find(declaresType)]
    if (declaration === undefined) return out
    if (!variances.has(key)) {
      variances.set(key, out)
      const uses = usesIn(declaration, out).filter(([used]) => used === declaration.typeParameters![index]!.name.text)
      variances.set(key, uses.reduce((all, [, flow]) => all | flow, neither))
    }
    return variances.get(key)!
  }

  function* usesIn(node: ts.Node, flow: Flow): Generator<readonly [key: string, flow: Flow]> {
    if (ts.isTypeQueryNode(node)) yield [`typeof ${node.exprName.getText().split(".")[0]}`, flow]
    if (ts.isTypeReferenceNode(node) || ts.isExpressionWithTypeArguments(node)) {
      const name = (ts.isTypeReferenceNode(node) ? node.typeName : node.expression).getText()
      yield [name, flow & into && !isPart(node) ? flow | whole : flow]
      if (ts.isClassDeclaration(node.parent.parent)) yield [`typeof ${name}`, flow]
      for (const [index, argument] of node.typeArguments?.entries() ?? []) {
        const variance = name.startsWith("Context.") ? varianceOfService(argument) : varianceOf(name, index)
        yield* usesIn(argument, through(flow, variance))
      }
      return
    }
    if (ts.isTypeOperatorNode(node) && node.operator === ts.SyntaxKind.KeyOfKeyword) {
      return yield* usesIn(node.type, neither)
    }
    const isGiven = ts.isParameter(node) || (ts.isTypeParameterDeclaration(node) && ts.isFunctionLike(node.parent))
    const children: Array<ts.Node> = []
    ts.forEachChild(node, (child) => void children.push(child))
    for (const child of children) yield* usesIn(child, isGiven ? flip(flow) : flow)
  }

  const flows = new Map<string, Flow>()
  const reach = (key: string, given: Flow): void => {
    const name = key.replace(/^typeof /, "")
    const own = statements.get(name)?.filter(name === key ? declaresType : declaresValue) ?? []
    const [known, flow] = [flows.get(key) ?? neither, own.some(isSealed) && given ? out : given]
    if (own.length === 0 || (flows.has(key) && (known | flow) === known)) return
    flows.set(key, known | flow)
    if (own.some(ts.isClassDeclaration)) reach(name, flow)
    for (const statement of own) for (const use of usesIn(statement, flow & both)) reach(...use)
  }
  for (const { hasValue, name } of exported) if (hasValue) reach(`typeof ${name}`, out)
  for (const { name } of exported.filter(({ name }) => !flows.get(name))) reach(name, both | whole)
  return flows
}
