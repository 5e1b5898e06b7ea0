/**
 * The options of a client over WebSockets.
 *
 * @module
 */
import { type Redacted, Schema } from "effect"
import type { Forms } from "../internal/options.ts"
import { clientForms, type Options as ClientOptions } from "../replicated/client/ReplicatedClient.ts"

/** TLS settings of a client. */
export interface Tls {
  /** The authorities that sign the nodes' certificates, as PEM text. Default: those that the machine trusts. */
  readonly authority?: string
  /** The client's own certificate. Nodes may require one. */
  readonly certificate?: string
  readonly key?: string | Redacted.Redacted<string>
  /**
   * Whether to connect without TLS to a node that has none, even if its URL asks for TLS. The token then travels in
   * clear text. Use this only while a cluster turns TLS on or off node by node. Default: false.
   */
  readonly optional?: boolean
}

/** Settings of a client for nodes in other processes. */
export interface Options extends ClientOptions {
  /**
   * The nodes' addresses for clients, at least one: `ws://host:port`, or `wss:` with TLS. `http:` and `https:` mean the
   * same. The URL of a balancer or a proxy is enough, and may have a path.
   */
  readonly urls: ReadonlyArray<string>
  /** The token of the nodes, if they require one. `Redacted` keeps it out of logs. */
  readonly token?: string | Redacted.Redacted<string>
  /**
   * The public key of each node, for a cluster whose nodes may lie: its `keys.json`, as text or parsed. The client then
   * asks all nodes, and believes only what enough of them have signed. Get the keys from the operator, never from a node.
   * `undefined` is refused.
   */
  readonly keys?: string | { readonly [node: string]: string }
  /** With `keys`: this client's private key as PEM text, if the nodes have `allowedClients`. Default: it draws one. */
  readonly signingKey?: string | Redacted.Redacted<string> | undefined
  /** Not in a browser, which has its own settings for TLS. */
  readonly tls?: Tls
}

/** The forms of `Options`. */
export const webSocketForms: Forms<Options> = {
  ...clientForms,
  urls: "any",
  token: "any",
  keys: "any",
  signingKey: "any",
  tls: { authority: "string", certificate: "string", key: "any", optional: "boolean" },
}

/** The options of a client are invalid: no URL, a wrong one, or a token, key or certificate that cannot be used. */
export class InvalidUrls extends Schema.TaggedError<InvalidUrls>()("InvalidUrls", { problem: Schema.String }) {
  override get message(): string {
    return `the nodes of a client: ${this.problem}`
  }
}

/** Whether a URL asks for TLS. */
export const isSecure = (url: string): boolean => /^(http|ws)s:/i.test(url)
