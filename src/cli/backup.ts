/**
 * `synod backup` and `synod snapshot`: has running nodes save their state, to a file here or to their own disks.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import * as http from "node:http"
import * as https from "node:https"
import { dirname, join } from "node:path"
import * as NodeStream from "@effect/platform-node-shared/NodeStream"
import {
  Array,
  Clock,
  Data,
  Duration,
  Effect,
  FileSystem,
  Option,
  Order,
  Redacted,
  Result,
  Schema,
  Stdio,
  Stream,
} from "effect"
import { counted, sizeOf } from "../internal/counted.ts"
import { NotWritten, notWritten } from "../internal/files.ts"
import { messageOf } from "../internal/messageOf.ts"
import { monotonicMs } from "../internal/time/monotonicMs.ts"
import * as Identity from "../model/Identity.ts"
import type { Partition } from "../model/Partition.ts"
import * as View from "../model/View.ts"
import { secured } from "../network/websocket/tls.ts"
import { forwardingName } from "../partitions/names.ts"
import { withoutSecrets } from "../connect/sockets/inClear.ts"
import { maxBalancerRetries } from "../replicated/client/limits.ts"
import * as Members from "../replicated/client/Members.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import type { Status } from "../replicated/wire/messages.ts"
import * as Token from "../replicated/wire/token.ts"
import { forwardedTo, routeAt, withoutQuery } from "../replicated/wire/urls.ts"
import { magic, path, snapshotPath } from "../serve/backup/format.ts"
import { Reader, startsLikeBackup, type Summary } from "../serve/backup/Reader.ts"
import { type ClusterAccess, readAuthority } from "./cluster.ts"
import { atPartition } from "./deployment.ts"
import { type CommandFailed, failure } from "./failure.ts"
import { print, printError, showProgress } from "./output.ts"
import type { Pipe } from "./pipes.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Asks one node for a backup, or to take a snapshot.

/** A node gave no backup. `status` is that of its answer, if it refused. */
export class NoBackup extends Data.TaggedError("NoBackup")<{ readonly problem: string; readonly status?: number }> {
  override get message(): string {
    return this.problem
  }
}

/** How to ask a node. */
export interface DownloadOptions {
  readonly token: Option.Option<Redacted.Redacted>
  /** The trusted authorities, as PEM text. */
  readonly authority: Option.Option<string>
  /** How long the node may be silent. */
  readonly timeout: Duration.Duration
  /** Runs when the node begins its answer. By then, the contents of a backup are fixed. */
  readonly onBegun?: Effect.Effect<unknown, NoBackup> | undefined
}

const broken = (cause: unknown) => new NoBackup({ problem: `the connection failed (${messageOf(cause)})` })

/** An operator's request, and what a node that does not know it cannot do. */
export interface Route {
  readonly method: "GET" | "POST"
  readonly path: string
  readonly query?: Readonly<Record<string, string | number>>
  readonly lack: string
}

const ofBackups: Route = { method: "GET", path, lack: "makes no backups" }

/** Sends the request, and again if it fails, since a balancer may have chosen a dead node. The connection ends with the scope. */
const ask = Effect.fnUntraced(
  function* (address: string, { method, path, query = {} }: Route, { authority, token: given }: DownloadOptions) {
    const url = routeAt(address, path)
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, `${value}`)
    const isSecure = url.protocol === "https:"
    const token = Option.filter(Option.map(given, Token.trimmed), (token) => Redacted.value(token) !== "")
    const signal = yield* Effect.abortSignal
    return yield* Effect.callback<http.IncomingMessage, NoBackup>((resume) => {
      const options = {
        method,
        agent: false,
        signal,
        headers: Option.isSome(token) ? { authorization: Token.headerOf(token.value) } : {},
        ...Option.isSome(authority) ? secured({ authority: authority.value }) : {},
      }
      const request = (isSecure ? https : http).get(url, options, (response) => resume(Effect.succeed(response)))
      request.on("error", (cause) => resume(broken(cause)))
    })
  },
  Effect.retry({ times: maxBalancerRetries }),
)

const decodeProblem = Schema.decodeOption(Schema.fromJsonString(Schema.Struct({ detail: Schema.String })))

/** The path below which a proxy serves a node. It is empty if there is none. */
const prefixOf = (address: string): string => routeAt(address, "/").pathname.slice(0, -1)

/** A node takes WebSockets below any prefix, so its status does not show that the proxy is right. */
const whyNotFound = (prefix: string, { lack }: Route): string =>
  prefix === ""
    ? `it runs a version that ${lack}: upgrade it`
    : `it answered 404: the proxy must remove ${prefix} from the path. If it does, this version ${lack}`

/** Why a node refused. Nodes send a short problem (RFC 9457); a proxy in between may send anything. */
const refusalOf = Effect.fnUntraced(
  function* (status: number, address: string, route: Route, body: Stream.Stream<Uint8Array, NoBackup>) {
    if (status === 404) return new NoBackup({ status, problem: whyNotFound(prefixOf(address), route) })
    const text = Buffer.concat(yield* Stream.runCollect(Stream.take(body, 8))).toString()
    const problem = Option.getOrUndefined(decodeProblem(text))?.detail ?? `it answered ${status}`
    return new NoBackup({ status, problem })
  },
)

/** The bytes of the answer from the node at this URL, unchecked. By default that is a backup. */
export const download = (
  address: string,
  options: DownloadOptions,
  route: Route = ofBackups,
): Stream.Stream<Uint8Array, NoBackup> =>
  Stream.unwrap(Effect.map(ask(address, route, options), (response) => {
    const { statusCode = 0 } = response
    const body = NodeStream.fromReadable({ evaluate: () => response, onError: broken })
    return statusCode === 200
      ? Stream.onFirst(body, () => options.onBegun ?? Effect.void)
      : Stream.fromEffect(Effect.flatMap(refusalOf(statusCode, address, route, body), Effect.fail))
  })).pipe(
    Stream.timeoutOrElse({
      duration: options.timeout,
      orElse: () => Stream.fail(new NoBackup({ problem: `it was silent for ${Duration.format(options.timeout)}` })),
    }),
  )

export const answerOf = <A>(
  schema: Schema.Codec<A, unknown>,
  ...request: Parameters<typeof download>
): Effect.Effect<A, NoBackup> =>
  download(...request).pipe(
    Stream.decodeText(),
    Stream.mkString,
    Effect.flatMap((text) => Schema.decodeEffect(Schema.fromJsonString(schema))(text)),
    Effect.catchTag("SchemaError", () => new NoBackup({ problem: "its answer is not that of a node" })),
  )

const percent = (done: number, all: number): string => `${all === 0 ? 100 : Math.floor(100 * done / all)} %`

/**
 * Makes an effect that reports the progress of a reader on standard error. A terminal shows it in one line, until the
 * scope closes. Anything else gets a line at the start, and then one every two seconds.
 */
const progressOf = Effect.fnUntraced(function* (reader: Reader) {
  const clock = yield* Clock.Clock
  const isTerminal = yield* (yield* Stdio.Stdio).stderrIsTerminal
  const [say, everyMs] = isTerminal ? [showProgress, 100] : [printError, 2000]
  yield* Effect.addFinalizer(() => showProgress(""))
  let dueMs = -Infinity
  return Effect.suspend(() => {
    const { bytes, header, parts, slots } = reader
    if (header === undefined || monotonicMs(clock) < dueMs) return Effect.void
    dueMs = monotonicMs(clock) + everyMs
    const { end, node, snapshotEnd, snapshotParts } = header
    const snapshot = snapshotParts === 0 ? "" : `snapshot ${percent(parts, snapshotParts)}, `
    return say(`copying from node ${node}: ${sizeOf(bytes)}, ${snapshot}log ${percent(slots, end - snapshotEnd)}`)
  })
})

// ---------------------------------------------------------------------------------------------------------------------
// Puts a new backup in the place of a file, completely or not at all.

/** The path to replace: that of the file, or of the file that it links to. Refuses anything but an earlier backup. */
export const targetOf = Effect.fnUntraced(
  function* (file: string) {
    const files = yield* FileSystem.FileSystem
    const refuse = (problem: string) => new NotWritten({ file, problem })
    if (!(yield* files.exists(file))) {
      if (file.endsWith("/")) return yield* refuse("it is not the name of a file")
      yield* files.access(dirname(file), { writable: true })
      return file
    }
    const { type } = yield* files.stat(file)
    const holding = type === "Directory" && (yield* files.readDirectory(file)).length > 0
      ? " that holds other files"
      : ""
    if (type !== "File") {
      return yield* refuse(type === "Directory" ? `it is a directory${holding}` : "it is not a regular file")
    }
    const start = yield* (yield* files.open(file)).readAlloc(magic.length)
    if (!Option.isNone(start) && !startsLikeBackup(start.value)) return yield* refuse("it exists, and is not a backup")
    return yield* files.realPath(file)
  },
  Effect.scoped,
  (effect, file) => Effect.catchTag(effect, "PlatformError", notWritten(file)),
)

/** More than the first line of any backup. */
const headerBytes = 4096

/** Refuses to replace the backup of another cluster, which may be the only one. */
const checkSameCluster = Effect.fnUntraced(
  function* (target: string, cluster: Identity.Identity) {
    const files = yield* FileSystem.FileSystem
    if (!(yield* files.exists(target))) return
    const start = yield* (yield* files.open(target)).readAlloc(headerBytes)
    const reader = new Reader()
    // A backup whose first line is damaged is of no use to any cluster.
    if (Option.isSome(start)) yield* Effect.ignore(reader.push(start.value))
    const earlier = reader.header?.cluster
    if (earlier === undefined || Identity.mayBeSame(earlier, cluster)) return
    const [old, own] = [earlier, cluster].map(Identity.describe)
    return yield* new NotWritten({ file: target, problem: `it holds a backup of ${old}, and this one is of ${own}` })
  },
  Effect.scoped,
  (effect, target) => Effect.catchTag(effect, "PlatformError", notWritten(target)),
)

/** Appends bytes to the new file. */
type Append = Pipe["append"]

/**
 * Lets `fill` write a temporary file beside the target, which only its owner can read. If that succeeds, the file is
 * synced and takes the target's name. Otherwise it is removed, also after an interruption.
 */
export const replace = <A, E, R>(
  target: string,
  fill: (append: Append) => Effect.Effect<A, E, R>,
): Effect.Effect<A, E | NotWritten, R | FileSystem.FileSystem> =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const explained = Effect.mapError(notWritten(target))
    const temporary = join(dirname(target), `synod-${crypto.randomUUID().slice(0, 8)}.partial`)
    const file = yield* Effect.acquireRelease(
      explained(files.open(temporary, { flag: "wx", mode: 0o600 })),
      () => Effect.orDie(files.remove(temporary, { force: true })),
    )
    const result = yield* fill((bytes) => explained(file.writeAll(bytes)))
    yield* explained(file.sync)
    yield* explained(files.rename(temporary, target))
    // The new name survives a crash only once the directory is synced.
    yield* explained(Effect.flatMap(files.open(dirname(target)), (directory) => directory.sync))
    return result
  }).pipe(Effect.scoped)

// ---------------------------------------------------------------------------------------------------------------------
// Choosing a node, and copying its backup.

/** No node gave a backup for this file or pipe. */
export const notBackedUp = (target: string | Pipe, problem: string): CommandFailed =>
  failure(`no backup was made${typeof target === "string" ? `, and "${target}" is unchanged` : ""}: ${problem}`)

/** A node that may give a backup. */
export interface Source {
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
const ownSources = Effect.fnUntraced(function* ({ nodes }: ClusterAccess) {
  const client = yield* ReplicatedClient
  const answering = Effect.map(
    client.status,
    (all) =>
      all.flatMap(({ address, status }): ReadonlyArray<Source> =>
        Result.isSuccess(status) && !isRemoved(status.success)
          ? [{ url: urlOf(status.success, address, nodes), status: status.success }]
          : []
      ),
  )
  const atOnce = yield* answering
  // A query waits for a node as long as any command does, and fails with the same errors.
  const sources = atOnce.length > 0 ? atOnce : yield* Effect.andThen(Members.list, answering)
  const latest = Math.max(0, ...sources.map(({ status }) => status.decided))
  return Array.sortWith(sources, ({ status }) => status, bestFirst(latest))
})

/** The cluster at the given addresses, or another partition of its deployment. */
export interface Access extends ClusterAccess {
  readonly partition?: Partition | undefined
}

/** The nodes that may give a backup, best first. The given ones forward to another partition, which may be out of reach. */
export const sourcesOf = Effect.fnUntraced(function* ({ partition, ...access }: Access) {
  const near = yield* ownSources(access)
  if (partition === undefined || near.some(({ status }) => status.cluster?.id === partition.id)) return near
  const far = yield* atPartition(partition, ownSources(access))
  return far.flatMap(({ status }, at) => {
    const by = near[at % near.length]
    return by ? [{ status, url: forwardedTo(by.url, forwardingName(partition.from, status.node)) }] : []
  })
})

/** The URL of a node, with any password that was given for a proxy. It names the node, since a balancer may choose another. */
const urlOf = ({ node }: Status, address: string, nodes: string): string => {
  const isGiven = (url: string) => withoutQuery(withoutSecrets(url)) === withoutQuery(address)
  return forwardedTo(nodes.split(",").map((url) => url.trim()).find(isGiven) ?? address, node)
}

/** Copies the backup of one node, and checks it on the way. */
const copy = Effect.fnUntraced(
  function* ({ status, url }: Source, options: DownloadOptions, append: Append) {
    const reader = new Reader()
    const report = yield* progressOf(reader)
    const take = Effect.fnUntraced(function* (chunk: Uint8Array) {
      yield* reader.push(chunk)
      // Another cluster may have taken over the address since the node gave its status.
      const problem = status.cluster && reader.header && Identity.mismatch(status.cluster, reader.header.cluster)
      if (problem !== undefined) return yield* new NoBackup({ problem })
      yield* Effect.andThen(append(chunk), report)
    })
    yield* Stream.runForEach(download(url, options), take)
    return yield* reader.end
  },
  Effect.scoped,
  Effect.catchTag("InvalidBackup", ({ problem }) => new NoBackup({ problem: `its backup is unusable, as ${problem}` })),
)

/** Copies the backup of one node to the path of a file, or to a pipe. No other node can continue what a pipe has taken. */
export const copyTo = Effect.fnUntraced(function* (target: string | Pipe, source: Source, options: DownloadOptions) {
  const { cluster, node } = source.status
  if (typeof target === "string") {
    if (cluster !== undefined) yield* checkSameCluster(target, cluster)
    return yield* replace(target, (append) => copy(source, options, append))
  }
  let hasBegun = false
  const append: Append = (bytes) => Effect.map(target.append(bytes), () => void (hasBegun = true))
  const outcome = yield* Effect.catchTag(copy(source, options, append), "NoBackup", Effect.succeed)
  if (!(outcome instanceof NoBackup)) return yield* Effect.as(target.sync, outcome)
  if (!hasBegun) return yield* outcome
  const problem = `node ${node} gave only a part: ${outcome.problem}. Discard the output, and back up again`
  return yield* notBackedUp(target, problem)
})

const warnOfDifferences = (status: Status) =>
  differencesOf(status) === 0 ? Effect.void : printError(
    `node ${status.node} differs from another replica, and the backup holds its snapshot: see docs/monitoring.md#replicas-differ`,
  )

export const cure = "Try again when synod status shows a leader. If it never does, copy a stopped node (docs/backup.md)"

/** Asks one node after the other, and all of them again while the timeout lasts. */
export const copyFromAny = Effect.fnUntraced(
  function* (target: string | Pipe, access: Access, options: DownloadOptions) {
    const clock = yield* Clock.Clock
    const deadlineMs = monotonicMs(clock) + Duration.toMillis(access.timeout)
    const said = new Set<string>()
    while (true) {
      const failures: Array<NoBackup> = []
      const sources = yield* sourcesOf(access)
      for (const source of sources) {
        const outcome = yield* Effect.catchTag(copyTo(target, source, options), "NoBackup", Effect.succeed)
        if (!(outcome instanceof NoBackup)) return yield* Effect.as(warnOfDifferences(source.status), outcome)
        const { problem, status } = outcome
        if (status === 403) return yield* notBackedUp(target, problem)
        failures.push(outcome)
        const line = `node ${source.status.node} gave no backup: ${problem}`
        if (!said.has(line)) yield* printError(line)
        said.add(line)
      }
      if (Array.isArrayNonEmpty(failures) && failures.every(({ status }) => status === 404)) {
        const problem = sources.some(({ url }) => prefixOf(url) !== "")
          ? "correct the proxy (docs/proxies.md), or give a node's own address"
          : "upgrade the nodes, or copy a stopped one (docs/backup.md)"
        return yield* notBackedUp(target, problem)
      }
      if (monotonicMs(clock) >= deadlineMs) return yield* notBackedUp(target, `no node gave one. ${cure}`)
      yield* Effect.sleep("250 millis")
    }
  },
)

/** What a backup holds, for programs and for people. `subject` names it for people. */
export const reportOf = (file: string, { bytes, header, sha256 }: Summary, subject: string) => {
  const { cluster: { id: clusterId, name: cluster }, end: logEnd, node, protocol, snapshotEnd, time } = header
  const size = `${counted(logEnd, "slot")} in ${sizeOf(bytes)}`
  return {
    facts: { file, cluster, clusterId, node, protocol, time, snapshotEnd, logEnd, bytes, sha256 },
    line: `${subject} holds cluster ${cluster} as of ${time}: ${size}, from node ${node}`,
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Has every node replace its log with a snapshot.

const ofSnapshots: Route = { method: "POST", path: snapshotPath, lack: "takes no snapshots on request" }

/** A node is silent while it writes its snapshot. */
const minSnapshotTimeout = Duration.minutes(5)

const Stored = Schema.Struct({ snapshotEnd: Schema.Natural })

type Taken = { readonly snapshotEnd: number } | { readonly problem: string }

const takeAt = (url: string, options: DownloadOptions): Effect.Effect<Taken> =>
  Effect.catch(answerOf(Stored, url, options, ofSnapshots), ({ problem }) => Effect.succeed({ problem }))

const takenInWords = (taken: Taken): string =>
  "problem" in taken ? `took no snapshot: ${taken.problem}` : `has a snapshot up to slot ${taken.snapshotEnd}`

/** Asks one node after the other, so that the others serve at full speed. Returns the exit code. */
export const snapshot = Effect.fnUntraced(function* (access: ClusterAccess) {
  const authority = yield* readAuthority(access.authority)
  const options = { ...access, authority, timeout: Duration.max(access.timeout, minSnapshotTimeout) }
  const nodes: Array<Taken & { readonly address: string; readonly node?: string }> = []
  for (const { address, status } of yield* (yield* ReplicatedClient).status) {
    const taken = Result.isFailure(status)
      ? { problem: status.failure.problem }
      : { node: status.success.node, ...yield* takeAt(urlOf(status.success, address, access.nodes), options) }
    nodes.push({ address, ...taken })
  }
  yield* print(nodes, nodes.map((one) => `${one.node ?? one.address} ${takenInWords(one)}`))
  return nodes.some((one) => "problem" in one) ? 1 : 0
})
