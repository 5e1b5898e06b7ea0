import { expect, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { Signed } from "../../src/model/mod.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { Ed25519 } from "../../src/runtime/mod.ts"

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

const setUp = Effect.map(Effect.all([Ed25519.generate, Ed25519.generate]), ([ofA, ofB]) => ({
  cluster: "one",
  publicKeys: { a: ofA.publicKey, b: ofB.publicKey },
  node: a,
  privateKey: ofA.privateKey,
}))

it.effect("a signature holds only for its signer, its statement and its cluster", () =>
  Effect.gen(function* () {
    const options = yield* setUp
    const vote = Signed.make(yield* Ed25519.keys(options), { _tag: "Vote", view: 1, slot: 2 })
    const verifier = yield* Ed25519.verifier(options)
    const reordered = { ...vote, statement: { slot: 2, view: 1, _tag: "Vote" } }
    const changed = [
      { ...vote, signer: b },
      { ...vote, signer: NodeId.make("stranger") },
      { ...vote, statement: { ...vote.statement, view: 2 } },
      { ...vote, statement: { ...vote.statement, _tag: "Veto" } },
      { ...vote, signature: `${vote.signature}   ` },
      { ...vote, signature: "" },
      // The last character has four bits that a decoder ignores.
      { ...vote, signature: vote.signature.replace(/.(?===)/, (last) => String.fromCharCode(last.charCodeAt(0) + 1)) },
    ]
    expect([vote, reordered, ...changed].filter((one) => Signed.isValid(verifier, one))).toEqual([vote, reordered])
    expect(Signed.isValid(yield* Ed25519.verifier({ ...options, cluster: "two" }), vote)).toBe(false)
  }))

it.effect("a digest is the SHA-256 of the text", () =>
  Effect.map(Effect.flatMap(setUp, Ed25519.keys), ({ digest }) => {
    expect(digest("abc")).toBe("ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=")
  }))

it.effect("keys that are malformed, shared or another node's are refused", () =>
  Effect.gen(function* () {
    const options = yield* setUp
    const problemWith = (change: object) => Effect.flip(Ed25519.keys({ ...options, ...change }))
    const { a: key } = options.publicKeys
    expect((yield* problemWith({ node: b })).message).toContain('does not belong to a public key of "b"')
    expect((yield* problemWith({ privateKey: Redacted.make("no") })).message).toContain("is not an Ed25519 key")
    expect((yield* problemWith({ publicKeys: { a: key, b: key } })).message).toContain("have the same key")
  }))
