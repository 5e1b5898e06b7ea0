import ts from "typescript"

/** The names that each entry exports, types too, with the members of namespaces as `Namespace.member`. */
export const exportsOf = (entries: Record<string, string>): Record<string, ReadonlyArray<string>> => {
  const options = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] }
  const host = ts.createCompilerHost(options)
  // Names do not depend on other packages, which take long to read.
  const fileExists = (path: string) => !path.includes("node_modules") && host.fileExists(path)
  const program = ts.createProgram(Object.values(entries), options, { ...host, fileExists })
  const checker = program.getTypeChecker()
  const namesIn = (module: ts.Symbol): ReadonlyArray<string> =>
    checker.getExportsOfModule(module).flatMap((symbol) => {
      const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
      const members = target.flags & ts.SymbolFlags.ValueModule ? namesIn(target) : []
      return [symbol.name, ...members.map((member) => `${symbol.name}.${member}`)]
    })
  return Object.fromEntries(
    Object.entries(entries).map((
      [entry, path],
    ) => [entry, namesIn(checker.getSymbolAtLocation(program.getSourceFile(path)!)!).toSorted()]),
  )
}
