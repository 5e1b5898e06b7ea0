/**
 * Keeps an archive up to date. Three loops run side by side, so that none waits for another:
 *
 * - one copies the log from any node that a quorum confirms;
 * - one copies a base whenever one is due, and removes old files;
 * - one tells all nodes how far the archive has come, so that each keeps the slots after that.
 *
 * @module
 */
import { Clock, Duration, Effect, Result, type Stdio } from "effect"
import type { NotWritten } from "../../internal/files.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import * as Identity from "../../model/Identity.ts"
import { Slot } from "../../model/Slot.ts"
import { latestMsOf } from "../../serve/backup/format.ts"
import type { Confirmation, Page, Position, Progress } from "../../serve/backup/pages.ts"
import type { Summary } from "../../serve/backup/Reader.ts"
import { NoBackup } from "../backup.ts"
import { type CommandFailed, failure } from "../failure.ts"
import { print, printError } from "../output.ts"
import type { Archive } from "./Archive.ts"
import { coveredBy, fileName, iso } from "./Manifest.ts"

/** The follower cannot go on without its operator. */
export const notFollowed = (problem: string): CommandFailed => failure(`cannot follow the cluster: ${problem}`)

/** A node, as a follower uses it. */
export interface Node {
  readonly name: string
  /** As of its last status. */
  readonly cluster: Identity.Identity | undefined
  readonly decided: number
  /** Whether its log holds calls, which a restore runs again. */
  readonly allPropose?: boolean | undefined
  readonly page: (position: Position) => Effect.Effect<Page, NoBackup>
  readonly note: (progress: Progress) => Effect.Effect<{ readonly decided: number }, NoBackup>
}

/** A cluster, as a follower uses it. */
export interface Cluster {
  /** The nodes that have answered lately, best first. */
  readonly nodes: () => ReadonlyArray<Node>
  /** Writes a backup to this file. */
  readonly backUp: (file: string) => Effect.Effect<Summary, Error>
}

const now = Effect.map(Clock.currentTimeMillis, Math.floor)

const pause = Effect.sleep("500 millis")

/** How long to wait for a silent node, which may have the slots that the others have dropped. */
const gapAfterMs = 10_000

/** How often to repeat a warning. */
const warnEveryMs = 60_000

/** Clocks that differ by more get a warning. */
const maxSkewMs = 1000

/** The HTTP statuses that stand for two of the follower's own findings. */
const [conflict, gone] = [409, 410]

/** Whether asking again cannot help. */
const isFinal = ({ status }: NoBackup): boolean => status === 401 || status === 403 || status === conflict

const foreign = (problem: string) =>
  new NoBackup({ status: conflict, problem: `${problem}; follow it into a new directory` })

const unconfirmed = () => new NoBackup({ problem: "no quorum confirms that it is up to date" })

/** Says each problem once, with the nodes that have it. */
const inWords = (failures: Iterable<readonly [node: string, NoBackup]>): string =>
  Array.from(
    Map.groupBy(failures, ([, { problem }]) => problem),
    ([problem, all]) =>
      `${all.length === 1 ? "node" : "each of the nodes"} ${all.map(([node]) => node).join(", ")}: ${problem}`,
  ).join(". ")

/** What the loops share. */
interface Run {
  readonly archive: Archive
  readonly cluster: Cluster
  readonly startedMs: number
  /** Prints a line, unless one on that topic was printed a short while ago. */
  readonly warn: (topic: string, line: string) => Effect.Effect<void, never, Stdio.Stdio>
  /** The node that gave the last page. */
  source: string | undefined
  /** The oldest confirmation whose slots have not all arrived. */
  awaited: Confirmation | null
  /** A base must hold the slots below this. They are calls, and their node may have come back with other handlers. */
  oldCallsEnd: number
}

const say = (event: object, line: string) => print(event, [line])

// ---------------------------------------------------------------------------------------------------------------------
// Progress.

const progressOf = ({ archive: { manifest }, startedMs }: Run): Progress => {
  const untilMs = coveredBy(manifest).at(-1)?.span.untilMs ?? startedMs
  const { current, id, past } = manifest
  return { archive: id, from: Slot.make(current.end), untilMs, gaps: past.length }
}

const ownNodes = ({ archive, cluster }: Run): ReadonlyArray<Node> =>
  cluster.nodes().filter((node) =>
    node.cluster === undefined || Identity.mayBeSame(archive.manifest.cluster, node.cluster)
  )

/** A silent node does not hold up the next report to the others. */
const report = Effect.fnUntraced(function* (run: Run) {
  while (true) {
    for (const { note } of ownNodes(run)) yield* Effect.forkChild(Effect.ignore(note(progressOf(run))))
    yield* pause
  }
})

/** Begins a stretch at a slot that all nodes keep. */
const begin = Effect.fnUntraced(function* (run: Run) {
  const nodes = ownNodes(run)
  const from = Slot.make(Math.max(run.archive.manifest.current.end, ...nodes.map(({ decided }) => decided)))
  const ask = ({ name, note }: Node) =>
    Effect.result(Effect.mapError(note({ ...progressOf(run), from }), (refusal) => [name, refusal] as const))
  const answers = yield* Effect.forEach(nodes, ask, { concurrency: "unbounded" })
  const refusals = answers.filter(Result.isFailure).map(({ failure }) => failure)
  const isRefused = refusals.some(([, refusal]) => isFinal(refusal) || refusal.status === 404)
  if (isRefused && refusals.length === nodes.length) return yield* notFollowed(inWords(refusals))
  yield* run.archive.beginAt(Math.max(from, ...answers.filter(Result.isSuccess).map(({ success }) => success.decided)))
  run.awaited = null
})

// ---------------------------------------------------------------------------------------------------------------------
// The log.

/** Why a page does not continue the archive; `undefined` if it does. */
const faultOf = ({ manifest: { cluster, current } }: Archive, page: Page): NoBackup | undefined => {
  const problem = Identity.mismatch(cluster, page.cluster)
  if (problem !== undefined) {
    return Identity.mayBeSame(cluster, page.cluster) ? new NoBackup({ problem }) : foreign(problem)
  }
  if (page.before !== null && current.last !== null && page.before !== current.last) {
    return foreign(
      `its slot ${current.end - 1} differs from that in the directory, so the cluster has gone back to older disks`,
    )
  }
  if (page.confirmed === null || page.confirmed.end >= current.end) return undefined
  return foreign("its log ends before that in the directory, so the cluster has gone back to older disks")
}

/** The times in the page hold by the node's clock and by ours, so one wrong clock cannot make the archive claim too much. */
const nextPage = Effect.fnUntraced(function* ({ archive: { manifest: { current, id } }, warn }: Run, node: Node) {
  const askedMs = yield* now
  const { confirmed, sentMs, ...page } = yield* node.page({ archive: id, from: Slot.make(current.end) })
  const answeredMs = yield* now
  if (sentMs < askedMs - maxSkewMs || sentMs > answeredMs + maxSkewMs) {
    yield* warn(
      "clock",
      `node ${node.name} has the time ${iso(sentMs)}, and this machine ${iso(answeredMs)}: set the clocks`,
    )
  }
  return {
    ...page,
    confirmed: confirmed && { ...confirmed, timeMs: Math.min(confirmed.timeMs, askedMs) },
    sentMs: Math.max(sentMs, answeredMs),
  } satisfies Page
})

/** Copies the next page from a node, and returns whether more slots wait. Even a node that is cut off may have some. */
const copyPage = Effect.fnUntraced(function* (run: Run, node: Node) {
  const { archive, archive: { manifest: { current } } } = run
  const page = yield* nextPage(run, node)
  const { confirmed, slots } = page
  yield* faultOf(archive, page) ?? Effect.void
  // No base could end a gap before a quorum is back, and its nodes may have the slots.
  if (slots === null && confirmed === null) return yield* unconfirmed()
  if (slots === null) return yield* new NoBackup({ status: gone, problem: `it no longer has slot ${current.end}` })
  const end = current.end + slots.length
  const reached = [confirmed, run.awaited].find((one) => one !== null && one.end <= end)
  run.awaited = [run.awaited, confirmed].find((one) => one !== null && one.end > end) ?? null
  yield* archive.append({ ...page, slots }, reached?.timeMs ?? current.untilMs)
  if (confirmed === null) return yield* unconfirmed()
  if (run.source !== node.name) {
    if (node.allPropose) run.oldCallsEnd = confirmed.end
    yield* say(
      { event: "reading", node: node.name, slot: current.end },
      `Reading the log of node ${node.name} from slot ${current.end}`,
    )
  }
  run.source = node.name
  return end < confirmed.end
})

/** Asks one node after the other. Returns whether more slots wait, or why each node gave none. */
const copyFromAny = Effect.fnUntraced(function* (run: Run) {
  const isSource = ({ name }: Node) => Number(name === run.source)
  const failures = new Map<string, NoBackup>()
  for (const node of run.cluster.nodes().toSorted((a, b) => isSource(b) - isSource(a))) {
    const outcome = yield* Effect.catchTag(copyPage(run, node), "NoBackup", Effect.succeed)
    if (!(outcome instanceof NoBackup)) return outcome
    failures.set(node.name, outcome)
  }
  run.source = undefined
  return failures
})

/** Copies the log until no node has the next slot. */
const copyLog = Effect.fnUntraced(function* (run: Run) {
  const clock = yield* Clock.Clock
  let servedMs = monotonicMs(clock)
  while (true) {
    const outcome = yield* copyFromAny(run)
    if (outcome instanceof Map) {
      const failures = [...outcome.values()]
      const problem = inWords(outcome)
      const isOverdue = monotonicMs(clock) - servedMs >= gapAfterMs
      const isSettled = (holds: (failure: NoBackup) => boolean) =>
        failures.some(holds) && (isOverdue || failures.every(holds))
      if (isSettled(({ status }) => status === gone)) return
      if (isSettled(isFinal)) return yield* notFollowed(problem)
      yield* run.warn("log", `the directory stands still at ${iso(progressOf(run).untilMs)}: ${problem}`)
    } else servedMs = monotonicMs(clock)
    if (outcome !== true) yield* pause
  }
})

// ---------------------------------------------------------------------------------------------------------------------
// Bases.

const copyBase = Effect.fnUntraced(function* ({ archive, cluster }: Run) {
  const askedMs = yield* now
  const { bytes, header } = yield* cluster.backUp(archive.incoming)
  const problem = Identity.mismatch(archive.manifest.cluster, header.cluster)
  if (problem !== undefined) return yield* Effect.fail(new Error(problem))
  const timeMs = Math.max(latestMsOf(header), askedMs)
  const [{ end: logEnd, node }, time] = [header, iso(timeMs)]
  yield* archive.addBase({ end: logEnd, timeMs, bytes })
  yield* say(
    { event: "base", node, time, logEnd, bytes },
    `Copied a base as of ${time}, with the slots below ${logEnd}`,
  )
})

/** Only while a node serves the log, which shows that the cluster still has the archive's history. */
const copyBases = Effect.fnUntraced(function* (run: Run) {
  const { archive, warn } = run
  while (true) {
    const damage = yield* archive.prune
    if (damage !== undefined) yield* warn(damage, `${damage}. Older files stay in its place: run synod backup verify`)
    const lost = yield* archive.lost
    if (lost !== undefined) {
      yield* warn(lost, `${lost} is missing or damaged, so a new base follows: run synod backup verify`)
    }
    const hasOldCalls = archive.manifest.current.bases.every(({ end }) => end < run.oldCallsEnd)
    if (run.source !== undefined && (lost !== undefined || hasOldCalls || archive.isBaseDue)) {
      yield* Effect.catch(
        copyBase(run),
        ({ message }) =>
          Effect.andThen(warn("base", `a base is due, and has failed: ${message}`), Effect.sleep("5 seconds")),
      )
    }
    yield* Effect.sleep("100 millis")
  }
})

// ---------------------------------------------------------------------------------------------------------------------
// All together.

const reportGap = Effect.fnUntraced(function* (run: Run) {
  const { from: slot, untilMs } = progressOf(run)
  const from = iso(untilMs)
  yield* printError(
    `Warning: a gap begins at ${from}, because no node has slot ${slot} any more. No moment in it can be restored`,
  )
  yield* say({ event: "gap", from, slot }, "Copying a new base to end the gap")
})

/** Follows a cluster until it is interrupted. */
export const follow: (
  archive: Archive,
  cluster: Cluster,
) => Effect.Effect<never, CommandFailed | NotWritten, Stdio.Stdio> = Effect.fnUntraced(function* (archive, cluster) {
  const clock = yield* Clock.Clock
  const warnedMs = new Map<string, number>()
  const warn: Run["warn"] = Effect.fnUntraced(function* (topic, line) {
    if (monotonicMs(clock) - (warnedMs.get(topic) ?? -Infinity) < warnEveryMs) return
    warnedMs.set(topic, monotonicMs(clock))
    yield* printError(`Warning: ${line}`)
  })
  const startedMs = yield* now
  const run: Run = { archive, cluster, warn, startedMs, source: undefined, awaited: null, oldCallsEnd: 0 }
  const { directory, manifest: { cluster: { name }, current, id, keepMs } } = archive
  for (const file of [...archive.added, ...archive.unlisted]) {
    const fate = archive.added.includes(file)
      ? "That file is listed from now on"
      : "To keep that file, move it elsewhere"
    yield* warn(file, `${fileName} does not list ${file}, so it may be an older copy. ${fate}`)
  }
  if (current.bases.length === 0) yield* begin(run)
  yield* say(
    { event: "started", directory, archive: id, cluster: name, keepMs },
    `${directory} is archive ${id} of cluster ${name}, and keeps ${Duration.format(Duration.millis(keepMs))}`,
  )
  while (true) {
    yield* Effect.raceAllFirst([report(run), copyLog(run), copyBases(run)])
    yield* Effect.andThen(reportGap(run), begin(run))
  }
})
