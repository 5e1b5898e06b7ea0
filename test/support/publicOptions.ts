/** Asks the compiler which public functions take options. */
import { readFileSync } from "node:fs"
import { resolve } from "node:path"
import ts from "typescript"

/** A parameter of options. */
export interface Parameter {
  /** The file of the first entry that leads to its function. */
  readonly entry: string
  /** The way from there. It may lead through an interface, or through a result: `Node.make().endpoint`. */
  readonly name: string
  readonly index: number
}

const isOurs = (node: ts.Node | undefined): boolean =>
  node?.getSourceFile().fileName.startsWith(resolve("src")) === true

const ofOptions = /^(options|bug|size)\??: [^n]|\w*(Options|Definition|World|Budget|Tampering|Tuning|About)\b|\bQuery</

/** Synod makes these from options that it has checked, and hands them to the parts of a protocol. */
const settled = /\b(Replica|Role)Options\b/

/** The parameters of options of all functions and methods that the entries lead to. */
export const publicOptions = (): ReadonlyArray<Parameter> => {
  const entries = Object.values<string>(JSON.parse(readFileSync("deno.json", "utf8")).exports).map((it) => resolve(it))
  const program = ts.createProgram(entries, { strict: true, module: ts.ModuleKind.NodeNext, types: [] })
  const checker = program.getTypeChecker()
  const seen = new Set<unknown>()
  const isNew = (one: unknown) => seen.size < seen.add(one).size

  function* inType(type: ts.Type, name: string, depth: number): Generator<Omit<Parameter, "entry">> {
    if (depth > 3 || !isNew(type)) return
    for (
      const signature of type.getCallSignatures().filter(({ declaration }) => isOurs(declaration) && isNew(declaration))
    ) {
      for (const [index, parameter] of signature.getDeclaration().parameters.entries()) {
        const text = `${ts.isIdentifier(parameter.name) ? parameter.name.text : ""}: ${parameter.type?.getText()}`
        if (ofOptions.test(text) && !settled.test(text)) yield { name, index }
      }
      yield* inType(signature.getReturnType(), `${name}()`, depth + 1)
    }
    for (const member of type.getProperties().filter((it) => isOurs(it.declarations?.[0]) || it.name === "Service")) {
      yield* inType(checker.getTypeOfSymbol(member), `${name}.${member.name}`, depth + 1)
    }
  }

  function* inModule(module: ts.Symbol, path: string): Generator<Omit<Parameter, "entry">> {
    for (const exported of checker.getExportsOfModule(module)) {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
      const name = path + exported.name
      if (!isOurs(symbol.declarations?.[0]) || !isNew(symbol)) continue
      if (symbol.flags & ts.SymbolFlags.ValueModule) yield* inModule(symbol, `${name}.`)
      else if (symbol.flags & ts.SymbolFlags.Value) yield* inType(checker.getTypeOfSymbol(symbol), name, 0)
      if (symbol.flags & ts.SymbolFlags.Interface) yield* inType(checker.getDeclaredTypeOfSymbol(symbol), name, 1)
    }
  }

  return entries.flatMap((entry) => {
    const file = program.getSourceFile(entry)
    const module = file && checker.getSymbolAtLocation(file)
    if (module === undefined) throw new Error(`${entry} is no module`)
    return Array.from(inModule(module, ""), (parameter) => ({ ...parameter, entry }))
  })
}
