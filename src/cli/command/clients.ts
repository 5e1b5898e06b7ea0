/**
 * `synod lock`, `status`, `bench`, `call` and `transactions`: clients of the cluster.
 *
 * @module
 */
import { Duration, Effect, Option, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { exceeding } from "../../services/LimitExceeded.ts"
import { timeToLive } from "../../services/limits.ts"
import { asClient, atPartition, client, clientToken, partitionClient } from "./asClient.ts"
import { exitWith } from "./exit.ts"
import { argument, boolean, countOr, duration, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

const leases = `${timeToLive.least} millis to ${Duration.toDays(timeToLive.most)} days`

export const lockCommand = Command.make(
  "lock",
  {
    ...client,
    lease: duration("lease", `How long the lock is kept for a holder that has fallen silent: ${leases}`, "10 seconds")
      .pipe(
        Flag.filter((lease) => exceeding(timeToLive, Duration.toMillis(lease)) === undefined, () => leases),
      ),
    name: argument("name", "The name of the lock"),
    passesToken: boolean(
      "pass-token",
      "Give the command the nodes' token, as SYNOD_TOKEN, so that it can use the cluster. It never gets the operator's",
    ),
    command: argument("command", "The command and its arguments, after --").pipe(Argument.variadic({ min: 1 })),
  },
  ({ command, lease, name, passesToken, ...at }) =>
    asClient(
      at,
      Effect.gen(function* () {
        const { lock } = yield* Modules.lock
        const token = passesToken ? yield* clientToken(at) : Option.none()
        exitWith(yield* lock({ name, lease, command, token }))
      }),
    ),
).pipe(
  withJson,
  Command.withShortDescription("Runs a command while holding a lock"),
  Command.withDescription(
    [
      "Runs a command while holding a lock, and returns its exit code.",
      "The command finds the lock's fencing token in SYNOD_FENCING_TOKEN. It does not get the secrets SYNOD_TOKEN, " +
      "SYNOD_OPERATOR_TOKEN, SYNOD_CLUSTER_TOKENS and SYNOD_SECRET. If it uses the cluster itself, pass it the token with " +
      "--pass-token.",
      "When the command ends, when the lock is lost, and when synod lock is stopped or killed, everything in the command's " +
      "process group is ended: by SIGTERM, and one second later by SIGKILL.",
      "Some processes cannot be ended: one that has left the group (a daemon, a job of an interactive shell), and one of another " +
      "user or on another machine. If the guard of synod lock, a process of its own, is killed at the same time, nothing is " +
      "ended. So pass the fencing token to whatever the lock protects, and let it refuse a token lower than the highest it has seen.",
    ].join("\n\n  "),
  ),
  Command.withExamples([{
    command: "synod lock backup -- ./backup.sh --full",
    description: "Back up, but never two at a time",
  }]),
)

export const statusCommand = Command.make(
  "status",
  client,
  (at) => asClient(at, Effect.flatMap(Modules.status, ({ status }) => Effect.map(status, exitWith))),
).pipe(
  withJson,
  Command.withDescription(
    "Shows the status of every node: its leader, its log and its version. Exits with 1 if no node of a partition answers, and with 2 if replicas differ",
  ),
)

export const benchCommand = Command.make(
  "bench",
  {
    ...client,
    load: {
      clients: countOr(64, "clients", "COUNT", "How many callers, each with one put at a time"),
      seconds: countOr(10, "seconds", "SECONDS", "How long to measure"),
      valueBytes: countOr(256, "value-bytes", "BYTES", "The length of each value"),
    },
  },
  ({ load, ...at }) => asClient(at, Effect.flatMap(Modules.measure, ({ measure }) => measure(load))),
).pipe(
  withJson,
  Command.withDescription(
    "Measures how fast the cluster writes values, under the prefix bench/, and deletes them again",
  ),
)

const headerOf = (line: string): Option.Option<readonly [name: string, value: string]> => {
  const [, name, value = ""] = /^([\w!#$%&'*+.^`|~-]+):(.*)$/.exec(line) ?? []
  return name === undefined ? Option.none() : Option.some([name.toLowerCase(), value.trim()])
}

const parseJson = Schema.decodeOption(Schema.fromJsonString(Schema.Json))

export const callCommand = Command.make(
  "call",
  {
    ...client,
    headers: text("header", "'NAME: VALUE'", "A header for the service's middleware. Repeat the flag for more").pipe(
      Flag.filterMap(headerOf, () => "a name, a colon and a value, such as 'x-user: ada'"),
      Flag.atLeast(0),
    ),
    key: text("idempotency-key", "KEY", "Calls with the same key take effect once within an hour").pipe(Flag.optional),
    actor: text("actor", "KEY", "The key of the actor to call: JSON, or else a plain text. A singleton has null").pipe(
      Flag.map((key) => Option.getOrElse(parseJson(key), () => key)),
      Flag.optional,
    ),
    service: argument("service", "The name of the service, or the type of actor"),
    procedure: argument("procedure", "The name of the procedure"),
    payload: argument("payload", "The payload as JSON, if the procedure takes one").pipe(
      Argument.filterMap(
        parseJson,
        () => `JSON in single quotes, with finite numbers, such as '{"seat":"4A"}'`,
      ),
      Argument.withDefault(null),
    ),
  },
  ({ actor, headers, key, payload: own, procedure, service, ...at }) => {
    const payload = Option.isSome(actor) ? { key: actor.value, payload: own } : own
    const more = {
      headers: headers.length === 0 ? undefined : Object.fromEntries(headers),
      idempotencyKey: Option.getOrUndefined(key),
    }
    const called = Effect.flatMap(Modules.call, ({ call }) => call({ service, procedure, payload, ...more }))
    return asClient(at, Effect.map(called, exitWith))
  },
).pipe(
  withJson,
  Command.withShortDescription("Calls a procedure of a service or an actor"),
  Command.withDescription(
    "Calls a procedure of a service, and prints its result as JSON. If the procedure fails with one of its errors, " +
      "prints that as JSON and exits with 2",
  ),
  Command.withExamples([{
    command: `synod call Theatre Book '{"seat":"4A","guest":"Ada"}'`,
    description: "Book a seat",
  }, { command: `synod call Counter Add '{"by":1}' --actor visits`, description: "Call an actor" }]),
)

const end = Command.make(
  "end",
  {
    ...partitionClient,
    name: argument("name", "The transaction, as synod transactions lists it"),
    outcome: Argument.Literals("outcome", ["committed", "aborted"]).pipe(
      Argument.withDescription("committed or aborted: the same in every cluster that takes part"),
    ),
  },
  ({ name, outcome, ...at }) => atPartition(at, Effect.flatMap(Modules.transactions, ({ end }) => end(name, outcome))),
).pipe(
  withJson,
  Command.withDescription(
    "Ends a transaction that waits for a cluster which is gone for good. If that one comes back, the two may disagree. " +
      "A home that answers has the last word",
  ),
)

export const transactionsCommand = Command.make(
  "transactions",
  partitionClient,
  (at) => atPartition(at, Effect.flatMap(Modules.transactions, ({ list }) => list)),
).pipe(
  withJson,
  Command.withDescription("Lists the open transactions with their locks and what they wait for, or ends one"),
  Command.withSubcommands([end]),
)
