/**
 * The client as programs get it: the core's client of one cluster, which follows its requests to other partitions.
 *
 * @module
 */
import { type Effect, Layer, type Scope } from "effect"
import { checkOptions } from "../internal/options.ts"
import { NodeId } from "../model/NodeId.ts"
import { toPartitions } from "../partitions/client/routing.ts"
import type { TransportTo } from "../replicated/client/Discovery.ts"
import { make as makeCore } from "../replicated/client/make.ts"
import { clientForms, type Options, ReplicatedClient as Key } from "../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../replicated/client/ReplicatedClientService.ts"
import { memory, type Transport } from "../replicated/client/Transport.ts"
import type { ReplicaService } from "../replicated/wire/Connection.ts"

/** The client that gives access to all services. */
export class ReplicatedClient extends Key {
  /** A client that reaches its nodes through these transports. */
  static readonly layer = (
    transports: ReadonlyArray<Transport>,
    options?: Options,
  ): Layer.Layer<ReplicatedClient> => {
    checkOptions("ReplicatedClient.layer", options, clientForms)
    return Layer.effect(ReplicatedClient, make(transports, options))
  }

  /** A client of replicas in this process, by the names of their nodes. */
  static readonly layerMemory = (
    replicas: { readonly [node: string]: ReplicaService },
    options?: Options,
  ): Layer.Layer<ReplicatedClient> =>
    ReplicatedClient.layer(
      Object.entries(replicas).map(([node, replica]) => memory(NodeId.make(node), replica)),
      options,
    )
}

/** Makes a client for one or more nodes. When its scope closes, the client closes its sessions and disconnects. */
export const make = (
  transports: ReadonlyArray<Transport>,
  options: Options = {},
): Effect.Effect<ReplicatedClientService, never, Scope.Scope> => makeRouted(transports, options, options.transportTo)

/** As `make`, with a way of its own to the nodes of other partitions. */
export const makeRouted = (
  transports: ReadonlyArray<Transport>,
  options: Options,
  transportTo: TransportTo | undefined,
): Effect.Effect<ReplicatedClientService, never, Scope.Scope> =>
  makeCore(transports, options, toPartitions(transports, options, transportTo))
