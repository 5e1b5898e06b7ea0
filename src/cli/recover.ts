/**
 * The last resort for a cluster that can never serve again: a new cluster of one node goes on with the disk of
 * a survivor.
 *
 * @module
 */
import { Console, Effect, Option, Stdio, Stream } from "effect"
import { counted } from "../internal/counted.ts"
import { problemWithSize } from "../protocols/Claims.ts"
import { create, NotRestored, prepare } from "./restore.ts"

/** The survivor's directory, and the new cluster. */
export interface Options {
  readonly from: string
  readonly cluster: string
  readonly directory: string
  /** Default: that of the survivor. */
  readonly protocol: Option.Option<string>
  /** Whether the operator has agreed already. */
  readonly isAgreed: boolean
}

const agrees = Effect.gen(function* () {
  yield* Console.error('Type "yes" to go on:')
  const { stdin } = yield* Stdio.Stdio
  const line = yield* stdin.pipe(Stream.decodeText, Stream.splitLines, Stream.runHead)
  return Option.exists(line, (answer) => answer.trim().toLowerCase() === "yes")
})

/** Says what may be lost, asks, and creates the new disk. */
export const recover = Effect.fnUntraced(function* ({ isAgreed, ...options }: Options) {
  const { cluster, directory, from } = options
  const prepared = yield* prepare(options)
  const { backup: { node }, initial: { dropped, logEnd, protocol } } = prepared
  const misfit = problemWithSize(prepared.protocol, 1)
  if (misfit !== undefined) {
    const problem =
      `the new cluster begins with one node, and ${misfit}. Choose another with --protocol, and change back later`
    return yield* new NotRestored({ from, problem })
  }
  yield* Console.error([
    `Cluster ${cluster} will go on with the ${counted(logEnd, "slot")} that node ${node} knows to be decided.`,
    "This may lose writes that were acknowledged:",
    `  - every write that did not reach ${node}`,
    ...dropped === 0
      ? []
      : [`  - ${counted(dropped, "slot")} that ${node} had accepted but did not know to be decided`],
    "Revisions and fencing tokens of lost writes will be given out again. The old nodes must never start again.",
  ].join("\n"))
  if (!isAgreed && !(yield* agrees)) {
    return yield* new NotRestored({
      from,
      problem: 'you did not agree, so nothing was changed. Type "yes", or pass --yes',
    })
  }
  yield* create({ cluster, directory, node }, prepared)
  yield* Console.error(
    `Start it alone, and then add members:\n  synod serve --cluster ${cluster} --node ${node} --directory ${directory} ` +
      `--protocol ${protocol} --members ${node}=HOST:PEER-PORT:CLIENT-PORT`,
  )
})
