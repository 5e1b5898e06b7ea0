/**
 * The common parts of commands that are clients of the cluster.
 *
 * @module
 */
import { Config, Effect, type FileSystem, Logger, Option, type Redacted } from "effect"
import { CliError, Flag } from "effect/cli"
import { escape } from "../../internal/escape.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Location from "../../model/Location.ts"
import { TokenRefused } from "../../replicated/client/errors.ts"
import { withoutSecrets } from "../../connect/sockets/inClear.ts"
import { reportOf } from "../../partitions/client/each.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { variableOf } from "../../serve/settings/load.ts"
import { clientOf } from "../../partitions/operator/splits.ts"
import * as Cluster from "../cluster.ts"
import { printError } from "../output.ts"
import { runCommand } from "./ending.ts"
import { duration, integer, json, text } from "./flags.ts"

/** A flag with a file, which a variable may name instead. */
const fileOr = (variable: string, name: string, what: string): Flag.Flag<Option.Option<string>> =>
  text(name, "FILE", `${what} [env: ${variable}]`).pipe(
    Flag.withFallbackConfig(Config.NonEmptyString(variable)),
    Flag.optional,
  )

const token = (name: string, what: string): Flag.Flag<Token> =>
  Flag.Redacted(name).pipe(Flag.withMetavar("TOKEN"), Flag.withDescription(what), Flag.optional)

/** The flags of every command that is a client of the cluster. */
export const client = {
  access: {
    nodes: text(
      "nodes",
      "ADDRESSES",
      "The nodes' addresses for clients: HOST:PORT or URLs, separated by commas [env: SYNOD_NODES] (default: those of synod start)",
    ).pipe(Flag.withFallbackConfig(Cluster.nodes)),
    token: token("token", "The nodes' token, if they require one [env: SYNOD_TOKEN]"),
    authority: fileOr("SYNOD_AUTHORITY", "authority", "Connect by TLS, and trust the authorities in this PEM file"),
    keys: fileOr(
      "SYNOD_KEYS",
      "keys",
      "The nodes' public keys, for a protocol such as pbft: believe only what enough nodes have signed",
    ),
    signingKey: fileOr(
      "SYNOD_SIGNING_KEY",
      "signing-key",
      "This client's private key, if the nodes have allowedClients",
    ),
    timeout: duration("timeout", "How long to wait for an answer", "10 seconds"),
    cluster: Flag.optional(text("cluster", "NAME-OR-ID", "Talk only to nodes of this cluster")),
  },
  operatorToken: token(
    "operator-token",
    "The nodes' operatorToken, to back up, reach rows, end transactions, or change members and protocol. It replaces --token [env: SYNOD_OPERATOR_TOKEN]",
  ),
  json,
}

type Token = Option.Option<Redacted.Redacted>

/** The values of those flags. */
export interface Client {
  readonly access: Cluster.ClusterAccess
  readonly operatorToken: Token
}

/** Any text is a token, so reading one cannot fail. */
const inEnvironment = (token: Config.Config<Redacted.Redacted>): Effect.Effect<Token> =>
  Effect.orDie(Config.option(token))

/** The clients' token, which is never the operator's variable or flag. */
export const clientToken = ({ access: { token } }: Client): Effect.Effect<Token> =>
  Option.isSome(token) ? Effect.succeed(token) : inEnvironment(Cluster.token)

/** The operator's token. Either flag overrides both variables. */
const operatorTokenOf = ({ operatorToken, access }: Client): Effect.Effect<Token> =>
  Option.isSome(operatorToken) || Option.isSome(access.token)
    ? Effect.succeed(operatorToken)
    : inEnvironment(Config.Redacted(variableOf("operatorToken")))

/** How to reach the cluster: with the operator's token if there is one, and else with the clients'. */
export const accessOf = Effect.fnUntraced(function* (given: Client) {
  const operatorToken = yield* operatorTokenOf(given)
  const token = Option.isSome(operatorToken) ? operatorToken : yield* clientToken(given)
  return { ...given.access, token } satisfies Cluster.ClusterAccess
})

/** Refuses an address that is invalid for lack of brackets. The client explains all other faults. */
const checkBrackets = ({ nodes }: Cluster.ClusterAccess): Effect.Effect<void, Error> => {
  const wrong = nodes.split(",").map((address) => withoutSecrets(address.trim())).find((address) =>
    Location.hintOn(address) !== "" && !URL.canParse(address.includes("://") ? address : `http://${address}`)
  )
  return wrong === undefined
    ? Effect.void
    : Effect.fail(new Error(`"${wrong}" in --nodes (SYNOD_NODES) is not HOST:PORT${Location.hintOn(wrong)}`))
}

const explain = (cause: unknown, operatorToken: Token): string =>
  cause instanceof TokenRefused && Option.isSome(operatorToken)
    ? `${cause.address} does not take the operator's token that it was shown: give that of the nodes' setting ` +
      '"operatorToken" (SYNOD_OPERATOR_TOKEN or --operator-token), or none'
    : messageOf(cause)

/** Runs a command as a client of the cluster. */
export const asClient = <A, E, R>(
  given: Client,
  effect: Effect.Effect<A, E, R | ReplicatedClient>,
): Effect.Effect<A, CliError.UserError, FileSystem.FileSystem | Exclude<R, ReplicatedClient>> =>
  Effect.gen(function* () {
    const [access, operatorToken] = [yield* accessOf(given), yield* operatorTokenOf(given)]
    return yield* runCommand(Effect.andThen(checkBrackets(access), Effect.provide(effect, Cluster.layer(access)))).pipe(
      // Only the answer goes to standard output.
      Effect.provideService(Logger.LogToStderr, true),
      // The message may contain a key or a server's answer, but must stay on one line.
      Effect.mapError(({ cause }) =>
        new CliError.UserError({ cause, userMessage: escape(explain(cause, operatorToken)) })
      ),
    )
  })

/** The flags of a command that concerns only one partition. */
export const partitionClient = {
  ...client,
  partition: Flag.optional(integer("partition", "NUMBER", "The partition to ask (default: that of --nodes)")),
}

/** The values of those flags. */
export type PartitionClient = Client & { readonly partition: Option.Option<number> }

/** Needs no leader. If no node answers, the command itself says why. */
const sayWhich = Effect.gen(function* () {
  const report = yield* Effect.timeout(reportOf(yield* ReplicatedClient, "stale"), "2 seconds")
  if (report === undefined || report.directory.length <= 1) return
  yield* printError(`This concerns only partition ${report.number}. For another, pass --partition.`)
}).pipe(Effect.ignore)

/** Runs a command as a client of one partition. If it has named none of several, it says which one it means. */
export const atPartition = <A, E, R>(given: PartitionClient, effect: Effect.Effect<A, E, R | ReplicatedClient>) => {
  const home = Effect.map(ReplicatedClient, (whole) => whole.partitions?.home ?? whole)
  const chosen = Option.isSome(given.partition) ? clientOf(given.partition.value) : home
  const run = Effect.provideServiceEffect(effect, ReplicatedClient, chosen)
  const steps = Option.isSome(given.partition) ? [run] : [sayWhich, run]
  return asClient(given, Effect.all(steps, { concurrency: 2, discard: true }))
}
