/**
 * The view service, and how the servers of a group use it.
 *
 * @module
 */
import CRC32 from "crc-32"
import { Effect, Layer } from "effect"
import type { Table } from "../../model/Table.ts"
import { ViewSource } from "../../protocols/primary-backup/viewSourceLayer.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedService } from "../../replicated/ReplicatedService.ts"
import { type Change, type Group, type Procedures, service } from "./service.ts"

/** The views of groups by name. The topic of a change is the name of its group. */
export interface ViewService extends ReplicatedService<Procedures, Table<Group, string>, Change> {
  /** The views of one group, for `PrimaryBackup.layer`. The client must lead to the nodes of the view service. */
  readonly layer: (group: string) => Layer.Layer<ViewSource, never, ReplicatedClient>
  /**
   * Chooses among several view services by the name of a group. A group cannot move to another service, so never change
   * the length or the order of the list.
   */
  readonly partitionOf: <A>(group: string, partitions: readonly [A, ...ReadonlyArray<A>]) => A
}

/**
 * Decides who is primary and who is backup. Run it on a consensus log.
 *
 * @example
 * ```ts
 * import { ViewService, WebSocketClient } from "@synod/synod"
 * import { Layer } from "effect"
 *
 * const urls = ViewService.partitionOf("orders", [["ws://localhost:7201"], ["ws://localhost:7301"]])
 * const views = ViewService.layer("orders").pipe(Layer.provide(WebSocketClient.layer({ urls })))
 * ```
 */
export const ViewService: ViewService = {
  ...service,
  layer: (group) =>
    Layer.effect(
      ViewSource,
      Effect.map(service.client, ({ Ping }) => ({ ping: (ping, policy) => Ping({ group, ping, ...policy }) })),
    ),
  partitionOf: (group, partitions) => partitions[(CRC32.str(group) >>> 0) % partitions.length] ?? partitions[0],
}
