/**
 * The declarations of all entries as one text, with the unexported ones that they reach.
 *
 * No name in it depends on a file. `Table.get` is declared as `Table$get`, and `main` of the entry `./cli` as `cli$main`.
 * The name of an unexported declaration begins with `$`.
 */
import ts from "typescript"
import { nodesOf } from "../tidiness/syntax.ts"
import type { Emitted } from "./emit.ts"
import { byText, print } from "./print.ts"
import { follow, isModule, ownDeclarations, type Target, targetOf } from "./references.ts"

interface Export extends Target {
  readonly entry: string
  readonly exported: ReadonlyArray<string>
}

const isValue = ({ isTypeOnly, root }: Target): boolean =>
  !isTypeOnly && (typeof root === "string" || (root.flags & ts.SymbolFlags.Value) !== 0)

const membersOf = ({ checker }: Emitted, module: ts.Symbol) =>
  checker.getExportsOfModule(module).toSorted((a, b) => byText(a.name, b.name))

function* exportsOf(emitted: Emitted, entry: string, module: ts.Symbol, above?: Export): Generator<Export> {
  for (const symbol of membersOf(emitted, module)) {
    const target = follow(emitted, symbol)
    const isTypeOnly = target.isTypeOnly || above?.isTypeOnly === true
    const one = { ...target, isTypeOnly, entry, exported: [...above?.exported ?? [], symbol.name] }
    if (typeof one.root !== "string" && isModule(one.root)) yield* exportsOf(emitted, entry, one.root, one)
    else yield one
  }
}

/** Names each exported declaration after its first export. */
const nameExported = (exports: ReadonlyArray<Export>): Map<ts.Symbol, string> => {
  const [names, taken] = [new Map<ts.Symbol, string>(), new Set<string>()]
  for (const { entry, exported, root } of exports) {
    if (typeof root === "string" || names.has(root)) continue
    const [short, prefix] = [exported.join("$"), entry === "." ? "synod" : entry.slice(2).replace(/\W/g, "_")]
    const name = exported.length > 1 && !taken.has(short) ? short : `${prefix}$${short}`
    taken.add(name)
    names.set(root, name)
  }
  return names
}

/**
 * Only Synod's own tests can plant a bug in the state machine, because no entry leads to a value of that class. Its
 * members would bring the whole replica into the report.
 */
const isClosed = ({ name }: ts.Symbol): boolean => name === "StateMachine"

const reachedBy = (emitted: Emitted, symbol: ts.Symbol): ReadonlyArray<ts.Symbol> =>
  (isModule(symbol)
    ? membersOf(emitted, symbol).map((member) => follow(emitted, member))
    : ownDeclarations(emitted, symbol).flatMap((declaration) =>
      nodesOf(declaration).map((node) => targetOf(emitted, node))
    ))
    .flatMap((target) => typeof target?.root === "object" ? [target.root] : [])

/** Adds the unexported declarations. Where several have one name, each also gets that of the first export that reaches it. */
const withUnexported = (emitted: Emitted, exported: ReadonlyMap<ts.Symbol, string>): Map<ts.Symbol, string> => {
  const owners = new Map([...exported].toSorted(([, a], [, b]) => byText(a, b)))
  for (const [symbol, owner] of owners) {
    if (isClosed(symbol) && !exported.has(symbol)) continue
    for (const reached of reachedBy(emitted, symbol)) if (!owners.has(reached)) owners.set(reached, owner)
  }
  const names = new Map(exported)
  const unexported = owners.keys().filter((symbol) => !exported.has(symbol))
  for (const [name, namesakes] of Map.groupBy(unexported, (symbol) => isModule(symbol) ? "module" : symbol.name)) {
    for (const [owner, symbols] of Map.groupBy(namesakes, (symbol) => owners.get(symbol))) {
      const long = namesakes.length === 1 ? `$${name}` : `$${name}$of$${owner}`
      symbols.forEach((symbol, index) => names.set(symbol, index === 0 ? long : `${long}$${index + 1}`))
    }
  }
  return names
}

/** A reference into a library. Effect's modules get one spelling, whether they were imported alone or through an index. */
const inLibrary = (specifier: string, path: ReadonlyArray<string>, imports: Set<string>): string => {
  const [, index, module] = /^(effect(?:\/[a-z-]+)*)(?:\/([A-Z]\w*))?$/.exec(specifier) ?? []
  const parts = index === undefined ? [specifier.replace(/\W/g, "_"), ...path] : module ? [module, ...path] : path
  imports.add(index ? `import { ${parts[0]} } from "${index}"` : `import * as ${parts[0]} from "${specifier}"`)
  return parts.join(".")
}

/** `exports` has a line for each exported name: the entry, the name, its declaration, and `type` if it is no value. */
export const declarationsOf = (emitted: Emitted): { exports: string; declarations: string } => {
  const exports = [...emitted.entries].flatMap(([entry, module]) => [...exportsOf(emitted, entry, module)])
  const [names, imports] = [withUnexported(emitted, nameExported(exports)), new Set<string>()]
  const textOf = ({ path, root }: Target) =>
    typeof root === "string" ? inLibrary(root, path, imports) : [names.get(root), ...path].join(".")
  const referenceIn = (node: ts.Node) => {
    const target = targetOf(emitted, node)
    return target && textOf(target)
  }
  const valuesOf = (module: ts.Symbol) =>
    membersOf(emitted, module).map((member) => ({ name: member.name, ...follow(emitted, member) }))
      .filter(isValue)
      .map((value) => `  readonly ${value.name}: typeof ${textOf(value)}\n`)
  const declarations = [...names].toSorted(([, a], [, b]) => byText(a, b)).map(([symbol, name]) =>
    isClosed(symbol) && name.startsWith("$")
      ? `declare class ${name} {\n  #private\n}`
      : isModule(symbol)
      ? `declare const ${name}: {\n${valuesOf(symbol).join("")}}`
      : ownDeclarations(emitted, symbol).map((declaration) => print(declaration, name, referenceIn)).join("\n")
  )
  const lines = exports.map((one) =>
    `${one.entry} ${one.exported.join(".")} ${textOf(one)}${isValue(one) ? "" : " type"}\n`
  )
  return {
    exports: lines.join(""),
    declarations: `${[[...imports].toSorted().join("\n"), ...declarations].join("\n\n")}\n`,
  }
}
