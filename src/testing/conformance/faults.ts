/**
 * The faults that a test can cause on any transport.
 *
 * @module
 */
import { Effect, Exit, Random, Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import { makeDisk, Storage } from "../../storage/mod.ts"

/** A member that can crash and start again, and provides the service `S`. */
export interface Node<S> {
  readonly id: NodeId
  /** Its service since the latest start. */
  readonly service: S
  /** Stops the node. Its disk loses everything that was not synced. */
  readonly crash: Effect.Effect<void>
  readonly start: Effect.Effect<void, unknown>
  /** Gives a crashed node an empty disk. */
  readonly loseDisk: Effect.Effect<void>
}

/** The faults of the network. A test changes them at any time. */
export interface Faults {
  /** The node that neither sends nor receives. */
  isolated: { readonly id: NodeId } | null
  /** Whether a tenth of the messages is lost, and another tenth arrives twice. */
  isUnreliable: boolean
}

/** The network with these faults. */
export const withFaults = Effect.fnUntraced(
  function* (faults: Faults): Effect.fn.Return<NetworkService, never, Network> {
    const { attach, send } = yield* Network
    const random = yield* Random.Random
    return {
      attach,
      send: (envelope) => {
        const { from, to } = envelope
        if (from.node === to.node) return send(envelope)
        if (faults.isolated?.id === from.node || faults.isolated?.id === to.node) return
        if (!faults.isUnreliable) return send(envelope)
        const drawn = random.nextDoubleUnsafe()
        if (drawn >= 0.1) send(envelope)
        if (drawn >= 0.9) send(envelope)
      },
    }
  },
)

/** Starts a node on a disk of its own. `make` learns whether the node has lost a disk. */
export const startNode = Effect.fnUntraced(function* <S>(
  id: NodeId,
  make: (hasLostDisk: boolean) => Effect.Effect<S, unknown, Network | Storage | Scope.Scope>,
  network: NetworkService,
): Effect.fn.Return<Node<S>, unknown, Scope.Scope> {
  const parent = yield* Effect.scope
  let disk = makeDisk()
  let hasLostDisk = false
  const boot = Effect.gen(function* () {
    const scope = yield* Scope.fork(parent)
    const service = yield* make(hasLostDisk).pipe(
      Effect.provideService(Storage, disk.storage),
      Effect.provideService(Network, network),
      Scope.provide(scope),
    )
    return { service, scope }
  })
  let running = yield* boot
  return {
    id,
    get service() {
      return running.service
    },
    crash: Effect.suspend(() => Effect.andThen(Scope.close(running.scope, Exit.void), disk.crash)),
    start: Effect.map(boot, (booted) => void (running = booted)),
    loseDisk: Effect.sync(() => {
      disk = makeDisk()
      hasLostDisk = true
    }),
  }
})
