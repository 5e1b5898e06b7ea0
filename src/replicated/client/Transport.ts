/**
 * Carries requests to a node, and responses back.
 *
 * @module
 */
import type { Identity } from "../../model/Identity.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Request, Response } from "../wire/messages.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import type { TokenRefused } from "./errors.ts"

/** Receives the events of a connection. */
export interface Listener {
  /**
   * The connection to the node is open. Requests arrive in the order in which they are sent. If one is lost, all later
   * ones are lost too. `cluster` is the node's cluster, if it names one.
   */
  readonly opened: (node: NodeId, send: (request: Request) => void, cluster?: Identity) => void
  readonly responded: (response: Response) => void
  /** The node has sent nothing for a while, although it was pinged. Called again while that lasts. */
  readonly silent: () => void
  /**
   * A transport may ask this before it reports silence. If it is true, a request probably keeps the node busy. The transport
   * then reports nothing, and begins its timeout anew. `inRow` is how often it has asked since it last heard the node.
   */
  readonly outwaitsSilence?: (inRow?: number) => boolean
  /**
   * The connection has ended, or never opened, perhaps because the node refuses the client's token. No further event
   * follows. Not called when the client itself closes the connection.
   */
  readonly lost: (problem: string | TokenRefused) => void
  /**
   * A cluster that was restored from one of these ids is no stranger either.
   *
   * @internal
   */
  readonly heirOf?: ReadonlyArray<string>
}

/** A way to reach a node. */
export interface Transport {
  /** The address of the node, for messages to people. */
  readonly address: string
  /**
   * Starts to connect. Returns a function that sends what remains, and closes the connection. With `clusterId`, a
   * stranger may have the address, and must get no secret.
   */
  readonly connect: (listener: Listener, clusterId?: string) => () => void
  /** The way through this address to another node, if nodes forward there. A balancer may stand at such an address. */
  readonly forwardedTo?: ((node: NodeId) => Transport) | undefined
}

/** Connects to a replica in this process. Such a connection never breaks. */
export const memory = (node: NodeId, replica: ReplicaService): Transport => ({
  address: node,
  connect: ({ opened, responded }) => {
    const connection = replica.connect(responded)
    opened(node, (request) => connection.request(request))
    return () => connection.close()
  },
})
