/**
 * Makes the keys of a cluster that bears lies.
 *
 * @module
 */
import { Effect, FileSystem, Path, Schema } from "effect"
import { NotWritten, problemOf } from "../internal/files.ts"
import { NodeId } from "../model/NodeId.ts"
import * as Ed25519 from "../runtime/Ed25519.ts"
import { pemOf, privateNameOf, publicName } from "../serve/settings/keyFiles.ts"
import { printWords } from "./output.ts"

/** No keys were made. */
export class NoKeys extends Schema.TaggedError<NoKeys>()("NoKeys", { problem: Schema.String }) {
  override get message(): string {
    return `no keys were made: ${this.problem}`
  }
}

/** Writes a private key for each node into a directory, and then the public keys. It replaces no file. */
export const write = Effect.fnUntraced(function* (directory: string, nodes: ReadonlyArray<string>) {
  const [files, { join }] = [yield* FileSystem.FileSystem, yield* Path.Path]
  const pairs = yield* Effect.forEach(nodes, (node) => Effect.map(Ed25519.generate, (pair) => ({ node, ...pair })))
  const publicKeys = Object.fromEntries(pairs.map(({ node, publicKey }) => [node, publicKey]))
  const all = [
    ...pairs.map(({ node, privateKey }) => ({ name: privateNameOf(node), text: pemOf(privateKey), mode: 0o600 })),
    { name: publicName, text: `${JSON.stringify(publicKeys, null, 2)}\n`, mode: 0o644 },
  ]
  yield* Effect.gen(function* () {
    yield* files.makeDirectory(directory, { recursive: true, mode: 0o700 })
    const present = yield* files.readDirectory(directory)
    const taken = all.find(({ name }) => present.includes(name))
    if (taken !== undefined) {
      const problem = `${join(directory, taken.name)} exists, and a cluster may depend on it: name another directory`
      return yield* new NoKeys({ problem })
    }
    for (const { mode, name, text } of all) {
      yield* files.writeFileString(join(directory, name), text, { mode, flag: "wx" })
    }
  }).pipe(Effect.catchTag("PlatformError", (error) => new NotWritten({ file: directory, problem: problemOf(error) })))
})

/** Makes the keys of these nodes, and says what to do with them. */
export const keys = Effect.fnUntraced(function* (directory: string, nodes: ReadonlyArray<string>) {
  const { join } = yield* Path.Path
  const wrong = nodes.find((node) => !Schema.is(NodeId)(node))
  if (wrong !== undefined) {
    const problem =
      `"${wrong}" is not the name of a node: use letters, digits, ".", "_" or "-", with spaces between names`
    return yield* new NoKeys({ problem })
  }
  const twice = nodes.find((node, index) => nodes.indexOf(node) !== index)
  if (twice !== undefined) return yield* new NoKeys({ problem: `"${twice}" is named twice: name each node once` })
  yield* write(directory, nodes)
  const lines = [
    ...nodes.map((node) => `${join(directory, privateNameOf(node))} is secret: give it only to ${node}.`),
    `${join(directory, publicName)} is public. docs/byzantine.md says who needs it.`,
  ]
  yield* printWords(({ part }) => lines.map(part).join("\n"))
})
