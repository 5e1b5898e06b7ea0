/**
 * The keys of simulated nodes and clients, where the protocol is Byzantine. They come from the simulation's `Keyring`,
 * and a public key is the name of its owner.
 *
 * @module
 */
import { Effect, Random, Schema, type Scope } from "effect"
import { Keyring, type Keys } from "../../model/Keys.ts"
import { NodeId } from "../../model/NodeId.ts"
import { type ClientKeys, fromKeys } from "../../replicated/client/quorum/ClientKeys.ts"
import * as QuorumClient from "../../replicated/client/quorum/QuorumClient.ts"
import type { ClientOptions, ReplicatedClientService, Transport } from "../../replicated/mod.ts"
import * as Signatories from "../../replicated/wire/Signatories.ts"
import type { OwnKeys } from "../../serve/network/contract.ts"

const keysOf = (owner: NodeId): Effect.Effect<Keys> =>
  Effect.flatMap(Keyring, (keyring) => Effect.orDie(Effect.fromNullishOr(keyring(owner))))

/** The nodes of a simulated cluster. */
export const signatoriesOf = (nodes: ReadonlyArray<NodeId>): Signatories.Signatories =>
  Signatories.of(Object.fromEntries(nodes.map((node) => [node, node])))

/** Draws the key of a new client. */
export const newClient: Effect.Effect<ClientKeys> = Effect.gen(function* () {
  const own = yield* keysOf(NodeId.make(`client-${Math.abs(yield* Random.nextInt).toString(36)}`))
  return fromKeys(own.node, own, own)
})

export const ofNode = (node: NodeId, members: ReadonlyArray<NodeId>): Effect.Effect<OwnKeys> =>
  Effect.map(Effect.zip(keysOf(node), Keyring), ([own, keyring]) => ({
    ...own,
    signatories: signatoriesOf(members),
    verifyClient: (key, text, signature) => Schema.is(NodeId)(key) && own.verify(key, text, signature),
    newClient: Effect.provideService(newClient, Keyring, keyring),
  }))

/** Makes clients that believe what enough of these nodes have signed, given a transport to each. */
export const clientOf = (nodes: ReadonlyArray<NodeId>): (
  transports: ReadonlyArray<Transport>,
  options?: ClientOptions,
) => Effect.Effect<ReplicatedClientService, never, Scope.Scope> =>
(transports, options) =>
  Effect.flatMap(newClient, (keys) => QuorumClient.make(transports, signatoriesOf(nodes), keys, options))

/** One such client. `reach` gives the transport to each. */
export const client = (
  nodes: ReadonlyArray<NodeId>,
  reach: (node: NodeId) => Transport,
  options?: ClientOptions,
): Effect.Effect<ReplicatedClientService, never, Scope.Scope> => clientOf(nodes)(nodes.map(reach), options)
