import { posix } from "node:path"
import type { File } from "./rule.ts"

/** The judgement on the linter's output: the complaints that count, and how many do not. */
export interface Verdict {
  readonly complaints: ReadonlyArray<string>
  readonly leftOut: number
}

const declarationOfPrivateType = /^ *(\d+) \| (.*)\n *\| +-+ this is the referenced type$/m

/** The files that a file exports whole in one way: `* as \w+` under a name, `*` under their own names. */
const exportedBy = ({ path, text }: File, way: string): ReadonlyArray<string> =>
  Array.from(
    text.matchAll(new RegExp(`^export (?:type )?${way} from "(.+)"$`, "gm")),
    ([, target = ""]) => posix.join(posix.dirname(path), target),
  )

/**
 * The files that the public entries export whole under a name, as in `export * as Slot from "./Slot.ts"`, and the files that
 * those export whole in turn.
 */
const namespacesOf = (sources: ReadonlyArray<File>): ReadonlySet<string> => {
  const entries = sources.filter((file) => posix.basename(file.path) === "mod.ts")
  const namespaces = new Set(entries.flatMap((entry) => exportedBy(entry, "\\* as \\w+")))
  // The loop also visits the files that it adds.
  for (const path of namespaces) {
    const file = sources.find((file) => file.path === path)
    if (file !== undefined) { for (const target of exportedBy(file, "\\*")) namespaces.add(target) }
  }
  return namespaces
}

/**
 * The linter calls a type private if no entry exports it by its own name. Two kinds are public all the same: the types
 * of npm packages, which are documented there, and those that an entry exports in a namespace. The linter shows the
 * declaration and its line, but not its file. So this looks for the declaration, first in the files that the complaint's
 * file names. If no file has it, it belongs to a package.
 */
const isPublicTypeAfterAll = (complaint: string, sources: ReadonlyArray<File>): boolean => {
  const [, line, declaration] = declarationOfPrivateType.exec(complaint) ?? []
  if (!complaint.startsWith("error[private-type-ref]") || declaration === undefined) return false
  const declaring = sources.filter((file) => file.text.split("\n")[Number(line) - 1] === declaration)
  const referring = textOf(complaint, sources)
  const named = declaring.filter((file) => referring.includes(`/${posix.basename(file.path)}"`))
  const namespaces = namespacesOf(sources)
  return (named.length > 0 ? named : declaring).every((file) =>
    declaration.startsWith("export ") && namespaces.has(file.path)
  )
}

/** A member explains itself, or is explained with the type that it belongs to. Members are the indented lines. */
const isMember = (complaint: string): boolean =>
  complaint.startsWith("error[missing-jsdoc]") && /^ *\d+ \|  +\S/m.test(complaint)

/** The text of the file that a complaint is about. */
const textOf = (complaint: string, sources: ReadonlyArray<File>): string => {
  const [, path = ""] = /^ *--> (\S+?):\d+:\d+$/m.exec(complaint) ?? []
  return sources.find((file) => path.endsWith(file.path))?.text ?? ""
}

/** A value and a type of the same name are one thing, such as a message. Only one of them needs documentation. */
const hasDocumentedNamesake = (complaint: string, sources: ReadonlyArray<File>): boolean => {
  const [, name] = /^ *\d+ \| (?:export )?(?:const|type) (\w+)/m.exec(complaint) ?? []
  return complaint.startsWith("error[missing-jsdoc]") && name !== undefined &&
    new RegExp(`\\*/\\n(export )?(const|interface|type) ${name}\\b`).test(textOf(complaint, sources))
}

const declarationOfSchema =
  /^ *\d+ \| (?:export )?const [A-Z]\w* = (?:Message\.make|RpcGroup\.make|Schema\.[A-Z]\w*)\(/m

/** The type of a message, a record or a procedure follows from its Schemas. Every other export states its type. */
const isSchema = (complaint: string): boolean =>
  complaint.startsWith("error[missing-explicit-type]") && declarationOfSchema.test(complaint)

/** The linter's own count, or undefined if it did not finish or had nothing to read. */
const countIn = (output: string): number | undefined => {
  if (/^Checked [1-9]\d* file/m.test(output)) return 0
  const [, count] = /^error: Found (\d+) documentation lint error/m.exec(output) ?? []
  return count === undefined ? undefined : Number(count)
}

/**
 * Judges the output of `deno doc --lint`, given the files of `src`. Output that it cannot read counts as a complaint.
 */
export const judge = (output: string, sources: ReadonlyArray<File>): Verdict => {
  const all = output.split(/^(?=error)/m).filter((part) => part.startsWith("error["))
  if (countIn(output) !== all.length) return { complaints: [output], leftOut: 0 }
  const isLeftOut = (complaint: string) =>
    isMember(complaint) || isSchema(complaint) || hasDocumentedNamesake(complaint, sources) ||
    isPublicTypeAfterAll(complaint, sources)
  const complaints = all.filter((complaint) => !isLeftOut(complaint))
  return { complaints, leftOut: all.length - complaints.length }
}
