/**
 * A statement that a node has signed. Anybody can pass it on, and nobody can change it.
 *
 * All signed statements have this form, so tools can find them in the messages of any protocol.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import type { Keys, Verifier } from "./Keys.ts"
import { NodeId } from "./NodeId.ts"

/** What a node can sign: plain JSON with a tag. The tag keeps one kind of statement from passing for another. */
export interface Statement {
  readonly _tag: string
}

/** A statement, the node that claims to have signed it, and the signature. */
export interface Signed<out A extends Statement = Statement> {
  readonly signer: NodeId
  readonly statement: A
  readonly signature: string
}

/** The Schema of a signed statement. It checks the form, not the signature. */
export const schema = <A extends Statement>(statement: Schema.Codec<A, unknown>): Schema.Codec<Signed<A>, unknown> =>
  Schema.Struct({ signer: NodeId, statement, signature: Schema.String })

/** Whether a value has the form of a signed statement. */
export const is = (value: unknown): value is Signed =>
  Predicate.isObject(value) && Predicate.isString(value.signer) && Predicate.isString(value.signature) &&
  Predicate.isObject(value.statement) && Predicate.isString(value.statement._tag)

/** The text that a signature covers: the statement's JSON with sorted keys, because a Schema may reorder them. */
export const textOf = (statement: unknown): string => {
  if (Array.isArray(statement)) return `[${statement.map(textOf).join(",")}]`
  if (!Predicate.isObject(statement)) return JSON.stringify(statement)
  const keys = Object.keys(statement).filter((key) => statement[key] !== undefined).sort()
  return `{${keys.map((key) => `${JSON.stringify(key)}:${textOf(statement[key])}`).join(",")}}`
}

/** Signs a statement as the node of these keys. */
export const make = <A extends Statement>(keys: Keys, statement: A): Signed<A> => ({
  signer: keys.node,
  statement,
  signature: keys.sign(textOf(statement)),
})

/** Whether the signer did sign this statement. */
export const isValid = (verifier: Verifier, { signature, signer, statement }: Signed): boolean =>
  verifier.verify(signer, textOf(statement), signature)

/** The digest of a JSON value. The order of its keys counts, since a program that reads the value can see it. */
export const digestOf = (keys: Pick<Keys, "digest">, value: unknown): string => keys.digest(JSON.stringify(value))
