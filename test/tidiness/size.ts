import ts from "typescript"
import { isSource, perFile, type Rule } from "./rule.ts"
import { lineOf, nodesOf, parse } from "./syntax.ts"

const maxFunctionLines = 70
const maxFileLines = 1000

const lineCount = (text: string): number => text.split("\n").length - (text.endsWith("\n") ? 1 : 0)

const name = `no function of src has over ${maxFunctionLines} lines, and no file over ${maxFileLines}`

/** A function counts with its signature, its comments and the functions inside it. */
export const size: Rule = perFile(name, isSource, function* (file) {
  for (const node of nodesOf(parse(file))) {
    const lines = ts.isFunctionLike(node) ? lineCount(node.getText()) : 0
    if (lines <= maxFunctionLines) continue
    yield {
      line: lineOf(node),
      fault: `has a function of ${lines} lines`,
      cure: "make a function of each of its steps",
    }
  }
  const lines = lineCount(file.text)
  if (lines <= maxFileLines) return
  yield { line: maxFileLines + 1, fault: `has ${lines} lines`, cure: "give its second job a file of its own" }
})
