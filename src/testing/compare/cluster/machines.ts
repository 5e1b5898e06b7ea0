/**
 * Machines for the nodes of a group, all in this process. Each has a disk, and a network that connects it with the others.
 *
 * @module
 */
import { Array, Context, Effect, FileSystem, Layer, Redacted, type Scope } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import { type Links, Network } from "../../../network/mod.ts"
import { make as makeNetwork, type WebSocketNetworkService } from "../../../network/websocket/mod.ts"
import { makeDisk, Storage } from "../../../storage/mod.ts"
import { SqliteStorage } from "../../../storage/sqlite/mod.ts"

/** Names for this many nodes. */
export const membersOf = (nodes: number): ReadonlyArray<NodeId> =>
  Array.makeBy(nodes, (index) => NodeId.make(`node-${index}`))

/** The network and the disk of one node. */
export interface Host {
  readonly id: NodeId
  readonly services: Context.Context<Network | Storage>
}

/** Machines whose disks and network are in memory. Without `links`, the network has no delays. */
export const inMemory = (nodes: number, links?: Links): Effect.Effect<ReadonlyArray<Host>, never, Scope.Scope> =>
  Effect.map(
    Layer.build(Network.layerMemory(links)),
    (network) => membersOf(nodes).map((id) => ({ id, services: Context.add(network, Storage, makeDisk().storage) })),
  )

const cluster = "bench"

/** Starts a WebSocket network on loopback for each member, and returns once all of them are connected. */
export const connectedNetworks = Effect.fnUntraced(function* (members: ReadonlyArray<NodeId>) {
  const secret = Redacted.make(crypto.randomUUID())
  const networks = new Map<NodeId, WebSocketNetworkService>()
  for (const self of members) {
    const peers = Object.fromEntries([...networks].map(([peer, { url }]) => [peer, url]))
    const network = yield* makeNetwork({ self, peers, secret, cluster, listen: { hostname: "127.0.0.1", port: 0 } })
    for (const { connect } of networks.values()) yield* connect(self, network.url)
    networks.set(self, network)
  }
  for (const { peers } of networks.values()) {
    while ((yield* peers).some(({ isConnected }) => !isConnected)) yield* Effect.sleep(1)
  }
  return [...networks.values()]
})

/** Machines with real disks, connected by WebSockets. The disks lie under `parent` until the scope closes. */
export const live = Effect.fnUntraced(function* (nodes: number, parent: string) {
  const files = yield* FileSystem.FileSystem
  const directory = yield* files.makeTempDirectoryScoped({ directory: parent, prefix: "compare-disks-" })
  const members = membersOf(nodes)
  const networks = yield* connectedNetworks(members)
  return yield* Effect.forEach(Array.zip(members, networks), ([id, network]) => {
    const disk = SqliteStorage.layer({ directory: `${directory}/${id}`, cluster, node: id, start: "new" })
    return Effect.map(
      Layer.build(disk),
      (storage): Host => ({ id, services: Context.add(storage, Network, network) }),
    )
  })
})
