/**
 * Keeps this node connected to a peer.
 *
 * It uses ws from npm, because Deno's own WebSocket delays some messages by 44 ms: each one over 1,024 bytes, and the
 * second of two small ones (`deno task bench sockets`).
 *
 * @module
 */
import { checkServerIdentity } from "node:tls"
import { Clock, Effect, Metric, Schedule, type Scope } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { maxAnswerBytes } from "../limits.ts"
import { Closed, isIncompatible, isRefusal } from "./Closed.ts"
import { Connection, socketOptions, withoutMask } from "./Connection.ts"
import * as Handshake from "./Handshake.ts"
import { usagesOf } from "./keyUsages.ts"
import * as Heartbeat from "./Heartbeat.ts"
import * as metrics from "./metrics.ts"
import type { Peer } from "./Peer.ts"
import type { Settings } from "./settings.ts"
import { certificateIn, type Failure, isOfTls, isPlain, problemOf, secured } from "./tls.ts"
import { closeTimeoutMs, ws } from "./WebSocketPort.ts"

/** Fails if the other side's certificate is not the peer's. Otherwise any node could pass for another. */
export const identify = (
  peer: NodeId,
  { certificate }: Pick<Connection, "certificate">,
  { tls }: Settings,
): Effect.Effect<void, Closed> => {
  const name = tls?.names?.(peer)
  if (name === undefined || certificate === undefined) return Effect.void
  if (checkServerIdentity(name, certificate.toLegacyObject()) === undefined) return Effect.void
  const names = certificate.subjectAltName ?? "no name"
  const problem = `the certificate of "${peer}" must be for ${name}, but it is for ${names}`
  return Effect.fail(new Closed({ end: "WrongProof", problem }))
}

const leaving = new Closed({ end: "Leaving", problem: "the node stops, or connects elsewhere" })

/** A node uses TLS with its peers if it has a certificate, a key and an authority. */
const cures = {
  toTls: "give this node a certificate, a key and an authority too",
  toPlain: "give it a certificate, a key and an authority, or remove those of this node",
}

/** Opens a WebSocket, until the scope closes. */
const openAt = (url: string, { handshakeMs, tls }: Settings): Effect.Effect<Connection, Failure, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.flatMap(ws, ({ WebSocket }) =>
      Effect.callback<Connection, Failure>((resume) => {
        const options = {
          ...socketOptions,
          generateMask: withoutMask,
          maxPayload: maxAnswerBytes,
          handshakeTimeout: handshakeMs,
          closeTimeout: closeTimeoutMs,
          ...tls === undefined ? {} : secured(tls),
        }
        const socket = new WebSocket(url, options)
        const failed = (failure: Failure) => resume(Effect.fail(failure))
        socket.once("error", failed)
        socket.once("upgrade", ({ socket: stream }) => {
          socket.once("open", () => {
            socket.off("error", failed)
            resume(Effect.succeed(new Connection(socket, stream, "connecting")))
          })
        })
        return Effect.sync(() => socket.terminate())
      })),
    (connection) => Effect.sync(() => connection.close(leaving)),
    { interruptible: true },
  )

/** Explains why a connection failed to open. */
const explain = Effect.fnUntraced(function* (failure: Failure, { tls }: Settings) {
  const usages = tls === undefined ? undefined : yield* usagesOf(certificateIn(tls.certificate))
  const caller = { ...cures, isSecure: tls !== undefined, hasCertificate: tls !== undefined, usages }
  return yield* new Closed({
    end: "Lost",
    problem: problemOf(failure, caller),
    isIncompatible: isOfTls(failure, caller),
  })
})

/** Opens a WebSocket, without TLS if the peer has none and the settings allow that. */
const open = (url: string, settings: Settings): Effect.Effect<Connection, Closed, Scope.Scope> =>
  openAt(url, settings).pipe(
    Effect.catchIf(
      (failure) => settings.tls?.optional === true && isPlain(failure),
      () => openAt(url.replace(/^wss:/, "ws:"), { ...settings, tls: undefined }),
    ),
    Effect.catch((failure) => explain(failure, settings)),
  )

/** Opens one connection, and fails with the reason when it ends. */
const connectOnce = Effect.fnUntraced(
  function* (peer: Peer, url: string, local: Handshake.LocalNode, settings: Settings, onOpen: Effect.Effect<void>) {
    const { handshakeMs, heartbeatMs } = settings
    const connection = yield* open(url, settings)
    const { version } = yield* identify(peer.node, connection, settings).pipe(
      Effect.andThen(Handshake.connect(local, peer.node, connection)),
      Effect.timeoutOrElse({
        duration: handshakeMs,
        orElse: () => Effect.fail(new Closed({ end: "TooSlow", problem: `no handshake within ${handshakeMs} ms` })),
      }),
      Effect.tapError((closed) => Effect.sync(() => connection.close(closed))),
    )
    yield* onOpen
    yield* Metric.update(metrics.connections(peer.node, "out"), 1)
    const security = settings.tls !== undefined && !connection.isSecure ? ", without TLS" : ""
    yield* Effect.logInfo(`connected to ${peer.node} at ${url} (protocol version ${version}${security})`)
    const heartbeat = Heartbeat.start(yield* Timers, heartbeatMs, {
      beat: () => connection.ping(),
      silence: () => connection.close(new Closed({ end: "Silent", problem: "no answer for three heartbeats" })),
    })
    connection.listen({
      sign: heartbeat.heard,
      text: () =>
        connection.close(new Closed({ end: "Malformed", problem: "the accepting side must not send frames" })),
    })
    peer.open(connection)
    const over = Effect.sync(() => {
      heartbeat.stop()
      peer.close(connection)
    })
    return yield* Effect.ensuring(connection.ended, over)
  },
  Effect.scoped,
)

const now: Effect.Effect<number> = Effect.map(Clock.Clock, monotonicMs)

/** The delay before each attempt. It doubles each time, up to the maximum, and varies at random by up to a fifth. */
export const backoff = (
  { reconnectMs: [firstMs, maxMs] }: Pick<Settings, "reconnectMs">,
): Schedule.Schedule<unknown> =>
  Schedule.jittered(Schedule.min([Schedule.exponential(firstMs), Schedule.spaced(maxMs)]))

/**
 * Connects to a peer, and reconnects whenever that fails or the connection ends: soon at first, then less and less
 * often, and at once when the peer connects to this node. Never ends.
 */
export const dial: (
  peer: Peer,
  url: string,
  local: Handshake.LocalNode,
  settings: Settings,
) => Effect.Effect<never> = Effect.fnUntraced(function* (peer, url, local, settings) {
  const [, maxMs] = settings.reconnectMs
  let openedAtMs = Infinity
  let known = ""
  const opened = Effect.map(now, (nowMs) => {
    openedAtMs = nowMs
    known = ""
  })
  const attempt = Effect.catch(connectOnce(peer, url, local, settings, opened), (closed) =>
    Effect.gen(function* () {
      if (isRefusal(closed.end)) yield* Metric.update(metrics.refused(closed.end), 1)
      if (isIncompatible(closed)) {
        local.admission?.rejected?.(peer.node, `cannot connect to ${peer.node} at ${url}: ${closed.problem}`)
      }
      // Log each reason once while the peer is away.
      if (closed.problem !== known) {
        yield* Effect.logWarning(`not connected to ${peer.node} at ${url}: ${closed.problem}`)
      }
      known = closed.problem
      const lastedMs = (yield* now) - openedAtMs
      openedAtMs = Infinity
      // After a short connection the peer may refuse this node again, so wait before the next attempt.
      if (lastedMs < maxMs) {
        return yield* closed
      }
    }))
  while (true) {
    const pause = yield* Schedule.toStepWithSleep(backoff(settings))
    while (!(yield* Effect.isSuccess(attempt))) {
      yield* Effect.raceFirst(Effect.ignore(pause(undefined)), peer.untilSeen)
    }
  }
})
