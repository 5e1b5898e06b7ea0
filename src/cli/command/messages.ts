/**
 * `synod messages`: see and mend the messages, timers and jobs of actors.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { asClient, client } from "./asClient.ts"
import { usageError } from "./ending.ts"
import { argument, boolean, countOr, orUndefined, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

const type = orUndefined(text("type", "NAME", "Only those that actors of this type have sent"))

const id = argument("id", "The id, as list shows it")

const list = Command.make(
  "list",
  {
    ...client,
    type,
    wantsAll: boolean("all", "Also list those that only wait for their turn or their date"),
    limit: countOr(100, "limit", "COUNT", "How many to print, at most"),
  },
  ({ limit, type, wantsAll, ...at }) =>
    asClient(at, Effect.flatMap(Modules.messages, ({ list }) => list(type, wantsAll, limit))),
).pipe(withJson, Command.withDescription("Lists the messages, timers and jobs that are stuck or have failed"))

const forOne = (verb: "show" | "discard", description: string) =>
  Command.make(
    verb,
    { ...client, type, id },
    ({ id, type, ...at }) => asClient(at, Effect.flatMap(Modules.messages, (messages) => messages[verb](type, id))),
  ).pipe(withJson, Command.withDescription(description))

const retry = Command.make(
  "retry",
  { ...client, type, id: Argument.optional(id) },
  Effect.fnUntraced(function* ({ id, type, ...at }) {
    const { retry, retryAll } = yield* Modules.messages
    if (Option.isSome(id)) return yield* asClient(at, retry(type, id.value))
    if (type !== undefined) return yield* asClient(at, retryAll(type))
    return yield* usageError("synod messages retry", "Give an id, or --type to retry all that list shows for that type")
  }),
).pipe(
  withJson,
  Command.withDescription("Tries one again now. Without an id, all of --type that are stuck or have failed"),
)

const purge = Command.make(
  "purge",
  {
    ...client,
    type: text("type", "NAME", "The type of the actor that has sent them"),
    sender: text("sender", "KEY", "The key of that actor, as show prints it"),
    isAgreed: boolean("yes", "Delete them. Without this flag, the command only says how many it would delete"),
  },
  ({ isAgreed, sender, type, ...at }) =>
    asClient(at, Effect.flatMap(Modules.messages, ({ purge }) => purge(type, sender, isAgreed))),
).pipe(withJson, Command.withDescription("Deletes all messages and jobs of one actor for good. Its timers stay"))

export const messagesCommand = Command.make("messages").pipe(
  Command.withDescription("Shows and mends the messages, timers and jobs of actors"),
  Command.withSubcommands([
    list,
    forOne("show", "Prints one with its payload and its whole error"),
    retry,
    forOne("discard", "Deletes one for good. Those behind it go on. A job that runs is interrupted"),
    purge,
  ]),
)
