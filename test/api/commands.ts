/** The commands with their flags and arguments, as the parser knows them. */
import { Option } from "effect"
import { type Command, CommandSpec } from "effect/cli"

const valuesOf = ({ type }: CommandSpec.Argument): ReadonlyArray<string> =>
  type._tag === "Choice" ? type.values : [/^(String|Redacted)$/.test(type._tag) ? "any text" : type._tag]

function* factsOf(command: string, name: string, parameter: CommandSpec.Argument): Generator<string> {
  const { description = "", fallbacks, required, variadic } = parameter
  for (const value of valuesOf(parameter)) yield `${command} ${name} takes ${value}`
  if (required && fallbacks.length === 0) yield `${command} needs ${name}`
  if (variadic !== undefined) yield `${command} ${name} repeats${variadic.max ? ` up to ${variadic.max} times` : ""}`
  for (const [variable] of description.matchAll(/(?<=\[env: )\w+/g)) yield `${command} ${name} is also ${variable}`
}

export function* commandsOf(root: Command.Command.Any, path: ReadonlyArray<string> = [root.name]): Generator<string> {
  const spec = Option.getOrThrow(CommandSpec.resolve(root, path, path.length === 1 ? {} : { builtIns: [] }))
  const command = path.join(" ")
  yield command
  if (spec.alias !== undefined) yield `${command} is also ${spec.alias}`
  for (const [index, argument] of spec.arguments.entries()) {
    yield* factsOf(command, `<${index + 1}:${argument.name}>`, argument)
  }
  for (const flag of spec.flags) {
    yield* factsOf(command, `--${flag.name}`, flag)
    for (const alias of flag.aliases) yield `${command} --${flag.name} is also ${alias}`
  }
  // An unlisted command serves only between processes of one program.
  for (const { name, unlisted } of spec.subcommands) if (!unlisted) yield* commandsOf(root, [...path, name])
}
