/**
 * Makes the keys of a Byzantine fault tolerant cluster.
 *
 * @module
 */
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { Effect, Schema } from "effect"
import * as Durable from "../internal/durable.ts"
import { writing } from "../internal/files.ts"
import { NodeId } from "../model/NodeId.ts"
import * as Ed25519 from "../runtime/Ed25519.ts"
import { pemOf, privateNameOf, publicName } from "../serve/settings/keyFiles.ts"
import { type CommandFailed, failure } from "./failure.ts"
import { printWords } from "./output.ts"

const noKeys = (problem: string): CommandFailed => failure(`no keys were made: ${problem}`)

/** Writes a private key for each node into a directory, and then the public keys. It replaces no file. */
export const write = Effect.fnUntraced(function* (directory: string, nodes: ReadonlyArray<string>) {
  const pairs = yield* Effect.forEach(nodes, (node) => Effect.map(Ed25519.generate, (pair) => ({ node, ...pair })))
  const publicKeys = Object.fromEntries(pairs.map(({ node, publicKey }) => [node, publicKey]))
  const all = [
    ...pairs.map(({ node, privateKey }) => ({ name: privateNameOf(node), text: pemOf(privateKey), mode: 0o600 })),
    { name: publicName, text: `${JSON.stringify(publicKeys, null, 2)}\n`, mode: 0o644 },
  ]
  yield* writing(directory, Durable.makeDirectory)
  const present = yield* writing(directory, () => readdirSync(directory))
  const taken = all.find(({ name }) => present.includes(name))
  if (taken !== undefined) {
    const problem = `${join(directory, taken.name)} exists, and a cluster may depend on it: name another directory`
    return yield* noKeys(problem)
  }
  if (present.length === 0) all.unshift({ name: ".gitignore", text: `${privateNameOf("*")}\n`, mode: 0o644 })
  yield* writing(directory, () => Durable.create(all.map((file) => ({ ...file, path: join(directory, file.name) }))))
})

/** Makes the keys of these nodes, and says what to do with them. */
export const keys = Effect.fnUntraced(function* (directory: string, nodes: ReadonlyArray<string>) {
  const wrong = nodes.find((node) => !Schema.is(NodeId)(node))
  if (wrong !== undefined) {
    const problem =
      `"${wrong}" is not the name of a node: use letters, digits, ".", "_" or "-", with spaces between names`
    return yield* noKeys(problem)
  }
  const twice = nodes.find((node, index) => nodes.indexOf(node) !== index)
  if (twice !== undefined) return yield* noKeys(`"${twice}" is named twice: name each node once`)
  yield* write(directory, nodes)
  yield* printWords([
    ...nodes.map((node) => `${join(directory, privateNameOf(node))} is secret: give it only to ${node}.`),
    `${join(directory, publicName)} is public. docs/byzantine.md says who needs it.`,
  ])
})
