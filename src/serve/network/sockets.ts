/**
 * The network of a deployed node: real ports, with TLS if the settings ask for it.
 *
 * @module
 */
import { Effect, FileSystem, Layer, Option } from "effect"
import { lazy } from "../../internal/lazy.ts"
import * as Port from "../../network/websocket/port.ts"
import type { Member } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"
import * as Certificates from "./certificates.ts"
import { portOf } from "./clients.ts"
import type { ServerNetworkService } from "./contract.ts"
import { networkOf } from "./peers.ts"

/** It imports ws, which must not load before a node starts (`network/websocket/ws.ts`). */
const WebSocketClient = lazy<typeof import("../../replicated/client/WebSocketClient.ts")>(() =>
  import("../../replicated/client/WebSocketClient.ts" satisfies string)
)

/** Makes a function that reaches another node's port for clients, given as `HOST:PORT`. */
export const reachOf = Effect.fnUntraced(function* (settings: Settings) {
  const { clientCertificate, tls, token } = settings
  const authority = yield* Certificates.trusted(settings)
  const transportOf = yield* (yield* WebSocketClient).connector({
    ...Option.isSome(token) ? { token: token.value } : {},
    tls: { ...Option.getOrElse(authority, () => ({})), optional: tls === "optional" },
  })
  return (address: string) => transportOf(`${Option.isSome(clientCertificate) ? "wss" : "ws"}://${address}`)
})

const checkFree = ({ listen: hostname }: Settings) => ({ clientPort, peerPort }: Member) =>
  Effect.andThen(
    Port.check({ whom: "peers", hostname, port: peerPort }),
    Port.check({ whom: "clients", hostname, port: clientPort }),
  )

/** Makes the network. It reads certificates from files. */
export const make: Effect.Effect<ServerNetworkService, never, FileSystem.FileSystem> = Effect.map(
  FileSystem.FileSystem,
  (files) => ({
    portsOf: Effect.fnUntraced(function* (settings: Settings) {
      const peers = yield* networkOf(settings)
      const clients = Layer.provide(yield* portOf(settings), Layer.succeed(FileSystem.FileSystem, files))
      return { peers, clients, reach: yield* reachOf(settings), checkFree: checkFree(settings) }
    }, Effect.provideService(FileSystem.FileSystem, files)),
  }),
)
