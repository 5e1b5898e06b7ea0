/**
 * Has every node of a cluster replace its log with a snapshot.
 *
 * @module
 */
import { Duration, Effect, Result, Schema, Stream } from "effect"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { snapshotPath } from "../serve/backup/format.ts"
import { download, type DownloadOptions, type Route, withSecrets } from "./backup.ts"
import { type Reach, readAuthority } from "./cluster.ts"
import { print } from "./output.ts"

const route: Route = { method: "POST", path: snapshotPath, lack: "takes no snapshots on request" }

/** A node is silent while it writes its snapshot. */
const leastTimeout = Duration.minutes(5)

const decode = Schema.decodeEffect(Schema.fromJsonString(Schema.Struct({ snapshotEnd: Schema.Natural })))

type Taken = { readonly snapshotEnd: number } | { readonly problem: string }

const takeAt = (url: string, options: DownloadOptions): Effect.Effect<Taken> =>
  download(url, options, route).pipe(
    Stream.decodeText(),
    Stream.mkString,
    Effect.flatMap((text) => decode(text)),
    Effect.catch((error) =>
      Effect.succeed({ problem: error._tag === "NoBackup" ? error.problem : "its answer is not that of a node" })
    ),
  )

/** Asks one node after the other, so that the others serve at full speed. Returns the exit code. */
export const snapshot = Effect.fnUntraced(function* (reach: Reach) {
  const authority = yield* readAuthority(reach.authority)
  const options = { ...reach, authority, timeout: Duration.max(reach.timeout, leastTimeout) }
  const nodes: Array<Taken & { readonly address: string; readonly node?: string }> = []
  for (const { address, status } of yield* (yield* ReplicatedClient).status) {
    if (Result.isFailure(status)) nodes.push({ address, problem: status.failure.problem })
    else {nodes.push({
        address,
        node: status.success.node,
        ...yield* takeAt(withSecrets(address, reach.nodes), options),
      })}
  }
  yield* print(
    nodes,
    ({ part }) =>
      nodes.map((one) =>
        part(
          `${one.node ?? one.address} ${
            "problem" in one ? `took no snapshot: ${one.problem}` : `has a snapshot up to slot ${one.snapshotEnd}`
          }`,
        )
      ).join("\n"),
  )
  return nodes.some((one) => "problem" in one) ? 1 : 0
})
