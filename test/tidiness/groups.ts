import { posix } from "node:path"
import ts from "typescript"
import { type File, isSource, perFile, type Rule } from "./rule.ts"
import { importedBy, lineOf, nodesOf, parse } from "./syntax.ts"

const folder = "src/services/groups/"
const everything = "everything"

/** What a file takes from others, each as `name from path`. */
function* takenBy(file: File): Generator<{ readonly line: number; readonly name: string; readonly target: string }> {
  for (const node of nodesOf(parse(file))) {
    const specifier = importedBy(node)
    if (specifier === undefined) continue
    const target = specifier.startsWith(".") ? posix.join(posix.dirname(file.path), specifier) : specifier
    const list = ts.isImportDeclaration(node)
      ? node.importClause?.namedBindings
      : ts.isExportDeclaration(node) && node.exportClause
    const names = list && "elements" in list
      ? list.elements.map(({ name, propertyName = name }) => propertyName.text)
      : [everything]
    for (const name of names) yield { line: lineOf(node), name, target }
  }
}

/**
 * Process groups have no privileges: a user could have written them with `import { … } from "@synod/synod"`. That entry
 * exports the groups too, so importing it would form a circle. They take its names from where it takes them.
 */
export const groups: Rule = {
  name: "process groups import only Effect, their own folder and what the root entry exports",
  check: (tree) => {
    const exported = tree.filter(({ path }) => path === "src/mod.ts").flatMap((root) => [...takenBy(root)])
    const covers = (path: string) => isSource(path) && path.startsWith(folder)
    return perFile(groups.name, covers, function* (file) {
      for (const { line, name, target } of takenBy(file)) {
        if (/^effect(\/|$)/.test(target) || target.startsWith(folder)) continue
        // The check of options gives no power, and every public function uses it.
        if (target === "src/internal/options.ts") continue
        if (exported.some((one) => one.target === target && [name, everything].includes(one.name))) continue
        yield {
          line,
          fault: `imports ${name} from ${target}`,
          cure: "a user would lack that too: export it from src/mod.ts, or do without",
        }
      }
    }).check(tree)
  },
}
