/**
 * The keys of a client: one of its own, which it draws when it starts, and the public keys of the nodes.
 *
 * @module
 */
import { Effect } from "effect"
import * as Base64 from "effect/encoding/Base64"
import { hasBuiltins } from "../../../internal/builtin.ts"
import type { Keys, Verifier } from "../../../model/Keys.ts"
import { NodeId } from "../../../model/NodeId.ts"
import * as Ed25519 from "../../../runtime/Ed25519.ts"

/** Signs as one client, and checks the signatures of nodes. A browser can do that only asynchronously. */
export interface ClientKeys {
  readonly publicKey: string
  readonly sign: (text: string) => Effect.Effect<string>
  readonly verify: (signer: NodeId, text: string, signature: string) => Effect.Effect<boolean>
  readonly digest: (text: string) => Effect.Effect<string>
}

/** Keys that work at once. */
export const fromKeys = (publicKey: string, own: Keys, nodes: Verifier): ClientKeys => ({
  publicKey,
  sign: (text) => Effect.sync(() => own.sign(text)),
  verify: (signer, text, signature) => Effect.sync(() => nodes.verify(signer, text, signature)),
  digest: (text) => Effect.sync(() => own.digest(text)),
})

type Make = (cluster: Ed25519.Cluster) => Effect.Effect<ClientKeys, Ed25519.InvalidKeys>

/** On Deno and Node. */
export const ofNode: Make = Effect.fnUntraced(function* (known) {
  const { privateKey, publicKey } = yield* Ed25519.generate
  const node = NodeId.make("client")
  const own = yield* Ed25519.keys({ cluster: known.cluster, publicKeys: { [node]: publicKey }, node, privateKey })
  return fromKeys(publicKey, own, yield* Ed25519.verifier(known))
})

const bytesOf = (text: string) => new TextEncoder().encode(text)
const toBase64 = (bytes: ArrayBuffer): string => Base64.encode(new Uint8Array(bytes))
const fromBase64 = (text: string) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0))

/** The same by Web Crypto. */
export const ofWeb: Make = ({ cluster, publicKeys }) =>
  Effect.tryPromise({
    try: async (): Promise<ClientKeys> => {
      const { subtle } = crypto
      const own = await subtle.generateKey("Ed25519", false, ["sign"])
      if (!("privateKey" in own)) throw new Error("Ed25519 gave a single key")
      const read = (key: string) => subtle.importKey("spki", fromBase64(key), "Ed25519", false, ["verify"])
      const nodes = new Map(
        await Promise.all(Object.entries(publicKeys).map(async ([node, key]) => [node, await read(key)] as const)),
      )
      const covered = (text: string) => bytesOf(JSON.stringify(cluster) + text)
      const verify = async (signer: NodeId, text: string, signature: string) => {
        const key = nodes.get(signer)
        return key !== undefined && await subtle.verify("Ed25519", key, fromBase64(signature), covered(text))
      }
      return {
        publicKey: toBase64(await subtle.exportKey("spki", own.publicKey)),
        sign: (text) => Effect.promise(() => subtle.sign("Ed25519", own.privateKey, covered(text)).then(toBase64)),
        // A signature may not even be base64.
        verify: (signer, text, signature) => Effect.promise(() => verify(signer, text, signature).catch(() => false)),
        digest: (text) => Effect.promise(() => subtle.digest("SHA-256", bytesOf(text)).then(toBase64)),
      }
    },
    catch: (cause) =>
      new Ed25519.InvalidKeys({
        problem: `this page cannot use the keys (${cause}): serve it by HTTPS, to a browser that has Ed25519`,
      }),
  })

/** Draws the key of a new client. */
export const make: Make = hasBuiltins ? ofNode : ofWeb
