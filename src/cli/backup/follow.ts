/**
 * `synod backup --follow`: connects a follower to its directory, and to the nodes by HTTP.
 *
 * @module
 */
import { Duration, Effect, type FileSystem, type Stdio } from "effect"
import { type Directory, type Partition, type Range, rangeAt } from "../../model/Partition.ts"
import { reportOf } from "../../partitions/client/each.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { logPath, Noted, Page } from "../../serve/backup/pages.ts"
import { answerOf, copyFromAny, type DownloadOptions, type Source, sourcesOf } from "../backup.ts"
import { type ClusterAccess, readAuthority } from "../cluster.ts"
import { allPartitions, partitionNumbered } from "../deployment.ts"
import { printError, printNotice } from "../output.ts"
import { Archive } from "./Archive.ts"
import * as Follower from "./Follower.ts"

/** A node answers within about a second, even without a quorum. */
const maxSilence = Duration.seconds(3)

const route = { path: logPath, lack: "cannot be followed" }

const nodeOf = (
  { status: { allPropose, cluster, decided, node }, url }: Source,
  options: DownloadOptions,
): Follower.Node => ({
  name: node,
  cluster,
  decided,
  allPropose,
  page: (query) => answerOf(Page, url, options, { ...route, method: "GET", query }),
  note: (query) => answerOf(Noted, url, options, { ...route, method: "POST", query }),
})

/** Like every client, a follower keeps to the nodes that it was given. */
const warnIfAlone = ([only, other]: ReadonlyArray<Source>) =>
  other === undefined && only?.status.view !== undefined && only.status.view.members.length > 1
    ? printError(`Warning: only node ${only.status.node} answers. To go on if it fails, give --nodes all addresses`)
    : Effect.void

/** The partition to follow. A follower may start during an outage, and `warnOfSplits` then makes up for this check. */
const choose = Effect.fnUntraced(function* (number: number | undefined) {
  if (number !== undefined) return { partition: yield* partitionNumbered(number), known: yield* allPartitions }
  const known = yield* Effect.catchTag(allPartitions, "Unavailable", () => Effect.succeed([]))
  if (known.length === 0) return { partition: undefined, known }
  const problem = `it has ${known.length} partitions: run one follower for each, with --partition and its own directory`
  return yield* Follower.notFollowed(problem)
})

/** Names the partitions that have taken buckets from this range, once per minute. The follower reports outages itself. */
const warnOfSplits = Effect.fnUntraced(function* (range: Range) {
  const all = yield* Effect.orElseSucceed(allPartitions, () => [])
  const heirs = all.filter(({ from }) => range.from < from && from < range.to)
  for (const { number } of heirs) {
    yield* printError(
      `Warning: the cluster has split, and this archive NO LONGER COVERS the actors of partition ${number}. ` +
        `Start another follower with --partition ${number}, and restart this one with its own --partition`,
    )
  }
  yield* Effect.sleep(heirs.length === 0 ? "1 second" : "1 minute")
}, (effect) => Effect.forever(effect))

/** A cluster that is still spare gets its range from a split. */
const rangeOf = Effect.fnUntraced(function* (known: Directory, partition: Partition | undefined) {
  const report = Effect.orElseSucceed(ReplicatedClient.use(reportOf), () => undefined)
  if (partition !== undefined || (yield* report)?.mode !== "spare") return rangeAt(known, partition?.from ?? 0)
  for (;;) {
    const later = yield* Effect.delay(report, "1 second")
    if (later?.mode !== "serving") continue
    yield* printNotice(
      `The cluster now serves as partition ${later.number}. Pass --partition ${later.number} at the next start`,
    )
    return rangeAt(later.directory, later.from)
  }
})

/** Follows the cluster until it is interrupted. */
export const follow = Effect.fnUntraced(
  function* (directory: string, keepMs: number | undefined, given: ClusterAccess, number?: number) {
    const { known, partition } = yield* choose(number)
    const access = { ...given, partition }
    const options = { ...access, authority: yield* readAuthority(access.authority) }
    let sources = yield* sourcesOf(access)
    const identity = sources.find(({ status }) => status.cluster !== undefined)?.status.cluster
    if (identity === undefined) {
      return yield* Follower.notFollowed("no member names its cluster: check --nodes, or upgrade the nodes")
    }
    const archive = yield* Archive.open(directory, identity, keepMs)
    yield* warnIfAlone(sources)
    yield* Effect.forkScoped(Effect.flatMap(rangeOf(known, partition), warnOfSplits))
    // While no node gives its status, the follower keeps asking the last ones, and reports what they say.
    const refresh = Effect.map(sourcesOf(access), (found) => sources = found.length > 0 ? found : sources)
    yield* refresh.pipe(Effect.ignore, Effect.delay("1 second"), Effect.forever, Effect.forkScoped)
    const context = yield* Effect.context<FileSystem.FileSystem | ReplicatedClient | Stdio.Stdio>()
    return yield* Follower.follow(archive, {
      nodes: () => sources.map((source) => nodeOf(source, { ...options, timeout: maxSilence })),
      backUp: (file) => Effect.provideContext(copyFromAny(file, access, options), context),
    })
  },
  Effect.scoped,
)
