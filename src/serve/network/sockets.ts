/**
 * The network of a deployed node: real ports, with TLS if the settings ask for it.
 *
 * @module
 */
import { Effect, FileSystem, Layer, Option } from "effect"
import { lazy } from "../../internal/lazy.ts"
import type { Keys } from "../../model/Keys.ts"
import { scheduler } from "../../network/websocket/Pacer.ts"
import * as Port from "../../network/websocket/port.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import type { Member } from "../settings/Member.ts"
import type { OtherCluster } from "../settings/otherClusters.ts"
import type { Settings } from "../settings/settings.ts"
import * as Certificates from "./certificates.ts"
import { portOf } from "./clients.ts"
import type { ServerNetworkService } from "./contract.ts"
import { networkOf } from "./peers.ts"

/** It imports ws, which must not load before a node starts (`network/websocket/ws.ts`). */
const WebSocketClient = lazy<typeof import("../../replicated/client/WebSocketClient.ts")>(() =>
  import("../../replicated/client/WebSocketClient.ts" satisfies string)
)

const KeyFiles = lazy<typeof import("../byzantine/keys.ts")>(() => import("../byzantine/keys.ts" satisfies string))

/** Connects by the first transport, or by the second if the node refuses the token of the first. */
const orIfRefused = (first: Transport, second: Transport): Transport => ({
  address: first.address,
  connect: (listener) => {
    let close = first.connect({
      ...listener,
      lost: (problem) => {
        if (typeof problem === "string") listener.lost(problem)
        else close = second.connect(listener)
      },
    })
    return () => close()
  },
})

/**
 * Makes a function that reaches another node's port for clients, given as `HOST:PORT`.
 *
 * It shows the operator's token, so that a node can pass on the changes that its own port has admitted. While that token
 * is introduced or replaced node by node, some nodes take only the clients' token.
 */
export const reachOf = Effect.fnUntraced(function* (settings: Settings) {
  const { clientCertificate, operatorToken, tls, token } = settings
  const authority = yield* Certificates.trusted(settings)
  const { connector } = yield* WebSocketClient
  const showing = (shown: Settings["token"]) =>
    connector({
      ...Option.isSome(shown) ? { token: shown.value } : {},
      tls: { ...Option.getOrElse(authority, () => ({})), optional: tls === "optional" },
    })
  const [asClient, asOperator] = [yield* showing(token), yield* showing(operatorToken)]
  return (address: string): Transport => {
    const url = `${Option.isSome(clientCertificate) ? "wss" : "ws"}://${address}`
    return Option.isSome(operatorToken) ? orIfRefused(asOperator(url), asClient(url)) : asClient(url)
  }
})

/** The same for the nodes of another cluster. It shows them none of this node's own tokens. */
const reachOtherOf = Effect.fnUntraced(function* (settings: Settings, cluster: OtherCluster) {
  const { hasTls, token } = cluster
  const authority = yield* Certificates.trustedAt(settings, cluster)
  const transportTo = yield* (yield* WebSocketClient).connector({
    ...Option.isSome(token) ? { token: token.value } : {},
    ...hasTls && { tls: { ...Option.getOrElse(authority, () => ({})), optional: settings.tls === "optional" } },
  })
  return (address: string): Transport => transportTo(`${hasTls ? "wss" : "ws"}://${address}`)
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
    scheduler,
    keysOf: (settings) =>
      Effect.provideService(Effect.flatMap(KeyFiles, ({ read }) => read(settings)), FileSystem.FileSystem, files),
    portsOf: Effect.fnUntraced(function* (settings: Settings, keys?: Keys) {
      const peers = yield* networkOf(settings, keys)
      const clients = Layer.provide(yield* portOf(settings), Layer.succeed(FileSystem.FileSystem, files))
      const reachOther = (cluster: OtherCluster) =>
        Effect.provideService(reachOtherOf(settings, cluster), FileSystem.FileSystem, files)
      return { peers, clients, reach: yield* reachOf(settings), reachOther, checkFree: checkFree(settings) }
    }, Effect.provideService(FileSystem.FileSystem, files)),
  }),
)
