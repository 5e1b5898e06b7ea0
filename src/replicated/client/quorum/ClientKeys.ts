/**
 * The keys of a client: its own, and the public keys of the nodes. Unless it is given one, it draws its own when it starts.
 *
 * @module
 */
import { Effect, Redacted } from "effect"
import * as Base64 from "effect/encoding/Base64"
import { hasBuiltins } from "../../../internal/builtin.ts"
import { invariant } from "../../../internal/invariant.ts"
import type { Keys, Verifier } from "../../../model/Keys.ts"
import { NodeId } from "../../../model/NodeId.ts"
import * as Ed25519 from "../../../runtime/Ed25519.ts"

/** Signs as one client, and checks the signatures of nodes. A browser can do that only asynchronously. */
export interface ClientKeys {
  /** The `key` of its bundles. No other client has it. */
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

type Make = (cluster: Ed25519.Cluster, pair: Ed25519.Pair) => Effect.Effect<ClientKeys, Ed25519.InvalidKeys>

/** On Deno and Node. */
const ofNode: Make = Effect.fnUntraced(function* (known, { privateKey, publicKey }) {
  const node = NodeId.make("client")
  const own = yield* Ed25519.keys({ cluster: known.cluster, publicKeys: { [node]: publicKey }, node, privateKey })
  return fromKeys(publicKey, own, yield* Ed25519.verifier(known))
})

const bytesOf = (text: string) => new TextEncoder().encode(text)
const toBase64 = (bytes: ArrayBuffer): string => Base64.encode(new Uint8Array(bytes))
const fromBase64 = (text: string) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0))

const byWebCrypto = <A>(problem: string, use: (subtle: typeof crypto.subtle) => Promise<A>) =>
  Effect.tryPromise({ try: () => use(crypto.subtle), catch: () => new Ed25519.InvalidKeys({ problem }) })

const unsupported = "this page cannot use Ed25519: serve it by HTTPS, to a current browser"

export const ofWeb: Make = ({ cluster, publicKeys }, { privateKey, publicKey }) =>
  byWebCrypto(unsupported, async (subtle) => {
    const own = await subtle.importKey("pkcs8", fromBase64(Redacted.value(privateKey)), "Ed25519", false, ["sign"])
    const nodes = new Map<string, typeof own>()
    for (const [node, key] of Object.entries(publicKeys)) {
      nodes.set(node, await subtle.importKey("spki", fromBase64(key), "Ed25519", false, ["verify"]))
    }
    const covered = (text: string) => bytesOf(JSON.stringify(cluster) + text)
    const verify = async (signer: NodeId, text: string, signature: string) => {
      const [key, bytes] = [nodes.get(signer), fromBase64(signature)]
      // The decoder takes many spellings of the same bytes.
      if (key === undefined || Base64.encode(bytes) !== signature) return false
      return await subtle.verify("Ed25519", key, bytes, covered(text))
    }
    return {
      publicKey,
      sign: (text) => Effect.promise(() => subtle.sign("Ed25519", own, covered(text)).then(toBase64)),
      // A signature may not even be base64.
      verify: (signer, text, signature) => Effect.promise(() => verify(signer, text, signature).catch(() => false)),
      digest: (text) => Effect.promise(() => subtle.digest("SHA-256", bytesOf(text)).then(toBase64)),
    }
  })

const generateKey = byWebCrypto(unsupported, async (subtle) => {
  const pair = await subtle.generateKey("Ed25519", true, ["sign", "verify"])
  invariant("privateKey" in pair, "Ed25519 gave a single key")
  return Redacted.make(toBase64(await subtle.exportKey("pkcs8", pair.privateKey)))
})

const publicKeyOf = (privateKey: Redacted.Redacted<string>) =>
  byWebCrypto("the signing key is not an Ed25519 key: make one with synod keys", async (subtle) => {
    const own = await subtle.importKey("pkcs8", fromBase64(Redacted.value(privateKey)), "Ed25519", true, ["sign"])
    const { d: _secret, ...open } = await subtle.exportKey("jwk", own)
    const key = await subtle.importKey("jwk", { ...open, key_ops: ["verify"] }, "Ed25519", true, ["verify"])
    return toBase64(await subtle.exportKey("spki", key))
  })

/** The keys of a new client. Other clients may have the same private key, which is PKCS #8 in base64. */
export const make: (
  cluster: Ed25519.Cluster,
  given?: Redacted.Redacted<string>,
  platform?: Make,
) => Effect.Effect<ClientKeys, Ed25519.InvalidKeys> = Effect.fnUntraced(
  function* (cluster, given, platform = hasBuiltins ? ofNode : ofWeb) {
    const privateKey = given ?? (yield* generateKey)
    const keys = yield* platform(cluster, { privateKey, publicKey: yield* publicKeyOf(privateKey) })
    return given === undefined ? keys : { ...keys, publicKey: `${keys.publicKey} ${crypto.randomUUID()}` }
  },
)
