/**
 * The files of a cluster with a Byzantine protocol: the public keys of all nodes in JSON, and each node's private key
 * in PEM.
 *
 * Their errors never quote a file, since the wrong one may hold a secret.
 *
 * @module
 */
import { Effect, type FileSystem, Redacted, Schema } from "effect"
import { problemOf } from "../../internal/files.ts"
import { oddCharacterIn, readText } from "../../internal/text.ts"
import * as Signatories from "../../replicated/wire/Signatories.ts"

/** A file of keys cannot be read, or holds something else. */
export class InvalidKeyFile extends Schema.TaggedError<InvalidKeyFile>()("InvalidKeyFile", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the keys in ${this.file}: ${this.problem}`
  }
}

export const publicName = "keys.json"

export const privateNameOf = (node: string): string => `${node}.key`

/** The text of such a file, given the key as PKCS #8 in base64. */
export const pemOf = (key: Redacted.Redacted<string>): string =>
  `-----BEGIN PRIVATE KEY-----\n${Redacted.value(key)}\n-----END PRIVATE KEY-----\n`

const read = (file: string) =>
  Effect.mapBoth(readText(file), {
    onSuccess: ({ text }) => text,
    onFailure: (error) => new InvalidKeyFile({ file, problem: `it cannot be read: ${problemOf(error)}` }),
  })

/** Reads public keys: by default those of a cluster, and otherwise at least this many. */
export const readPublic: (
  file: string,
  least?: number,
) => Effect.Effect<Signatories.PublicKeys, InvalidKeyFile, FileSystem.FileSystem> = Effect.fnUntraced(
  function* (file, least) {
    const text = yield* read(file)
    const keys = Signatories.parse(text)
    if (typeof keys === "string") {
      const odd = oddCharacterIn(text.replace(/[\r\n\t]/g, ""))
      const problem = odd === undefined ? keys : `it contains ${odd}: remove that character`
      return yield* new InvalidKeyFile({ file, problem })
    }
    const problem = Signatories.problemWith(keys, least)
    return problem === undefined ? keys : yield* new InvalidKeyFile({ file, problem })
  },
)

/** Reads a private key. Returns it as PKCS #8 in base64. */
export const readPrivate: (
  file: string,
) => Effect.Effect<Redacted.Redacted<string>, InvalidKeyFile, FileSystem.FileSystem> = Effect.fnUntraced(
  function* (file) {
    const problem = "it must hold one private key in PEM, without a password: name a file such as a.key from synod keys"
    return Signatories.privateKeyIn(yield* read(file)) ?? (yield* new InvalidKeyFile({ file, problem }))
  },
)
