/**
 * `synod kv`: the key-value store.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { Argument, CliError, Command, Flag } from "effect/cli"
import type { Expectation } from "../../services/keyvalue/mod.ts"
import * as Kv from "../kv.ts"
import { asClient, client } from "./asClient.ts"
import { runCommand, usageError } from "./ending.ts"
import { argument, count, integer, orUndefined, text, withJson } from "./flags.ts"

const key = argument("key", 'The key. Put one that begins with "-" after --')
const value = {
  given: argument("value", 'The value. Put -h, or one that begins with "--", after --').pipe(Argument.optional),
  file: Flag.optional(text("file", "FILE", "Read the value from this file instead, or from standard input for -")),
}
const prefix = text("prefix", "PREFIX", "Only keys with this prefix").pipe(Flag.withDefault(""))

const valueOf = Effect.fnUntraced(
  function* (command: string, { file, given }: Command.Command.Config.Infer<typeof value>) {
    if (Option.isSome(given) && Option.isSome(file)) {
      return yield* usageError(command, "Give a value or --file, not both")
    }
    if (Option.isSome(given)) return given.value
    if (Option.isSome(file)) return yield* runCommand(Kv.readValue(file.value))
    return yield* new CliError.ShowHelp({
      commandPath: command.split(" "),
      errors: [new CliError.MissingArgument({ argument: "value, or --file FILE" })],
    })
  },
)

const get = Command.make("get", { ...client, key }, ({ key, ...at }) => asClient(at, Kv.get(key))).pipe(
  withJson,
  Command.withDescription("Prints the current value of a key"),
)

const put = Command.make(
  "put",
  { ...client, key, value },
  Effect.fnUntraced(function* ({ key, value, ...at }) {
    yield* asClient(at, Kv.put(key, yield* valueOf("synod kv put", value)))
  }),
).pipe(withJson, Command.withDescription("Writes a value, and prints its revision"))

const remove = Command.make(
  "delete",
  {
    ...client,
    key: Argument.optional(key),
    prefix: text("prefix", "PREFIX", "Delete every key with this prefix").pipe(
      // For example from "$variable", if that is not set.
      Flag.filter((prefix) => prefix !== "", () => "at least one character, as every key begins with an empty prefix"),
      Flag.optional,
    ),
  },
  Effect.fnUntraced(function* ({ key, prefix, ...at }) {
    if (Option.isSome(key) === Option.isSome(prefix)) {
      return yield* usageError("synod kv delete", "Give either a key or --prefix")
    }
    if (Option.isSome(key)) yield* asClient(at, Kv.remove(key.value))
    if (Option.isSome(prefix)) yield* asClient(at, Kv.removePrefix(prefix.value))
  }),
).pipe(withJson, Command.withDescription("Deletes a key, if it is there, or every key with a prefix"))

const cas = Command.make(
  "cas",
  {
    ...client,
    key,
    value,
    expected: orUndefined(
      text("expect", "VALUE", "The expected current value. Without this flag, the key must not exist"),
    ),
  },
  Effect.fnUntraced(function* ({ expected, key, value, ...at }) {
    const expectation: Expectation = expected === undefined ? { exists: false } : { value: expected }
    yield* asClient(at, Kv.compareAndSwap(key, yield* valueOf("synod kv cas", value), expectation))
  }),
).pipe(withJson, Command.withDescription("Compares and swaps: writes a value only if the current one is as expected"))

const range = Command.make(
  "range",
  {
    ...client,
    prefix,
    from: text("from", "KEY", "The first key").pipe(orUndefined),
    to: text("to", "KEY", "The key before which to stop").pipe(orUndefined),
    limit: count("limit", "COUNT", "How many keys to print, at most (default: all)").pipe(
      Flag.withDefault(Number.MAX_SAFE_INTEGER),
    ),
  },
  ({ from, limit, prefix, to, ...at }) => asClient(at, Kv.range({ prefix, from, to }, limit)),
).pipe(withJson, Command.withDescription("Prints keys and their values, sorted by key"))

const watch = Command.make(
  "watch",
  {
    ...client,
    key: key.pipe(Argument.filter((key) => key !== "", () => "at least one character"), Argument.optional),
    prefix,
    from: integer("from", "REVISION", "Begin with the changes of this revision (default: with the next change)")
      .pipe(orUndefined),
  },
  Effect.fnUntraced(function* ({ from, key, prefix, ...at }) {
    if (Option.isSome(key) && prefix !== "") {
      return yield* usageError("synod kv watch", "Give a key or --prefix, not both")
    }
    const keys = Option.match(key, { onNone: () => ({ prefix }), onSome: (key) => ({ key }) })
    yield* asClient(at, Kv.watch(keys, from))
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Prints changes of a key, or of all keys with a prefix, as they happen. Press Ctrl-C to stop",
  ),
)

export const kvCommand = Command.make("kv").pipe(
  Command.withDescription("Reads and writes the key-value store"),
  Command.withSubcommands([get, put, remove, cas, range, watch]),
)
