import ts from "typescript"
import { exportedBy } from "./entries.ts"
import { perFile, type Rule } from "./rule.ts"
import { lineOf, nodesOf, parse } from "./syntax.ts"

/** The text of a docstring, without its stars. */
const textOf = (comment: string): string => comment.slice(3, -2).replace(/^ *\* ?/gm, "").trim()

const faultOfOpening = (source: string): string | undefined => {
  const text = textOf(/^\/\*\*.*?\*\//s.exec(source)?.[0] ?? "")
  if (!/^@module\b/m.test(text)) return "does not open with a docstring for the module"
  if (text.startsWith("@")) return "does not say what it is for"
  // `deno task doc` checks the types of such a block, but not of one that is marked `ts ignore`.
  if (!/^@example\b.*\n```ts\n[^`]*from "@synod\/synod.*^```$/ms.test(text)) {
    return "has no example that is type-checked"
  }
}

/** The reference shows this docstring first. */
export const openings: Rule = {
  name: "every entry opens with what it is for and an example",
  check: (tree) => {
    const entries = exportedBy(tree)
    const cure = "begin with a sentence, then @example with a ```ts block that imports Synod, then @module"
    return tree.filter(({ path }) => entries.has(path)).flatMap(({ path, text }) => {
      const fault = faultOfOpening(text)
      return fault === undefined ? [] : [{ path, line: 1, fault, cure }]
    })
  },
}

const leaning = /^(The\s+same|That\s+of|Those\s+of)\b/

/** An editor shows a docstring without the one above it. */
export const standalone: Rule = perFile(
  "every docstring stands by itself",
  (path) => path.endsWith(".ts"),
  function* (file) {
    // Parsing takes long, and is needed only to tell a docstring from a text that quotes one.
    if (!file.text.match(/\/\*\*.*?\*\//gs)?.some((comment) => leaning.test(textOf(comment)))) return
    const docstrings = nodesOf(parse(file)).flatMap((node) => node.getChildren().filter(ts.isJSDoc))
    for (const docstring of new Set(docstrings)) {
      const [words] = leaning.exec(textOf(docstring.getText())) ?? []
      if (words === undefined) continue
      yield { line: lineOf(docstring), fault: `has a docstring that begins with "${words}"`, cure: "name the thing" }
    }
  },
)
