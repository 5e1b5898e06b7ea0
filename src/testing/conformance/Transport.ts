/**
 * The networks on which the tests run, and how to run a test on each.
 *
 * @module
 */
import { Effect, References, type Scope, Semaphore } from "effect"
import { Keyring } from "../../model/Keys.ts"
import { NodeId } from "../../model/NodeId.ts"
import { Link, Network, type NetworkService } from "../../network/mod.ts"
import * as Ed25519 from "../../runtime/Ed25519.ts"
import { makeLoopback } from "../loopback.ts"
import { Simulation } from "../simulation/mod.ts"

/** A network and a clock for tests. */
export interface Transport {
  /** Ends the name of each test. */
  readonly name: string
  /** Runs a test on a new network, to which any node can attach. */
  readonly run: (test: Effect.Effect<void, unknown, Network | Scope.Scope>) => Effect.Effect<void, unknown>
}

/** Like `inMemory`, and passes the events of each test to `onTrace`. */
export const simulated = (
  seed: number,
  onTrace?: (trace: ReadonlyArray<Simulation.TraceEntry>) => void,
): Transport => ({
  name: `in memory, seed ${seed}`,
  run: Effect.fnUntraced(function* (test) {
    const network = Network.layerMemory({ ...Link.perfect, delay: Link.uniform(1, 5) })
    const record = onTrace !== undefined
    const { exit, trace } = yield* Simulation.runExit(Effect.provide(test, network), { seed, record })
    onTrace?.(trace)
    yield* exit
  }),
})

/** A simulated network that reorders messages, in virtual time. The same seed gives the same run. */
export const inMemory = (seed = 1): Transport => simulated(seed)

/** Opens a port for each node when it first attaches, and connects it with all others. */
const mesh: Effect.Effect<NetworkService, never, Scope.Scope> = Effect.gen(function* () {
  const context = yield* Effect.context<Scope.Scope>()
  const lock = yield* Semaphore.make(1)
  const { join, networks } = makeLoopback({ cluster: "conformance", pace: { reconnect: ["5 millis", "50 millis"] } })
  const networkOf = (node: NodeId) => Effect.orDie(lock.withPermit(Effect.provide(join(node), context)))
  return {
    send: (envelope) => networks.get(envelope.from.node)?.send(envelope),
    attach: (node, deliver) => Effect.flatMap(networkOf(node), (network) => network.attach(node, deliver)),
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

/** A test, to be registered with a test runner. */
export interface Test {
  readonly name: string
  /** Rejects with an `AssertionError` if the protocol breaks its contract, or with its own error. */
  readonly run: () => Promise<void>
}

/** Nodes warn of the faults that the tests cause. */
const quietly = Effect.provideService(References.MinimumLogLevel, "Error")

export const onEach = (
  transports: ReadonlyArray<Transport>,
  tests: ReadonlyArray<{ readonly name: string; readonly test: Parameters<Transport["run"]>[0] }>,
): ReadonlyArray<Test> =>
  transports.flatMap((transport) =>
    tests.map(({ name, test }) => ({
      name: `${name} (${transport.name})`,
      run: () => Effect.runPromise(quietly(transport.run(quietly(test)))),
    }))
  )
