/**
 * The networks on which the tests run.
 *
 * @module
 */
import { randomUUID } from "node:crypto"
import { Effect, Redacted, type Scope, Semaphore } from "effect"
import { Keyring } from "../../model/Keys.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Link, Network, type NetworkService } from "../../network/mod.ts"
import * as WebSockets from "../../network/websocket/mod.ts"
import * as Ed25519 from "../../runtime/Ed25519.ts"
import { Simulation } from "../simulation/mod.ts"

/** A network and a clock for tests. */
export interface Transport {
  /** Ends the name of each test. */
  readonly name: string
  /** Runs a test on a new network, to which any node can attach. */
  readonly run: (test: Effect.Effect<void, unknown, Network | Scope.Scope>) => Effect.Effect<void, unknown>
}

/** A simulated network that reorders messages, in virtual time. The same seed gives the same run. */
export const inMemory = (seed = 1): Transport => ({
  name: `in memory, seed ${seed}`,
  run: (test) => {
    const network = Network.layerMemory({ ...Link.perfect, delay: Link.uniform(1, 5) })
    return Effect.asVoid(Simulation.run(Effect.provide(test, network), { seed }))
  },
})

/** Opens a port for each node when it first attaches, and connects it with all others. */
const mesh: Effect.Effect<NetworkService, never, Scope.Scope> = Effect.gen(function* () {
  const context = yield* Effect.context<Scope.Scope>()
  const lock = yield* Semaphore.make(1)
  const ports = new Map<NodeId, WebSockets.WebSocketNetworkService>()
  const options = {
    peers: {},
    listen: { hostname: "127.0.0.1", port: 0 },
    cluster: "conformance",
    secret: Redacted.make(randomUUID()),
    pace: { reconnect: ["5 millis", "50 millis"] },
  } as const
  const portOf = Effect.fnUntraced(function* (self: NodeId) {
    const known = ports.get(self)
    if (known !== undefined) return known
    const port = yield* Effect.provide(WebSockets.make({ ...options, self }), context)
    for (const [peer, other] of ports) {
      yield* port.connect(peer, other.url)
      yield* other.connect(self, port.url)
    }
    ports.set(self, port)
    return port
  })
  return {
    send: (envelope) => ports.get(envelope.from.node)?.send(envelope),
    attach: (node, deliver) =>
      Effect.flatMap(Effect.orDie(lock.withPermit(portOf(node))), (port) => port.attach(node, deliver)),
  }
})

/** WebSockets on loopback, in real time, with real keys. */
export const overWebSockets: Transport = {
  name: "over WebSockets",
  run: (test) =>
    test.pipe(
      Effect.provideServiceEffect(Network, mesh),
      Effect.provideServiceEffect(Keyring, Ed25519.keyring(Array.from("abcdefghi", (name) => NodeId.make(name)))),
      Effect.scoped,
    ),
}
