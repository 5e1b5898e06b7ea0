/**
 * Asks one node for a backup, or to take a snapshot.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import * as http from "node:http"
import * as https from "node:https"
import * as NodeStream from "@effect/platform-node-shared/NodeStream"
import { Data, Duration, Effect, Option, Redacted, Schema, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { secured } from "../../network/websocket/pem.ts"
import * as Token from "../../replicated/wire/token.ts"
import { path } from "../../serve/backup/format.ts"

/** A node gave no backup. `status` is that of its answer, if it refused. */
export class NoBackup extends Data.TaggedError("NoBackup")<{ readonly problem: string; readonly status?: number }> {}

/** How to ask a node. */
export interface Options {
  readonly token: Option.Option<Redacted.Redacted>
  /** The trusted authorities, as PEM text. */
  readonly authority: Option.Option<string>
  /** How long the node may be silent. */
  readonly timeout: Duration.Duration
}

const broken = (cause: unknown) => new NoBackup({ problem: `the connection failed (${messageOf(cause)})` })

/** An operator's request, and what a node that does not know it cannot do. */
export interface Route {
  readonly method: "GET" | "POST"
  readonly path: string
  readonly lack: string
}

const ofBackups: Route = { method: "GET", path, lack: "makes no backups" }

/** Sends the request. The connection ends with the scope. */
const ask = Effect.fnUntraced(
  function* (address: string, { method, path }: Route, { authority, token: given }: Options) {
    const url = new URL(path, address.replace(/^ws/i, "http"))
    const isSecure = url.protocol === "https:"
    const token = Option.filter(Option.map(given, Token.trimmed), (token) => Redacted.value(token) !== "")
    const signal = yield* Effect.abortSignal
    return yield* Effect.callback<http.IncomingMessage, NoBackup>((resume) => {
      const options = {
        method,
        agent: false,
        signal,
        headers: Option.isSome(token) ? { authorization: Token.headerOf(token.value) } : {},
        ...Option.isSome(authority) ? secured({ authority: authority.value }) : {},
      }
      const request = (isSecure ? https : http).get(url, options, (response) => resume(Effect.succeed(response)))
      request.on("error", (failure) => resume(broken(failure)))
    })
  },
)

const decodeProblem = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ detail: Schema.String })))

/** Why a node refused. Nodes send a short problem (RFC 9457); a proxy in between may send anything. */
const refusalOf = Effect.fnUntraced(
  function* (status: number, { lack }: Route, body: Stream.Stream<Uint8Array, NoBackup>) {
    if (status === 404) return new NoBackup({ status, problem: `it runs a version that ${lack}: upgrade it` })
    const text = Buffer.concat(yield* Stream.runCollect(Stream.take(body, 8))).toString()
    const problem = Option.match(decodeProblem(text), {
      onNone: () => `it answered ${status}`,
      onSome: ({ detail }) => detail,
    })
    return new NoBackup({ status, problem })
  },
)

/** The bytes of the answer from the node at this URL, unchecked. By default that is a backup. */
export const download = (
  address: string,
  options: Options,
  route: Route = ofBackups,
): Stream.Stream<Uint8Array, NoBackup> =>
  Stream.unwrap(Effect.map(ask(address, route, options), (response) => {
    const { statusCode = 0 } = response
    const body = NodeStream.fromReadable({ evaluate: () => response, onError: broken })
    return statusCode === 200
      ? body
      : Stream.fromEffect(Effect.flatMap(refusalOf(statusCode, route, body), Effect.fail))
  })).pipe(
    Stream.timeoutOrElse({
      duration: options.timeout,
      orElse: () => Stream.fail(new NoBackup({ problem: `it was silent for ${Duration.format(options.timeout)}` })),
    }),
  )
