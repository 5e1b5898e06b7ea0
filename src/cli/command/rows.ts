/**
 * `synod tables` and `synod rows`: see and mend the data of any service.
 *
 * @module
 */
import { Effect, Option, Record } from "effect"
import { Command, Flag } from "effect/cli"
import { asClient, client } from "./asClient.ts"
import { usageError } from "./ending.ts"
import { argument, boolean, countOr, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

const table = argument(
  "table",
  "The table, as synod tables names it: SERVICE.FIELD, or SERVICE if the state is the table",
)
const key = argument("key", "The key of the row, such as ada, 42 or ada,42, or its JSON")

const bound = (name: string, what: string) => Flag.optional(text(name, "KEY", `Only the rows whose key ${what}`))

const ifVersion = Flag.optional(
  text("if-version", "VERSION", "Only if the row still has this version, as get has shown it"),
)

export const tablesCommand = Command.make(
  "tables",
  { ...client, all: boolean("all", "Also list the protected tables that are empty, such as Synod's unused ones") },
  ({ all, ...at }) => asClient(at, Effect.flatMap(Modules.rows, ({ tables }) => tables(all))),
).pipe(withJson, Command.withDescription("Lists the tables of all services, with their rows, bytes and indexes"))

const list = Command.make(
  "list",
  {
    ...client,
    table,
    range: {
      index: Flag.optional(text("index", "NAME", "Sort and select by the keys in this index")),
      equals: bound("equals", "is this one"),
      prefix: bound("prefix", "begins with this text, or with these parts"),
      gt: bound("gt", "is above this one"),
      gte: bound("gte", "is this one or above"),
      lt: bound("lt", "is below this one"),
      lte: bound("lte", "is this one or below"),
      after: Flag.optional(text("after", "POSITION", "Go on where an earlier list has ended")),
    },
    reverse: boolean("reverse", "Begin with the highest key"),
    limit: countOr(100, "limit", "COUNT", "How many to print, at most"),
  },
  ({ limit, range, reverse, table, ...at }) =>
    asClient(
      at,
      Effect.flatMap(Modules.rows, ({ list }) => list(table, { ...Record.getSomes(range), reverse }, limit)),
    ),
).pipe(withJson, Command.withDescription("Lists rows, by their keys or by an index"))

const get = Command.make(
  "get",
  { ...client, table, key },
  ({ key, table, ...at }) => asClient(at, Effect.flatMap(Modules.rows, ({ get }) => get(table, key))),
).pipe(withJson, Command.withDescription("Prints a row as JSON, and its version on standard error"))

const put = Command.make(
  "put",
  {
    ...client,
    table,
    row: argument("row", "The whole row as JSON, or - to read it from standard input"),
    ifVersion,
    ifAbsent: boolean("if-absent", "Only if no row has its key"),
  },
  Effect.fnUntraced(function* ({ ifAbsent, ifVersion, row, table, ...at }) {
    if (ifAbsent && Option.isSome(ifVersion)) {
      return yield* usageError("synod rows put", "Give --if-version or --if-absent, not both")
    }
    const condition = ifAbsent ? { ifVersion: null } : Record.getSomes({ ifVersion })
    yield* asClient(at, Effect.flatMap(Modules.rows, ({ put }) => put(table, row, condition)))
  }),
).pipe(withJson, Command.withDescription("Inserts a row, or replaces the one with its key"))

const remove = Command.make(
  "delete",
  { ...client, table, key, ifVersion },
  ({ ifVersion, key, table, ...at }) =>
    asClient(
      at,
      Effect.flatMap(Modules.rows, ({ remove }) => remove(table, { key, ...Record.getSomes({ ifVersion }) })),
    ),
).pipe(withJson, Command.withDescription("Deletes a row"))

const state = Command.make(
  "state",
  { ...client, service: argument("service", "The name of the service") },
  ({ service, ...at }) => asClient(at, Effect.flatMap(Modules.rows, ({ state }) => state(service))),
).pipe(withJson, Command.withDescription("Prints the state of a service outside its tables"))

export const rowsCommand = Command.make("rows").pipe(
  Command.withDescription("Reads and changes the rows of any service, as its operator"),
  Command.withSubcommands([list, get, put, remove, state]),
)
