/**
 * The one interface by which a client reaches more than one cluster. `src/partitions/client` implements it.
 *
 * @module
 */
import type { Effect, Scope } from "effect"
import type { Options } from "./ReplicatedClient.ts"
import type { ReplicatedClientService } from "./ReplicatedClientService.ts"
import type { Transport } from "./Transport.ts"

/** A client that Synod has made, and so has live queries. */
export type FullClient = ReplicatedClientService & Required<Pick<ReplicatedClientService, "liveQueries">>

/** Makes the client of another cluster, for the same user. */
export type ConnectTo = (
  transports: ReadonlyArray<Transport>,
  options: Options,
) => Effect.Effect<FullClient, never, Scope.Scope>

/** Wraps the client of the cluster at the given addresses in one that sends each request to its owner. */
export type Routing = (home: FullClient, connectTo: ConnectTo) => Effect.Effect<FullClient, never, Scope.Scope>
