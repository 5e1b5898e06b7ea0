/**
 * The messages of a cluster whose nodes may lie, and the texts that their signatures cover.
 *
 * A client signs its requests in bundles, and sends each bundle to all nodes. Every node signs what it answers.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import * as Message from "../../role/Message.ts"
import { maxBundleBytes } from "./limits.ts"
import type { Topics } from "./watches.ts"

/** Requests that a client has signed together. `text` is the JSON of its name and its `requests`. */
export const Bundle = Schema.Struct({ text: Schema.String, signature: Schema.String.check(Schema.isMaxLength(128)) })
export type Bundle = typeof Bundle.Type

/** Names a bundle. It takes effect at most once, and never after one of the same client with a higher number. */
export interface BundleName {
  /** The client's public key. If several clients share that, a space and a random text follow. */
  readonly key: string
  readonly number: number
}

/** The public key in the `key` of a bundle. */
export const publicKeyIn = (key: string): string => key.replace(/ .*/s, "")

/** Bundles with this many UTF-16 units always fit into a frame. */
export const safeLength = 262_144

/** Whether a bundle with this text fits into a frame. JSON takes at most three bytes per unit when it is quoted. */
export const fits = (text: string): boolean =>
  text.length <= safeLength || new TextEncoder().encode(JSON.stringify(text)).length <= maxBundleBytes

/** Asks for the responses to a bundle. They come together, once the node has applied it. */
export const Submit = Message.make("Submit", { id: Schema.Natural, bundle: Bundle })
export type Submit = typeof Submit.Type

/** A node passes on bundles that the primary has not ordered yet. It will suspect the primary if that lasts. */
export const Relay = Message.make("Relay", {
  id: Schema.Natural,
  from: NodeId,
  bundles: Schema.Array(Bundle),
  signature: Schema.String,
})
export type Relay = typeof Relay.Type

/** Responses that a node has signed. `text` is their JSON, as in a frame. Those to a watch have `isLive` until it ends. */
export const Attested = Message.make("Attested", {
  id: Schema.Natural,
  text: Schema.String,
  signature: Schema.String,
  isLive: Schema.optional(Schema.Boolean),
})
export type Attested = typeof Attested.Type

/** What a watch asks for. */
interface Watched {
  readonly nonce?: string | undefined
  readonly service: string
  readonly from: number | null
  readonly topics?: Topics | undefined
}

/** What signatures cover. Each text names its kind, and stands for a long one by its digest. */
export const statements = {
  bundle: (digest: string): string => JSON.stringify(["bundle", digest]),
  relay: (to: NodeId, bundles: ReadonlyArray<Bundle>): string =>
    JSON.stringify(["relay", to, ...bundles.map(({ signature }) => signature)]),
  answers: ({ key, number }: BundleName, digest: string): string => JSON.stringify(["answers", key, number, digest]),
  /** `count` numbers the messages of a watch, so that none can be left out on the way. */
  changes: ({ from, nonce, service, topics }: Watched, count: number, digest: string): string => {
    const range = typeof topics === "object" ? [topics.prefix, topics.from, topics.to] : topics
    return JSON.stringify(["changes", nonce, service, from, range, count, digest])
  },
} as const

/** The text of no responses: the bundle is spent, and its requests may have taken effect. */
export const noResponses = "[]"
