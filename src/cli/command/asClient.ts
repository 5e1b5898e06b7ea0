/**
 * The common parts of commands that are clients of the cluster.
 *
 * @module
 */
import { Effect, type FileSystem, Logger } from "effect"
import { CliError, Flag } from "effect/cli"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Cluster from "../cluster.ts"
import { escape } from "../output.ts"
import { runCommand } from "./ending.ts"
import { duration, text } from "./flags.ts"
import { json } from "./json.ts"

/** The flags of every command that is a client of the cluster. */
export const client = {
  reach: {
    nodes: text(
      "nodes",
      "ADDRESSES",
      "The nodes' addresses for clients: HOST:PORT or URLs, separated by commas [env: SYNOD_NODES] (default: those of synod start)",
    ).pipe(Flag.withFallbackConfig(Cluster.nodes)),
    token: Flag.Redacted("token").pipe(
      Flag.withMetavar("TOKEN"),
      Flag.withDescription("The nodes' token, if they require one [env: SYNOD_TOKEN]"),
      Flag.withFallbackConfig(Cluster.token),
      Flag.optional,
    ),
    authority: text(
      "authority",
      "FILE",
      "Connect by TLS, and trust the authorities in this PEM file [env: SYNOD_AUTHORITY]",
    ).pipe(Flag.withFallbackConfig(Cluster.authority), Flag.optional),
    timeout: duration("timeout", "How long to wait for an answer", "10 seconds"),
  },
  json,
}

/** The values of those flags. */
export interface Client {
  readonly reach: Cluster.Reach
}

/** Runs a command as a client of the cluster. */
export const asClient = <A, E, R>(
  { reach }: Client,
  effect: Effect.Effect<A, E, R | ReplicatedClient>,
): Effect.Effect<A, CliError.UserError, FileSystem.FileSystem | Exclude<R, ReplicatedClient>> =>
  Effect.mapError(
    // Only the answer goes to standard output.
    Effect.provideService(runCommand(Effect.provide(effect, Cluster.layer(reach))), Logger.LogToStderr, true),
    // The message may contain a key or a server's answer, but must stay on one line.
    ({ cause }) => new CliError.UserError({ cause, userMessage: escape(messageOf(cause)) }),
  )
