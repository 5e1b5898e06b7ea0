/**
 * A client's connection to a replica, whatever carries it.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Identity } from "../../model/Identity.ts"
import type { Request, Response } from "./messages.ts"
import type { Mode } from "./ownership.ts"

/** A client's connection to a replica. */
export interface Connection {
  /** Takes a request and returns at once. Responses go to the function that the client gave to `connect`. */
  readonly request: (request: Request) => void
  /** Ends the client's watches. Requests that are under way continue. */
  readonly close: () => void
  /** Says whether many responses wait for the client to read them. Meanwhile the replica may put off its reads. */
  readonly setCongested?: (isCongested: boolean) => void
}

/** A replica, as its clients see it. */
export interface ReplicaService {
  /**
   * Connects a client. The replica calls `respond` for each response, at once or later. `respond` must return at once, and
   * must not throw. The same holds for `onParked`, which gets the id of each request that has to wait for locks.
   * Connections from one `address` count together for the limits that clients share.
   */
  readonly connect: (
    respond: (response: Response) => void,
    onParked?: (id: number) => void,
    address?: string,
  ) => Connection
  /** The cluster that the replica belongs to. Only that of a deployed node knows it. */
  readonly identity?: (() => Identity) | undefined
  /** Whether one of its services is open to callers without the node's token. Default: no. */
  readonly isOpen?: boolean | undefined
  /** Whether a port must ask for the operator's token before it passes on a request for this procedure. Default: no. */
  readonly isForOperators?: ((service: string, procedure: string) => boolean) | undefined
  /**
   * Why the cluster cannot serve such callers, or calls with a key; `undefined` if it can. A leader of an older version
   * would skip the middleware, and ignore the key.
   */
  readonly obstacle?: (() => string | undefined) | undefined
  /** Whether a member has said that it runs such a version. */
  readonly hasOlderMember?: (() => boolean) | undefined
  /** Whether some member may run other versions of the services. */
  readonly isDeploying?: (() => boolean) | undefined
  /** False if one of its services cannot work with the stored data until the node gets another program. */
  readonly fitsData?: (() => boolean) | undefined
  /** Whether it serves nobody, because its peers have not confirmed its results, or it still checks its partition. */
  readonly isUnconfirmed?: (() => boolean) | undefined
  /** Whether its partition serves. It is `undefined` for the only one. */
  readonly partitionMode?: (() => Mode | undefined) | undefined
  /** Sets the gauges of its services, in the caller's registry of metrics. */
  readonly gauges?: Effect.Effect<void> | undefined
  /** The version of a service's stored data at this replica. It waits up to 20 seconds for one above `after`. */
  readonly dataVersion?: ((service: string, after: number) => Effect.Effect<number>) | undefined
  /** All slots below this one are applied. */
  readonly applied?: Effect.Effect<number> | undefined
}
