/** The metrics. Many exist only after an event, so they are read from the source, where each name begins with `synod_`. */
import ts from "typescript"
import type { File } from "../tidiness/rule.ts"
import { nodesOf, parse } from "../tidiness/syntax.ts"

const namesIn = (node: ts.Node | undefined): ReadonlyArray<string> =>
  node !== undefined && ts.isObjectLiteralExpression(node)
    ? node.properties.flatMap(({ name }) => name?.getText() ?? [])
    : []

/** The labels are the `attributes` among the options, or else an object of their own. */
const labelsIn = (argument: ts.Node): ReadonlyArray<string> =>
  namesIn(argument).includes("description")
    ? nodesOf(argument).filter(ts.isPropertyAssignment).filter(({ name }) => name.getText() === "attributes")
      .flatMap(({ initializer }) => namesIn(initializer))
    : namesIn(argument)

export function* metricsOf(files: ReadonlyArray<File>): Generator<string> {
  for (const node of files.filter(({ text }) => text.includes("synod_")).flatMap((file) => nodesOf(parse(file)))) {
    if (!(ts.isStringLiteral(node) || ts.isIdentifier(node)) || !/^synod_\w+$/.test(node.text)) continue
    const call = ts.isPropertyAssignment(node.parent) ? node.parent.initializer : node.parent
    if (!ts.isCallExpression(call)) continue
    const kind = /counter|gauge|histogram|summary|frequency/i.exec(call.expression.getText())?.[0].toLowerCase()
    yield node.text
    if (kind !== undefined) yield `${node.text} is a ${kind}`
    for (const label of call.arguments.flatMap(labelsIn)) yield `${node.text} has the label ${label}`
  }
}
