/**
 * The nodes of a cluster in which some may lie. Their public keys define it, so no node can tell a client otherwise.
 *
 * @module
 */
import { Option, Predicate, Redacted, Schema } from "effect"
import { ofText } from "../../model/hash.ts"
import { NodeId } from "../../model/NodeId.ts"
import { minSignatories } from "./limits.ts"

/** The public key of each node, by its name, as `synod keys` writes them. */
export interface PublicKeys {
  readonly [node: string]: string
}

/** The nodes of a cluster. */
export interface Signatories {
  /** The cluster's id: a checksum of the keys, which shows a mistake in them. Every signature covers it. */
  readonly id: string
  readonly nodes: ReadonlyArray<NodeId>
  /** How many of them may lie. */
  readonly faulty: number
}

/** The nodes with these keys. */
export const of = (keys: PublicKeys): Signatories => {
  const nodes = Object.keys(keys).sort().map((node) => NodeId.make(node))
  const text = JSON.stringify(nodes.map((node) => [node, keys[node]]))
  const id = (ofText(text) >>> 0).toString(16).padStart(8, "0")
  return { id, nodes, faulty: Math.floor((nodes.length - 1) / 3) }
}

/** The least number of nodes such that any two such sets share a correct one. Of 3f + 1 nodes, that is 2f + 1. */
export const quorumOf = ({ faulty, nodes }: Signatories): number => Math.ceil((nodes.length + faulty + 1) / 2)

/** An Ed25519 key as SPKI in base64. Decoders accept other spellings too, which would give a cluster several ids. */
const keyForm = /^MCowBQYDK2VwAyEA[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/

/** What is wrong with a list of public keys; `undefined` if nothing is. It never quotes a key, which may be secret. */
export const problemWith = (keys: unknown, minCount: number = minSignatories): string | undefined => {
  if (!Predicate.isObject(keys)) return 'give the key of each node by its name, as in { "a": "MCow…", "b": "MCow…" }'
  const entries = Object.entries(keys)
  for (const [node, key] of entries) {
    if (!Schema.is(NodeId)(node)) {
      return `"${node}" is not the name of a node: use 1 to 64 letters, digits, ".", "_" or "-"`
    }
    if (!Predicate.isString(key) || !keyForm.test(key)) {
      return `that of "${node}" is not a public Ed25519 key, which has 60 characters and begins with MCow: copy it again`
    }
    const [first] = entries.find(([, other]) => other === key) ?? [node]
    if (first !== node) {
      return `"${first}" and "${node}" have the same key, so one could pose as the other: give each its own`
    }
  }
  return entries.length < minCount
    ? `there are ${entries.length}, and at least ${minCount} are needed: give all keys`
    : undefined
}

const decode = Schema.decodeOption(Schema.fromJsonString(Schema.Record(Schema.String, Schema.String)))

const problemWithJson = (text: string): string => {
  if (text.includes("PRIVATE KEY")) {
    return "this is a private key: give keys.json instead, and keep this one secret"
  }
  if (/,\s*}/.test(text)) return "it has a comma after its last key: remove that comma"
  return 'it must hold only JSON with a key for each name, as in { "a": "MCow…", "b": "MCow…" }, and no comments'
}

/** The public keys in the text of their file, however few, or what is wrong with it. */
export const parse = (text: string): PublicKeys | string => {
  const keys = Option.getOrUndefined(decode(text))
  if (keys === undefined) return problemWithJson(text)
  // JSON keeps only the last of two equal names, and no name or key contains a colon.
  const isRepeated = text.split(":").length - 1 > Object.keys(keys).length
  return problemWith(keys, 0) ?? (isRepeated ? "it has a name twice: give each key a name of its own" : keys)
}

/** The one private key in a PEM text, as PKCS #8 in base64; `undefined` if there is none, or several. */
export const privateKeyIn = (pem: string): Redacted.Redacted<string> | undefined => {
  const [block, ...others] = pem.matchAll(/-----BEGIN PRIVATE KEY-----([^-]*)-----END PRIVATE KEY-----/g)
  const key = others.length === 0 ? block?.[1] : undefined
  return key === undefined ? undefined : Redacted.make(key.replace(/\s/g, ""))
}
