/**
 * Resumes the partitions at the addresses that an operator has named.
 *
 * @module
 */
import { Array as Arr, Context, Effect, Layer, Result } from "effect"
import { counted } from "../../internal/counted.ts"
import * as Identity from "../../model/Identity.ts"
import { PartitionRefused } from "../../partitions/contract.ts"
import { endOrphans } from "../../partitions/operator/orphans.ts"
import { lossInWords, resume } from "../../partitions/operator/resume.ts"
import { answersOf } from "../../partitions/operator/survey.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as Cluster from "../cluster.ts"
import { print } from "../output.ts"

const connect = (access: Cluster.ClusterAccess) =>
  Effect.map(Layer.build(Cluster.layer(access)), Context.get(ReplicatedClient))

/** How many clusters answer, if each address is asked by itself. One that has just been restored may have no id yet. */
const countClusters = Effect.fnUntraced(function* (access: Cluster.ClusterAccess) {
  const ask = (nodes: string) => Effect.flatMap(connect({ ...access, nodes }), ({ status }) => status)
  const nodes = yield* Effect.forEach(access.nodes.split(",").filter((one) => one.trim() !== ""), ask, {
    concurrency: "unbounded",
  })
  const clusters = answersOf(nodes.flat()).flatMap(({ cluster }) => cluster ?? [])
  return Arr.dedupeWith(clusters, Identity.mayBeSame).length
}, Effect.scoped)

/** A client refuses all nodes of a list that mixes clusters, and its own advice does not fit this command. */
const connectToOne = Effect.fnUntraced(function* (access: Cluster.ClusterAccess) {
  const client = yield* connect(access)
  const nodes = yield* client.status
  const count = nodes.some(({ status }) => Result.isFailure(status)) ? yield* countClusters(access) : 1
  if (count <= 1) return client
  return yield* new PartitionRefused({
    problem: `nothing was resumed, because ${access.nodes} are the nodes of ${count} clusters: ` +
      "name each partition, with spaces between them, and commas only between the nodes of one",
  })
})

const notesOn = (ended: ReadonlyArray<string>): ReadonlyArray<string> =>
  ended.length === 0 ? [] : [
    `Ended ${counted(ended.length, "transaction")} that the restore had interrupted: ${ended.join(", ")}`,
  ]

/** Takes the access to each partition. */
export const resumeAt = Effect.fnUntraced(function* (all: ReadonlyArray<Cluster.ClusterAccess>, acceptsLoss: boolean) {
  const clients = yield* Effect.forEach(all, connectToOne, { concurrency: "unbounded" })
  const resumed = yield* resume(clients, acceptsLoss)
  const ended = acceptsLoss ? yield* endOrphans(clients) : []
  const done = { ...resumed, notes: [...resumed.notes, ...notesOn(ended)] }
  const loss = done.lost + done.repeated === 0 ? "" : `. ${lossInWords(done)}`
  const serving = done.partitions === 1
    ? "This cluster is the only partition, and serves"
    : `All ${done.partitions} partitions serve${loss}`
  yield* print(done, [serving, ...done.notes].join("\n"))
}, Effect.scoped)
