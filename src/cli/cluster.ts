/**
 * Connects a command to the cluster.
 *
 * @module
 */
import process from "node:process"
import { Config, Duration, Effect, type FileSystem, Layer, Option, type Redacted } from "effect"
import { problemOf } from "../internal/files.ts"
import { readText } from "../internal/text.ts"
import { withoutSecrets } from "../connect/sockets/inClear.ts"
import * as WebSocketClient from "../replicated/client/mod.ts"
import type { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { type InvalidKeyFile, pemOf, readPrivate, readPublic } from "../serve/settings/keyFiles.ts"
import { type CommandFailed, failure } from "./failure.ts"

/** The addresses of a cluster, and how to connect to it. */
export interface ClusterAccess {
  /** The nodes' addresses for clients, separated by commas: `HOST:PORT`, or a URL as a WebSocket client takes it. */
  readonly nodes: string
  readonly token: Option.Option<Redacted.Redacted>
  /** A PEM file of the trusted authorities, if not those of this machine. */
  readonly authority: Option.Option<string>
  /** The file of the nodes' public keys, if the nodes may lie. */
  readonly keys: Option.Option<string>
  /** The file of this client's private key, if the nodes allow only some clients. */
  readonly signingKey: Option.Option<string>
  readonly timeout: Duration.Duration
  /** The name or the id of the only cluster to talk to. */
  readonly cluster: Option.Option<string>
}

/** The addresses of this many nodes of `synod start`. */
const localNodes = (count: number): string => Array.from({ length: count }, (_, at) => `127.0.0.1:${7200 + at}`).join()

/** The nodes' addresses from the environment. Default: those of `synod start`. */
export const nodes: Config.Config<string> = Config.withDefault(Config.NonEmptyString("SYNOD_NODES"), localNodes(3))

/** The nodes' token from the environment. */
export const token: Config.Config<Redacted.Redacted> = Config.Redacted("SYNOD_TOKEN")

/** The file of the trusted authorities from the environment. */
const authority: Config.Config<string> = Config.NonEmptyString("SYNOD_AUTHORITY")

/** How `synod start` reaches its own nodes, which take their settings from the same environment. */
export const ofOwnNodes: Config.Config<ClusterAccess> = Config.map(
  Config.all({
    token: Config.option(Config.orElse(Config.Redacted("SYNOD_OPERATOR_TOKEN"), () => token)),
    authority: Config.option(Config.orElse(Config.NonEmptyString("SYNOD_CLIENT_AUTHORITY"), () => authority)),
    nodes,
  }),
  (given) => ({
    ...given,
    keys: Option.none(),
    signingKey: Option.none(),
    cluster: Option.none(),
    timeout: Duration.seconds(10),
  }),
)

/** The trusted authorities as PEM text, if a file was given. */
export const readAuthority = (
  given: ClusterAccess["authority"],
): Effect.Effect<Option.Option<string>, CommandFailed, FileSystem.FileSystem> =>
  Effect.transposeOption(Option.map(given, (file) =>
    Effect.mapBoth(readText(file), {
      onSuccess: ({ text }) => text,
      onFailure: (error) =>
        failure(`the file of --authority (SYNOD_AUTHORITY), ${file}, cannot be read: ${problemOf(error)}`),
    })))

/** Makes a URL of an address. It must have a port, or the port of the web would be used. */
const urlOf = (address: string, scheme: string): Effect.Effect<string, WebSocketClient.InvalidUrls> =>
  address.includes("://")
    ? Effect.succeed(address)
    : /:\d+(\/|$)/.test(address)
    ? Effect.succeed(`${scheme}://${address}`)
    : new WebSocketClient.InvalidUrls({ problem: `"${withoutSecrets(address)}" has no port; write HOST:PORT` })

/** A client of the cluster. */
export const layer = (
  { authority, cluster, keys: file, nodes: given, signingKey, timeout, token }: ClusterAccess,
): Layer.Layer<ReplicatedClient, WebSocketClient.InvalidUrls | CommandFailed | InvalidKeyFile, FileSystem.FileSystem> =>
  Layer.unwrap(Effect.gen(function* () {
    // A `Config` takes an empty variable for a missing one, and the client would then believe a single node.
    if (Option.isNone(file) && process.env.SYNOD_KEYS === "") {
      return yield* new WebSocketClient.InvalidUrls({ problem: "SYNOD_KEYS is empty: name keys.json, or unset it" })
    }
    const certificates = yield* readAuthority(authority)
    const keys = Option.isSome(file) ? yield* readPublic(file.value) : undefined
    const nodes = keys !== undefined && given === localNodes(3) ? localNodes(Object.keys(keys).length) : given
    // The same form as `synod start` prints.
    const scheme = Option.isSome(authority) ? "https" : "http"
    const urls = yield* Effect.forEach(nodes.split(","), (address) => urlOf(address.trim(), scheme))
    return WebSocketClient.layer({
      urls,
      timeout,
      ...keys && { keys },
      ...Option.isSome(signingKey) ? { signingKey: pemOf(yield* readPrivate(signingKey.value)) } : {},
      ...Option.isSome(cluster) ? { cluster: cluster.value } : {},
      ...Option.isSome(token) ? { token: token.value } : {},
      ...Option.isSome(certificates) ? { tls: { authority: certificates.value } } : {},
    })
  }))
