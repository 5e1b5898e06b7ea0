import ts from "typescript"
import { type File, isSource, perFile, type Rule } from "./rule.ts"
import { lineOf, nodesOf, parse } from "./syntax.ts"

/** The calls that name a service in their first argument. */
const definesService = /^(ReplicatedService\s*\.(make|contract)|Actor\.make)$/

/** The names under which actors store their work: the field `system` of their state, and its tables. */
const ofActors = /^(system|outbox|letters|deletions)$|(^|\bstate\.)system\.\w|~letters/

/** The texts of a file's literals, without its comments. */
const literalsOf = (source: ts.SourceFile): ReadonlyArray<ts.LiteralLikeNode> =>
  Array.from(nodesOf(source)).filter((node) => ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node))

/** The services that a file defines, and the names that it keeps for them. Those begin with a tilde. */
function* servicesIn(file: File): Generator<string> {
  for (const node of nodesOf(parse(file))) {
    const isDefinition = ts.isCallExpression(node) && definesService.test(node.expression.getText())
    const name = isDefinition ? node.arguments[0] : undefined
    if (name !== undefined && ts.isStringLiteral(name)) yield name.text
    if (ts.isStringLiteral(node) && /^~\w+$/.test(node.text) && file.path.startsWith("src/partitions/")) yield node.text
  }
}

const isOfCore = (path: string): boolean => isSource(path) && path.startsWith("src/replicated/")

const isBuiltIn = ({ path }: File): boolean => isSource(path) && /^src\/(services|partitions|actors)\//.test(path)

/** A string is an arrow that the rule for imports cannot see. */
export const core: Rule = {
  name: "the core names no built-in service, and none of the actors' tables",
  check: (tree) => {
    const services = new Set(tree.filter(isBuiltIn).flatMap((file) => [...servicesIn(file)]))
    return perFile(core.name, isOfCore, function* (file) {
      for (const literal of literalsOf(parse(file))) {
        const { text } = literal
        const service = text.split(/[^\w~]+/).find((word) => services.has(word))
        if (service === undefined && !ofActors.test(text)) continue
        yield {
          line: lineOf(literal),
          fault: service === undefined ? `names a table of actors in "${text}"` : `names the service "${service}"`,
          cure: "let the service declare what the core needs, in an annotation or in its Placement",
        }
      }
    }).check(tree)
  },
}
