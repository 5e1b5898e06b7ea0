/**
 * Finds the breaks between two reports of declarations.
 *
 * Each declaration that has changed is compiled once more in its old form, with today's version of all that it names. So a
 * break is reported once, where it was made, and what has not changed costs nothing.
 */
import { resolve } from "node:path"
import ts from "typescript"
import { type Break, Differences } from "./differences.ts"
import { compilerOptions } from "./emit.ts"
import { declaresType, declaresValue, type Flow, flowsOf, type Statements } from "./flow.ts"

export interface Declared {
  readonly exports: string
  readonly declarations: string
}

const names = /(?<![\w$."])\w*\$[\w$]*/g

const isAlike = (a: string, b: string) => a.replace(names, "$") === b.replace(names, "$")

const parse = ({ declarations, exports }: Declared) => {
  const file = ts.createSourceFile("report.d.ts", declarations, ts.ScriptTarget.Latest, true)
  const imports = file.statements.filter(ts.isImportDeclaration).map((statement) => statement.getText())
  const nameOf = (statement: ts.Statement) => statement.getText().match(names)![0]
  const statements: Statements = Map.groupBy(file.statements.slice(imports.length), nameOf)
  const lines = exports.trimEnd().split("\n").map((line) => line.split(" "))
  return {
    imports,
    statements,
    exported: new Map(lines.map(([entry, path, name = "", only]) => [`${entry} ${path}`, { name, hasValue: !only }])),
    textOf: (name: string) => statements.get(name)?.map((statement) => statement.getText()).join("\n") ?? "",
  }
}

type Parsed = ReturnType<typeof parse>

/** Pairs each old name with today's: by its exports, by its name, or by its place in a declaration that is otherwise equal. */
const pairsOf = (was: Parsed, is: Parsed): ReadonlyArray<readonly [was: string, is: string]> => {
  const pairs = new Map<string, readonly [string, string]>()
  const paired = new Set<string>()
  const pair = (before: string, now: string | undefined) => {
    if (now === undefined || !was.statements.has(before) || !is.statements.has(now)) return
    pairs.set(`${before} ${now}`, [before, now])
    paired.add(before)
  }
  for (const [path, { name }] of was.exported) pair(name, is.exported.get(path)?.name)
  for (const name of was.statements.keys()) if (!paired.has(name) && !name.includes("$of$")) pair(name, name)
  for (const [before, now] of pairs.values()) {
    const [old, text] = [was.textOf(before), is.textOf(now)]
    const others = isAlike(old, text) ? text.match(names) : undefined
    for (const [index, name] of old.match(names)!.entries()) {
      if (!paired.has(name)) pair(name, others?.[index] ?? name)
    }
  }
  return [...pairs.values()]
}

/** A function whose two parameters have the types to compare. */
interface Probe {
  readonly place: string
  readonly flow: Flow
  readonly signature: string
}

const placeOf = (name: string): string => name.replace(/(?<!^)\$/g, ".")

/** A generic type is compared with all its arguments, and with only those that have no default. */
function* probesOf(statements: ReadonlyArray<ts.Statement>, was: string, is: string) {
  if (statements.some(declaresValue)) yield { prefix: "typeof ", signature: `(was: typeof ${was}, is: typeof ${is})` }
  const type = statements.find(declaresType)
  if (type === undefined) return
  const all = [...type.typeParameters ?? []]
  for (const count of new Set([all.length, all.filter((one) => one.default === undefined).length])) {
    const list = (texts: ReadonlyArray<string>) => count === 0 ? "" : `<${texts.slice(0, count).join(", ")}>`
    const given = list(all.map(({ name }) => name.text))
    const declared = list(
      all.map(({ constraint, name }) => `${name.text} extends ${constraint?.getText() ?? "unknown"}`),
    )
    yield { prefix: "", signature: `${declared}(was: ${was}${given}, is: ${is}${given})` }
  }
}

const [isFile, wasFile] = [resolve("test/api/is.d.ts"), resolve("test/api/was.ts")]
const libraries = new Map<string, ts.SourceFile | undefined>()

const compile = (files: Record<string, string>): ts.Program => {
  const given = { ...compilerOptions, noCheck: false, declaration: false, noEmit: true }
  const { options } = ts.convertCompilerOptionsFromJson(given, ".")
  const host = ts.createCompilerHost(options)
  const getSourceFile: typeof host.getSourceFile = (path, version) => {
    if (path in files) return ts.createSourceFile(path, files[path]!, version, true)
    if (!libraries.has(path)) libraries.set(path, host.getSourceFile(path, version))
    return libraries.get(path)
  }
  const fileExists = (path: string) => path in files || host.fileExists(path)
  const jsDocParsingMode = ts.JSDocParsingMode.ParseNone
  return ts.createProgram(Object.keys(files), options, { ...host, fileExists, getSourceFile, jsDocParsingMode })
}

function* judge(declarations: string, head: ReadonlyArray<string>, probes: ReadonlyArray<Probe>): Generator<Break> {
  const functions = probes.map(({ signature }, index) => `declare function probe${index}${signature}: void`)
  const program = compile({ [isFile]: declarations, [wasFile]: [...head, ...functions].join("\n") })
  const [checker, file] = [program.getTypeChecker(), program.getSourceFile(wasFile)!]
  const [complaints, differences] = [program.getSemanticDiagnostics(file), new Differences(checker)]
  for (const [index, statement] of file.statements.slice(-probes.length).entries()) {
    const { flow, place } = probes[index]!
    const complaint = complaints.find(({ start = 0 }) => start >= statement.pos && start < statement.end)
    const [was, is] = (statement as ts.FunctionDeclaration).parameters.map((one) => checker.getTypeAtLocation(one))
    if (complaint === undefined) yield* differences.of(was!, is!, flow, place)
    else yield [place, `cannot be named as before: ${ts.flattenDiagnosticMessageText(complaint.messageText, " ")}`]
  }
}

function* lostExports(was: Parsed, is: Parsed): Generator<Break> {
  for (const [path, { hasValue, name }] of was.exported) {
    const now = is.exported.get(path)
    if (now === undefined) yield [path, "is no longer exported"]
    else if (hasValue && !now.hasValue) yield [path, "is now exported only as a type"]
    else if (now.name !== name && !(was.statements.has(name) && is.statements.has(now.name))) {
      yield [path, `is ${now.name} in place of ${name}`]
    }
  }
}

export function* breaksOfTypes(before: Declared, now: Declared): Generator<Break> {
  const [was, is] = [parse(before), parse(now)]
  yield* lostExports(was, is)
  const pairs = pairsOf(was, is)
  // If a declaration has become two, what names it goes on with the one that has not changed.
  const today = new Map([
    ...pairs.toReversed(),
    ...pairs.filter(([name, other]) => isAlike(was.textOf(name), is.textOf(other))),
  ])
  const translate = (text: string) =>
    text.replace(names, (name) => today.get(name) ?? (was.statements.has(name) ? `gone$${name}` : name))
  const flows = flowsOf(was.statements, [...was.exported.values()])
  const olds = was.statements.keys().filter((name) => !today.has(name)).map((name) => translate(was.textOf(name)))
    .toArray()
  const probes: Array<Probe> = []
  for (const [name, other] of pairs.filter(([name, other]) => translate(was.textOf(name)) !== is.textOf(other))) {
    const [old, statements] = [`was${olds.length}`, was.statements.get(name)!]
    olds.push(...statements.map((statement) => translate(statement.getText().replace(name, old))))
    for (const { prefix, signature } of probesOf(statements, old, "$today")) {
      const flow = flows.get(prefix + name)
      if (flow === undefined) continue
      probes.push({ place: placeOf(name), flow, signature: translate(signature).replace("$today", () => other) })
    }
  }
  if (probes.length === 0) return
  const imports = [...was.imports, `import { ${[...is.statements.keys()].join(", ")} } from "./is"`]
  yield* judge(now.declarations, [...imports, ...olds.map((text) => text.replace("  #private\n", ""))], probes)
}
