/**
 * Writes a backup of a running cluster to a file.
 *
 * @module
 */
import { Array, Clock, Duration, Effect, Order, Result, Schema, Stream } from "effect"
import { counted } from "../internal/counted.ts"
import { monotonicMs } from "../internal/time/monotonicMs.ts"
import * as Identity from "../model/Identity.ts"
import * as View from "../model/View.ts"
import { withoutSecrets } from "../replicated/client/inClear.ts"
import * as Members from "../replicated/client/Members.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import type { Status } from "../replicated/wire/messages.ts"
import { Reader, type Summary } from "../serve/backup/Reader.ts"
import { download, NoBackup, type Options } from "./backup/download.ts"
import { progressOf, sizeOf } from "./backup/progress.ts"
import { checkSameCluster, replace, targetOf } from "./backup/replace.ts"
import { type Reach, readAuthority } from "./cluster.ts"
import { print, printError } from "./output.ts"

/** No node gave a backup. */
export class NotBackedUp extends Schema.TaggedError<NotBackedUp>()("NotBackedUp", {
  file: Schema.String,
  problem: Schema.String,
}) {
  override get message(): string {
    return `no backup was made, and "${this.file}" is unchanged: ${this.problem}`
  }
}

/** A node that may give a backup. */
interface Source {
  readonly url: string
  readonly status: Status
}

/** How many replicas are known to differ from this one. */
const differencesOf = ({ divergences = [], node }: Status): number =>
  divergences.filter(({ nodes }) => nodes.includes(node)).length

/** A follower that is this many slots behind keeps up. */
const usualLag = 1000

/** Replicas that differ from others come last. Followers that keep up come first, which spares the leader. */
const bestFirst = (latest: number): Order.Order<Status> =>
  Order.combineAll([
    Order.mapInput(Order.Number, differencesOf),
    Order.mapInput(Order.Boolean, ({ decided, leader }: Status) => leader === null || latest - decided > usualLag),
    Order.mapInput(Order.Boolean, ({ leader, node }: Status) => node === leader),
  ])

const isRemoved = ({ node, view }: Status): boolean => view !== undefined && !View.lists(view, node)

/**
 * The nodes that answer, best first. Their status also shows that it is safe to send them the token: the client never
 * sends it in clear to a node that talks TLS.
 */
export const sourcesOf = Effect.fnUntraced(function* ({ nodes }: Reach) {
  const client = yield* ReplicatedClient
  const answering = Effect.map(
    client.status,
    (all) =>
      all.flatMap(({ address, status }): ReadonlyArray<Source> =>
        Result.isSuccess(status) && !isRemoved(status.success)
          ? [{ url: withSecrets(address, nodes), status: status.success }]
          : []
      ),
  )
  const atOnce = yield* answering
  // A query waits for a node as long as any command does, and fails with the same errors.
  const sources = atOnce.length > 0 ? atOnce : yield* Effect.andThen(Members.list, answering)
  const latest = Math.max(0, ...sources.map(({ status }) => status.decided))
  return Array.sortWith(sources, ({ status }) => status, bestFirst(latest))
})

/** The URL as it was given, perhaps with the user and the password for a proxy. */
export const withSecrets = (address: string, nodes: string): string =>
  nodes.split(",").map((url) => url.trim()).find((url) => withoutSecrets(url) === address) ?? address

/** Copies the backup of one node, and checks it on the way. */
const copy = (target: string, { status, url }: Source, options: Options) =>
  replace(target, (append) =>
    Effect.gen(function* () {
      if (status.cluster !== undefined) yield* checkSameCluster(target, status.cluster)
      const reader = new Reader()
      const report = yield* progressOf(reader)
      yield* Stream.runForEach(
        download(url, options),
        (chunk) => Effect.all([reader.push(chunk), append(chunk), report], { discard: true }),
      )
      const summary = yield* reader.end
      // Another cluster may have taken over the address since the node gave its status.
      const problem = status.cluster && Identity.mismatch(status.cluster, summary.header.cluster)
      if (problem !== undefined) return yield* new NoBackup({ problem })
      return summary
    }).pipe(
      Effect.scoped,
      Effect.catchTag("InvalidBackup", ({ problem }) =>
        new NoBackup({ problem: `its backup is unusable, as ${problem}` })),
    ))

const warnOfDifferences = (status: Status) =>
  differencesOf(status) === 0 ? Effect.void : printError(
    `node ${status.node} differs from another replica, and the backup holds its snapshot: see docs/divergence.md`,
  )

const cure = "Try again when synod status shows a leader. If it never does, copy a stopped node (docs/backup.md)"

/** Asks one node after the other, and all of them again while the timeout lasts. */
const copyFromAny = Effect.fnUntraced(function* (file: string, target: string, reach: Reach, options: Options) {
  const clock = yield* Clock.Clock
  const deadlineMs = monotonicMs(clock) + Duration.toMillis(reach.timeout)
  const said = new Set<string>()
  while (true) {
    const failures: Array<NoBackup> = []
    for (const source of yield* sourcesOf(reach)) {
      const outcome = yield* Effect.catchTag(copy(target, source, options), "NoBackup", Effect.succeed)
      if (!(outcome instanceof NoBackup)) return yield* Effect.as(warnOfDifferences(source.status), outcome)
      const { problem, status } = outcome
      if (status === 403) return yield* new NotBackedUp({ file, problem })
      failures.push(outcome)
      const line = `node ${source.status.node} gave no backup: ${problem}`
      if (!said.has(line)) yield* printError(line)
      said.add(line)
    }
    if (Array.isArrayNonEmpty(failures) && failures.every(({ status }) => status === 404)) {
      return yield* new NotBackedUp({ file, problem: "upgrade the nodes, or copy a stopped one (docs/backup.md)" })
    }
    if (monotonicMs(clock) >= deadlineMs) return yield* new NotBackedUp({ file, problem: `no node gave one. ${cure}` })
    yield* Effect.sleep("250 millis")
  }
})

const report = (file: string, { bytes, header, sha256 }: Summary) => {
  const { cluster, end, node, protocol, snapshotEnd, time } = header
  return print(
    {
      file,
      cluster: cluster.name,
      clusterId: cluster.id,
      node,
      protocol,
      time,
      snapshotEnd,
      logEnd: end,
      bytes,
      sha256,
    },
    ({ part }) =>
      part(
        `${file} holds cluster ${cluster.name} as of ${time}: ${counted(end, "slot")} in ${
          sizeOf(bytes)
        }, from node ${node}`,
      ),
  )
}

/** Writes a backup, and prints what is in it. */
export const backup = Effect.fnUntraced(function* (file: string, reach: Reach) {
  const target = yield* targetOf(file)
  const authority = yield* readAuthority(reach.authority)
  yield* report(file, yield* copyFromAny(file, target, reach, { ...reach, authority }))
})
