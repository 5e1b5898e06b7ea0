/**
 * Asks the nodes of all partitions for their status. It needs no leader.
 *
 * @module
 */
import { Array as Arr, Effect, Schema } from "effect"
import { type Partition, Range, rangeAt } from "../../model/Partition.ts"
import type { NodeStatus, ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import { Split } from "../../replicated/wire/ownership.ts"
import { type Status, Traffic } from "../../replicated/wire/Status.ts"
import { whyIdle } from "../names.ts"

/** A partition in short. Its figures are absent if none of its nodes answers. */
export const Summary = Schema.Struct({
  number: Schema.Natural,
  ...Range.fields,
  state: Schema.Literals(["serving", "no leader", "missing", "wrong program", "spare", "restored", "replaced"]),
  leader: Schema.NullOr(Schema.String),
  members: Schema.Natural,
  answering: Schema.Natural,
  actors: Schema.optionalKey(Schema.Natural),
  outgoingMessages: Schema.optionalKey(Schema.Natural),
  diskBytes: Schema.optionalKey(Schema.Natural),
  split: Schema.optionalKey(Schema.NullOr(Split)),
  /** What an operator should know, such as the progress of a split. */
  notes: Schema.Array(Schema.String),
  traffic: Schema.Array(Traffic),
})
export type Summary = typeof Summary.Type

/** The nodes of a partition. A cluster that knows no others has no entry in a directory. */
export interface Surveyed {
  readonly entry?: Partition & Range
  readonly nodes: ReadonlyArray<NodeStatus>
}

/** The node that has applied most comes first. */
export const answersOf = (nodes: ReadonlyArray<NodeStatus>): ReadonlyArray<Status> =>
  Arr.getSuccesses(nodes.map(({ status }) => status)).sort((a, b) => b.applied - a.applied)

/** Asks the nodes of a client's own cluster, and then those of the partitions that they name. */
export const survey = Effect.fnUntraced(function* ({ partitions, status }: Client) {
  const home = yield* status
  const own = answersOf(home)[0]?.partition
  // A restored partition still lists those of its source.
  if (partitions === undefined || own?.mode !== "serving" || own.directory.length <= 1) {
    return Arr.of<Surveyed>({ nodes: home })
  }
  partitions.learn(own.directory, own.from)
  const ask = Effect.fnUntraced(function* (entry: Partition): Effect.fn.Return<Surveyed> {
    const nodes = entry.from === own.from ? home : yield* (yield* partitions.at(entry)).status
    return { entry: { ...entry, ...rangeAt(own.directory, entry.from) }, nodes }
  })
  return yield* Effect.forEach(own.directory, ask, { concurrency: "unbounded" })
})

export const describeSplit = ({ phase, progress, target, to }: Split): string =>
  `giving the buckets ${target.from} to ${to - 1} to partition ${target.number}: ${phase}, ${
    Math.floor(100 * progress)
  } %`

/** Completes "partition 1 …". */
export const ifMoved = 'may have moved. If so, run "synod partitions resume" with the addresses of every partition'

/** `undefined` if nothing shows that the cluster is a partition. */
export const summaryOf = ({ entry, nodes }: Surveyed): Summary | undefined => {
  const answers = answersOf(nodes)
  const [latest] = answers
  const common = {
    leader: answers.find(({ leader, node }) => leader === node)?.node ?? latest?.leader ?? null,
    members: (latest?.view ?? entry)?.members.length ?? nodes.length,
    answering: new Set(answers.map(({ node }) => node)).size,
    // Nodes of two partitions may give their measurements the same name.
    traffic: answers.flatMap(({ cluster, traffic }) =>
      traffic ? [{ ...traffic, measurement: `${cluster?.id}.${traffic.measurement}` }] : []
    ),
  }
  // A node that has just started says that it is spare, until it has replayed its log.
  if (latest?.partition === undefined || (entry && common.leader === null && latest.partition.mode === "spare")) {
    const [{ problem } = { problem: "no node answers for it" }] = Arr.getFailures(nodes.map(({ status }) => status))
    const notes = [`is missing: ${problem}`, ...answers.length === 0 ? [ifMoved] : []]
    return entry && { number: entry.number, from: entry.from, to: entry.to, state: "missing", ...common, notes }
  }
  const { diskBytes, partition: { actors, directory, from, mode, number, outgoingMessages, problem, split } } = latest
  const misfit = answers.find(({ node }) => node === common.leader)?.partition?.misfit
  const state = mode !== "serving" ? mode : common.leader === null ? "no leader" : misfit ? "wrong program" : mode
  const notes = [
    ...mode === "serving" ? [] : [whyIdle[mode]],
    ...mode === "restored" ? [`is one of ${directory.length} partitions; the others are listed once they serve`] : [],
    ...misfit === undefined ? [] : [`cannot serve all its actors: ${misfit}`],
    ...split === null ? [] : [`is ${describeSplit(split)}`],
    ...split === null || problem === null ? [] : [`cannot go on with its split: ${problem}`],
  ]
  const range = mode === "spare" ? { from, to: from } : rangeAt(directory, from)
  return { number, ...range, state, ...common, actors, outgoingMessages, diskBytes, split, notes }
}
