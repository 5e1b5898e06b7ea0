/**
 * Shows the status of every node of a cluster.
 *
 * @module
 */
import { Console, Effect, Result, Schema, Struct } from "effect"
import { markdownTable } from "markdown-table"
import * as View from "../model/View.ts"
import type { NodeStatus } from "../replicated/client/ReplicatedClientService.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { lackOf } from "../replicated/wire/makingRoom.ts"
import { warningOfClocks } from "./clocks.ts"
import { print } from "./output.ts"
import { rowsOfProgress, rowsOfVersions, warningsOfVersions } from "./serviceVersions.ts"
import { adviceOnVotes } from "./votes.ts"

/** None of the nodes reported its status. The `refused` ones run, but are of another cluster or do not take the token. */
export class NoNodeAnswers extends Schema.TaggedError<NoNodeAnswers>()("NoNodeAnswers", {
  nodes: Schema.Natural,
  refused: Schema.Natural,
}) {
  override get message(): string {
    if (this.refused === 1) return "one node runs, but cannot be used, for the reason above"
    if (this.refused > 1) return `${this.refused} nodes run, but none can be used, for the reasons above`
    return `none of the ${this.nodes} nodes answered, for the reasons above: start them, or give their addresses by --nodes (SYNOD_NODES)`
  }
}

const head = [
  "node",
  "address",
  "leader",
  "under",
  "votes",
  "log",
  "applied",
  "lag",
  "snapshot",
  "on disk",
  "full",
  "sessions",
  "version",
  "view",
  "formats",
  "cluster",
]

const mebibytes = (bytes: number): string => `${(bytes / 1024 / 1024).toFixed(1)} MiB`

/** The row of a node. `lag` is the number of slots that are decided somewhere but not applied here. */
const rowOf = ({ address, isRefused, status }: NodeStatus, decided: number): ReadonlyArray<string> => {
  if (Result.isFailure(status)) return [isRefused === true ? "refused" : "no answer", address, status.failure.problem]
  const { applied, diskBytes, first, keptBytes, leader, mostBytes, mostDiskBytes = Infinity, node, reign, sessions } =
    status.success
  const { cluster, formats, rules, snapshotEnd, snapshotLength, version, view, votes } = status.success
  return [
    node,
    address,
    leader ?? "none known",
    reign,
    view !== undefined && !View.lists(view, node) ? "removed" : votes ? "yes" : "not yet",
    `${first} to ${status.success.decided}`,
    `${applied}`,
    `${decided - applied}`,
    snapshotEnd === 0 ? "none" : `to ${snapshotEnd}, ${mebibytes(snapshotLength)}`,
    mebibytes(diskBytes),
    mostBytes === 0 ? "unknown" : `${Math.round(100 * Math.max(keptBytes / mostBytes, diskBytes / mostDiskBytes))} %`,
    `${sessions}`,
    version === "" ? "unknown" : version,
    view === undefined ? "fixed" : `${view.number}, ${view.protocol}`,
    `${formats === undefined ? "" : `disk ${formats.disk || "unknown"}, image ${formats.image}, `}rules ${rules}`,
    cluster === undefined ? "unknown" : `${cluster.name}, ${cluster.id ?? "no id yet"}`,
  ]
}

/** The exit code if replicas differ. It is not 1, which scripts take to mean that the cluster is down. */
const replicasDiffer = 2

/** Prints the status of every node, and returns the exit code. Fails at the end if none of them answered. */
export const status = Effect.gen(function* () {
  const client = yield* ReplicatedClient
  const nodes = yield* client.status
  const decided = Math.max(0, ...nodes.map(({ status }) => Result.isSuccess(status) ? status.success.decided : 0))
  const data = nodes.map(({ address, status }) =>
    Result.isSuccess(status)
      ? { address, ...Struct.omit(status.success, ["_tag", "id"]), lag: decided - status.success.applied }
      : { address, problem: status.failure.problem }
  )
  const answers = nodes.flatMap(({ status }) => Result.isSuccess(status) ? [status.success] : [])
  const versions = rowsOfVersions(answers)
  const tables = [[head, ...nodes.map((node) => rowOf(node, decided))], versions, rowsOfProgress(answers)]
  yield* print(
    data,
    ({ part }) =>
      tables.flatMap((rows) => rows.length === 0 ? [] : [markdownTable(rows.map((row) => row.map(part)))]).join("\n\n"),
  )
  for (const { diskBytes, keptBytes, mostBytes, mostDiskBytes = Infinity, node, warnings } of answers) {
    if (mostBytes > 0 && keptBytes >= mostBytes) yield* Console.error(`${node}: it is full; ${lackOf({}).cure}`)
    if (diskBytes >= mostDiskBytes) yield* Console.error(`${node}: its disk is full; ${lackOf({ isDisk: true }).cure}`)
    for (const warning of warnings) yield* Console.error(`${node}: ${warning}`)
  }
  for (const warning of warningsOfVersions(versions)) yield* Console.error(warning)
  for (const advice of [warningOfClocks(nodes), adviceOnVotes(answers)]) {
    if (advice !== undefined) yield* Console.error(advice)
  }
  if (nodes.every(({ status }) => Result.isFailure(status))) {
    return yield* new NoNodeAnswers({ nodes: nodes.length, refused: nodes.filter(({ isRefused }) => isRefused).length })
  }
  const differ = nodes.some(({ status }) => Result.isSuccess(status) && status.success.divergences?.[0] !== undefined)
  return differ ? replicasDiffer : 0
})
