/**
 * The key under which a program finds its client, and a client's settings. The Layers that make one are in `src/connect`.
 *
 * @module
 */
import { Context, type Duration } from "effect"
import type { GetToken } from "../../client/Tokens.ts"
import type { Forms } from "../../internal/options.ts"
import type { TransportTo } from "./Discovery.ts"
import type { ReplicatedClientService } from "./ReplicatedClientService.ts"

/** Settings of a client. */
export interface Options {
  /**
   * How long a call or a query may take, including all attempts. A call that waits for its turn fails only if no other
   * call was answered during this time. Default: 10 seconds.
   */
  readonly timeout?: Duration.Input
  /**
   * Whether to count calls by outcome (`synod_calls_total`) and time them (`synod_call_seconds`). This costs 1 µs per
   * call. Default: false.
   */
  readonly metrics?: boolean
  /**
   * Whether the first node is the nearest, so that the client asks it first. Default: false. Then each client starts
   * with a random node, which spreads the requests that any node can answer.
   */
  readonly isFirstNearest?: boolean
  /**
   * For a cluster in which every node proposes: whether the client moves to the first node whenever that can serve.
   * Default: false. Then it stays with another node for as long as that answers.
   */
  readonly returnsToFirst?: boolean
  /**
   * Reaches the nodes that a view names, so that the client follows changes of the members. A client over WebSockets
   * does so by default. Any other client keeps to the nodes that it was given.
   */
  readonly transportTo?: TransportTo
  /**
   * The name or the id of the cluster, as `synod status` shows them. The client uses no node of another one. Default:
   * it keeps to the cluster that it finds at first, or to one that was restored from it.
   */
  readonly cluster?: string
  /**
   * Returns the token of the signed-in user, which middleware gets in the header `authorization`. The client asks again
   * before it expires, and after `SignIn.refresh`. Default: no token.
   */
  readonly userToken?: GetToken
}

/** The forms of `Options`. */
export const clientForms: Forms<Options> = {
  timeout: "duration",
  metrics: "boolean",
  isFirstNearest: "boolean",
  returnsToFirst: "boolean",
  transportTo: "function",
  cluster: "string",
  userToken: "function",
}

/** The client that gives access to all services. */
export class ReplicatedClient
  extends Context.Service<ReplicatedClient, ReplicatedClientService>()("@synod/synod/replicated/ReplicatedClient") {}
