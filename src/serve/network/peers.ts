/**
 * The network of a deployed node. Its connections follow the address book.
 *
 * @module
 */
import { Effect, Layer, Queue } from "effect"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { check, type Options, WebSocketNetwork } from "../../network/websocket/mod.ts"
import * as Certificates from "./certificates.ts"
import type { Member } from "../settings/Member.ts"
import type { Settings } from "../settings/settings.ts"
import type { AddressBook } from "../membership/AddressBook.ts"
import { Seat } from "../membership/Seat.ts"

/** The first and the longest pause before a node connects to a peer again. */
export const reconnectMs: readonly [first: number, most: number] = [50, 500]

/** How often to look for guests that cannot be reached. */
const sweepEvery = "5 seconds"

/** Connects to new peers and new addresses, and gives up guests that two sweeps in a row have not reached. */
const follow = Effect.fnUntraced(function* (book: AddressBook, self: NodeId, urlOf: (member: Member) => string) {
  const network = yield* WebSocketNetwork
  const changed = yield* Queue.sliding<void>(1)
  book.onChange = () => void Queue.offerUnsafe(changed, undefined)
  const reconnect = Effect.gen(function* () {
    const urls = new Map((yield* network.peers).map(({ node, url }) => [node, url]))
    for (const peer of book.peers) {
      if (peer.id !== self && urls.get(peer.id) !== urlOf(peer)) {
        yield* Effect.catch(network.connect(peer.id, urlOf(peer)), ({ message }) => Effect.logWarning(message))
      }
      urls.delete(peer.id)
    }
    yield* Effect.forEach(urls.keys(), network.disconnect)
  })
  let silent: ReadonlyArray<NodeId> = []
  const sweep = Effect.map(network.peers, (peers) => {
    const now = peers.flatMap(({ isConnected, node }) => isConnected ? [] : [node])
    for (const node of now) if (silent.includes(node)) book.dismiss(node)
    silent = now
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(reconnect, Queue.take(changed))), { startImmediately: true })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(sweep, sweepEvery)))
})

/** The network of the node that these settings describe. Checks them at once, before anything is created. */
export const networkOf = Effect.fnUntraced(function* (settings: Settings, keys?: Keys) {
  const { cluster, listen: hostname, members, node } = settings
  const secret = keys ?? settings.secret
  const tls = yield* Certificates.ofPeers(settings)
  const urlOf = ({ host, peerPort }: Member) => `${tls === undefined ? "ws" : "wss"}://${host}:${peerPort}`
  const options: Options = { self: node, peers: {}, listen: { hostname, port: 0 }, cluster, secret, ...tls && { tls } }
  yield* check({ ...options, peers: Object.fromEntries(members.map((member) => [member.id, urlOf(member)])) })
  return Layer.unwrap(Effect.map(Seat, ({ admission, book, self }) => {
    // No certificate fits a node whose host is unknown, if the name depends on the host.
    const names = (id: NodeId) => Certificates.nameOf(settings, book.find(id) ?? { id, host: "an unknown host" })
    const listen = { hostname, port: self.peerPort }
    const network = WebSocketNetwork.layer({
      ...options,
      listen,
      admission,
      pace: { reconnect: reconnectMs },
      ...tls && { tls: { ...tls, names } },
    })
    return Layer.provideMerge(Layer.effectDiscard(follow(book, node, urlOf)), network)
  }))
})
