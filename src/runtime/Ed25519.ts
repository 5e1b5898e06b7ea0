/**
 * The keys of real nodes: the platform's Ed25519 and SHA-256.
 *
 * @module
 */
import type { KeyObject } from "node:crypto"
import { Effect, Redacted, Schema } from "effect"
import { builtin } from "../internal/builtin.ts"
import { checkOptions } from "../internal/options.ts"
import type { Keyring, Keys, Verifier } from "../model/Keys.ts"
import type { NodeId } from "../model/NodeId.ts"

const { Buffer } = builtin("node:buffer")
const crypto = builtin("node:crypto")

/** A key is malformed, or does not belong to its node. */
export class InvalidKeys extends Schema.TaggedError<InvalidKeys>()("InvalidKeys", { problem: Schema.String }) {
  override get message(): string {
    return this.problem
  }
}

/** The two keys of a node, as DER in base64: SPKI for the public key, and PKCS #8 for the private one. */
export interface Pair {
  readonly publicKey: string
  readonly privateKey: Redacted.Redacted<string>
}

/** A cluster as everybody may know it. */
export interface Cluster {
  /** Every signature covers this name. */
  readonly cluster: string
  readonly publicKeys: { readonly [node: string]: string }
}

/** Draws a new pair of keys. */
export const generate: Effect.Effect<Pair> = Effect.sync(() => {
  const { privateKey, publicKey } = crypto.generateKeyPairSync("ed25519")
  return {
    publicKey: publicKey.export({ type: "spki", format: "der" }).toString("base64"),
    privateKey: Redacted.make(privateKey.export({ type: "pkcs8", format: "der" }).toString("base64")),
  }
})

const read = (what: string, create: () => KeyObject): Effect.Effect<KeyObject, InvalidKeys> => {
  const invalid = () => new InvalidKeys({ problem: `${what} is not an Ed25519 key in base64: copy it again` })
  return Effect.filterOrFail(
    Effect.try({ try: create, catch: invalid }),
    (key) => key.asymmetricKeyType === "ed25519",
    invalid,
  )
}

/** The bytes that a signature covers. */
const covered = (cluster: string, text: string): Uint8Array => Buffer.from(JSON.stringify(cluster) + text)

/** 64 bytes in base64, in their only spelling. Node's decoder would skip other characters, and the last four bits. */
const signatureForm = /^[A-Za-z0-9+/]{85}[AQgw]==$/

/** Checks the signatures of a cluster's nodes. */
export const verifier: (cluster: Cluster) => Effect.Effect<Verifier, InvalidKeys> = Effect.fnUntraced(
  function* ({ cluster, publicKeys }) {
    const keys = new Map<string, KeyObject>()
    for (const [node, text] of Object.entries(publicKeys)) {
      const create = () => crypto.createPublicKey({ key: Buffer.from(text, "base64"), type: "spki", format: "der" })
      const key = yield* read(`the public key of "${node}"`, create)
      const [twin] = keys.entries().find(([, other]) => other.equals(key)) ?? []
      if (twin !== undefined) {
        return yield* new InvalidKeys({ problem: `"${twin}" and "${node}" have the same key: give each node its own` })
      }
      keys.set(node, key)
    }
    return {
      verify: (signer, text, signature) => {
        const key = keys.get(signer)
        return key !== undefined && signatureForm.test(signature) &&
          crypto.verify(null, covered(cluster, text), key, Buffer.from(signature, "base64"))
      },
    }
  },
)

/** The keys of one node. Fails unless the private key belongs to the node's public key. */
export const keys: (
  options: Cluster & { readonly node: NodeId; readonly privateKey: Pair["privateKey"] },
) => Effect.Effect<Keys, InvalidKeys> = Effect.fnUntraced(function* (options) {
  checkOptions("Ed25519.keys", options, {
    cluster: "string",
    publicKeys: "object",
    node: "string",
    privateKey: "object",
  })
  const { node, privateKey, ...known } = options
  const { verify } = yield* verifier(known)
  const der = Buffer.from(Redacted.value(privateKey), "base64")
  const create = () => crypto.createPrivateKey({ key: der, type: "pkcs8", format: "der" })
  const key = yield* read(`the private key of "${node}"`, create)
  const sign = (text: string) => crypto.sign(null, covered(known.cluster, text), key).toString("base64")
  if (!verify(node, "", sign(""))) {
    return yield* new InvalidKeys({
      problem: `the private key does not belong to a public key of "${node}": give the node its own key`,
    })
  }
  return { node, sign, verify, digest: (text) => crypto.createHash("sha256").update(text).digest("base64") }
})

/** New keys for nodes that all run in this process, as in a test or a benchmark. */
export const keyring: (nodes: ReadonlyArray<NodeId>) => Effect.Effect<Keyring> = Effect.fnUntraced(function* (nodes) {
  const pairs = yield* Effect.forEach(nodes, (node) => Effect.map(generate, (pair) => ({ node, ...pair })))
  const publicKeys = Object.fromEntries(pairs.map(({ node, publicKey }) => [node, publicKey]))
  const all = yield* Effect.forEach(
    pairs,
    ({ node, privateKey }) => keys({ cluster: "", publicKeys, node, privateKey }),
  )
  return (node: NodeId) => all.find((own) => own.node === node)
}, Effect.orDie)
