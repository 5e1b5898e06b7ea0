/**
 * Shows the status of every node and partition, with warnings about clocks, versions and members without a vote.
 *
 * @module
 */
import { Array, Effect, Result, Struct } from "effect"
import { majority } from "../model/Quorum.ts"
import * as View from "../model/View.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import type { NodeStatus } from "../replicated/client/ReplicatedClientService.ts"
import { withCommands } from "../replicated/machine/log/ClusterVersion.ts"
import { maxAheadMs } from "../replicated/wire/limits.ts"
import type { Status } from "../replicated/wire/messages.ts"
import { lackOf } from "../replicated/wire/wording.ts"
import { cellsOf, columns, notesOf, withLoad } from "../serve/console/page/partitions.ts"
import { reportOf } from "../partitions/operator/splits.ts"
import { summaryOf, survey, type Surveyed } from "../partitions/operator/survey.ts"
import { failure } from "./failure.ts"
import { print, printAll, printError } from "./output.ts"
import { tableOf } from "./table.ts"

/** Warns if two clocks are too far apart for a cluster whose nodes may lie. A slow answer causes none. */
export const warningOfClocks = (nodes: ReadonlyArray<NodeStatus>): string | undefined => {
  const clocks = nodes.flatMap(({ aheadMs, status }) =>
    aheadMs !== undefined && Result.isSuccess(status) ? [{ node: status.success.node, ...aheadMs }] : []
  )
  const [fast] = clocks.toSorted((one, other) => other.least - one.least)
  const [slow] = clocks.toSorted((one, other) => one.most - other.most)
  if (fast === undefined || slow === undefined || fast.least - slow.most <= maxAheadMs) return undefined
  return `the clock of ${fast.node} is at least ${Math.floor(fast.least - slow.most)} ms ahead of that of ` +
    `${slow.node}, and nodes refuse batches that are over ${maxAheadMs} ms ahead: set the clocks, for example with NTP`
}

/** The table of which nodes run which version, with its head. Nodes too old to say share the last row. */
export const rowsOfVersions = (
  nodes: ReadonlyArray<Pick<Status, "services" | "unserved"> & { readonly node: string }>,
): ReadonlyArray<ReadonlyArray<string>> => {
  const names = Array.dedupe(nodes.flatMap(({ services = [] }) => services.map(({ name }) => name))).sort()
  const rows = names.flatMap((service) => {
    const running = nodes.flatMap(({ node, services, unserved }) =>
      services === undefined ? [] : [{
        node: unserved?.includes(service) ? `${node} (cannot serve it)` : node,
        version: services.find(({ name }) => name === service)?.version ?? "not installed",
      }]
    )
    return Array.dedupe(running.map(({ version }) => version)).map((version) => [
      service,
      version,
      running.flatMap((one) => one.version === version ? [one.node] : []).join(", "),
    ])
  })
  const older = nodes.flatMap(({ node, services }) => services === undefined ? [node] : [])
  const unknown = older.length === 0 ? [] : [["(all)", "unknown", older.join(", ")]]
  return rows.length === 0 ? [] : [["service", "version", "nodes"], ...rows, ...unknown]
}

/** The rows of a table of migrations and index builds, with its head. Each is shown as far as any node has seen it come. */
export const rowsOfProgress = (
  nodes: ReadonlyArray<Pick<Status, "progress">>,
): ReadonlyArray<ReadonlyArray<string>> => {
  const all = nodes.flatMap(({ progress = [] }) => progress).toSorted((a, b) => b.done - a.done)
  const rows = Array.dedupeWith(all, (a, b) => a.service === b.service && a.table === b.table && a.work === b.work)
    .map(({ done, rows, service, table, work }) => [service, table, work, `${done} of ${rows}`])
  return rows.length === 0 ? [] : [["service", "table", "under way", "rows done"], ...rows]
}

/** A warning for each service that the nodes run in different versions, given the rows of their table. */
export const warningsOfVersions = (
  [_head, ...rows]: ReadonlyArray<ReadonlyArray<string>>,
  allPropose = false,
): ReadonlyArray<string> => {
  const effect = allPropose
    ? "Each node runs its own, and stops if its results differ (docs/many-leaders.md#changing-a-handler)."
    : "Calls get the leader's version until you finish the deploy."
  const names = rows.map(([service]) => service)
  return Array.dedupe(names.filter((name, at) => names.indexOf(name) < at)).map((name) =>
    `The nodes run different versions of service "${name}". ${effect}`
  )
}

/** A node on an empty disk may know only the first view. */
const latestView = (answers: ReadonlyArray<Pick<Status, "view">>): View.View | undefined =>
  answers.flatMap(({ view }) => view === undefined ? [] : [view]).toSorted((a, b) => b.number - a.number)[0]

/** Warns if too few members answer. While they know a leader, the others may only be out of this client's reach. */
const warningOfMajority = (answers: ReadonlyArray<Status>): string | undefined => {
  const latest = latestView(answers)
  if (latest === undefined) return undefined
  const members = View.namesOf(latest.members)
  const silent = members.filter((member) => !answers.some(({ node }) => node === member))
  const isLed = answers.some(({ leader, node }) => members.includes(node) && leader !== null)
  if (isLed || members.length - silent.length >= majority(members.length).phase2) return undefined
  return `No majority of the ${members.length} members answers, and no leader is known, so writes and current reads fail. ` +
    `Start or reconnect ${silent.join(", ")}. If that is impossible, see docs/members.md#the-last-resort.`
}

/** The advice for the members among these nodes that have no vote; `undefined` if there is none to give. */
export const adviceOnVotes = (
  answers: ReadonlyArray<Pick<Status, "decided" | "node" | "view" | "votes" | "warnings">>,
): string | undefined => {
  const latest = latestView(answers)
  if (latest === undefined) return undefined
  const members = View.namesOf(latest.members)
  // A member that its peers refuse has no vote either. Its warning names the cure for that.
  if (answers.some(({ node, votes, warnings }) => members.includes(node) && !votes && warnings.length > 0)) {
    return undefined
  }
  const waiting = members.filter((member) => answers.some(({ node, votes }) => node === member && !votes))
  const names = waiting.join(", ")
  if (waiting.length === 0) return undefined
  if (waiting.length === 1) {
    return `${names} has no vote until every other member has answered it, and it has caught up. ` +
      "Start the members that are down."
  }
  const wait = `${names} have no vote until every other member has answered them. Start the members that are down.`
  // Then there is no survivor to recover from, unless it is one of those that do not answer.
  if (answers.every(({ decided }) => decided === 0)) {
    if (!members.every((member) => answers.some(({ node }) => node === member))) return wait
    return `${names} have no vote, and no member holds any data. If this lasts, a disk was lost before the cluster ` +
      "began: start all nodes on empty directories with --disk new. If it has served before, restore a backup instead."
  }
  const cure = members.length - waiting.length >= majority(members.length).phase2
    ? "run synod members replace NAME NAME=ADDRESS for each"
    : "see synod members recover --help"
  return `${wait} If all run and this lasts, these wait for each other, because each may have lost its disk: ${cure}.`
}

/** None of the nodes reported its status. The `refused` ones run, but are of another cluster or do not take the token. */
const whyNoneAnswers = (nodes: ReadonlyArray<NodeStatus>): string => {
  const refused = nodes.filter(({ isRefused }) => isRefused).length
  if (refused === 1) return "one node runs, but cannot be used, for the reason above"
  if (refused > 1) return `${refused} nodes run, but none can be used, for the reasons above`
  return `none of the ${nodes.length} nodes answered, for the reasons above: start them, or give their addresses by --nodes (SYNOD_NODES)`
}

const mebibytes = (bytes: number): string => `${(bytes / 1024 / 1024).toFixed(1)} MiB`

/** A node's answer. `lag` is the number of slots that are decided somewhere but not applied here. */
type Answer = Status & { readonly address: string; readonly lag: number }

/** The cell of a node in each column. */
const nodeColumns: Readonly<Record<string, (answer: Answer) => string | number>> = {
  node: ({ node }) => node,
  address: ({ address }) => address,
  leader: ({ allPropose, leader }) =>
    allPropose ? leader === null ? "no quorum" : "all propose" : leader ?? "none known",
  under: ({ reign }) => reign,
  votes: ({ node, view, votes }) =>
    view !== undefined && !View.lists(view, node) ? "removed" : votes ? "yes" : "not yet",
  log: ({ decided, first }) => `${first} to ${decided}`,
  applied: ({ applied }) => applied,
  lag: ({ lag }) => lag,
  snapshot: ({ snapshotEnd: end, snapshotLength }) => end === 0 ? "none" : `to ${end}, ${mebibytes(snapshotLength)}`,
  "on disk": ({ diskBytes }) => mebibytes(diskBytes),
  full: ({ diskBytes, keptBytes, mostBytes, mostDiskBytes = Infinity }) =>
    mostBytes === 0 ? "unknown" : `${Math.round(100 * Math.max(keptBytes / mostBytes, diskBytes / mostDiskBytes))} %`,
  sessions: ({ sessions }) => sessions,
  version: ({ version }) => version === "" ? "unknown" : version,
  view: ({ view }) => view === undefined ? "fixed" : `${view.number}, ${view.protocol}`,
  formats: ({ allPropose, formats, rules }) =>
    `${formats === undefined ? "" : `disk ${formats.disk || "unknown"}, image ${formats.image}, `}rules ${rules}` +
    (allPropose ? ` (uses ${withCommands})` : ""),
  cluster: ({ cluster }) => cluster === undefined ? "unknown" : `${cluster.name}, ${cluster.id ?? "no id yet"}`,
}

const head = Object.keys(nodeColumns)

const rowOf = ({ address, isRefused, status }: NodeStatus, decided: number): ReadonlyArray<string> => {
  if (Result.isFailure(status)) return [isRefused === true ? "refused" : "no answer", address]
  const answer = { ...status.success, address, lag: decided - status.success.applied }
  return Object.values(nodeColumns).map((cellOf) => `${cellOf(answer)}`)
}

/** The exit code if replicas differ. It is not 1, which scripts take to mean that the cluster is down. */
const replicasDiffer = 2

/** What to print about one cluster. If there are several, the name of a node begins with its partition. */
const partOf = (surveyed: Surveyed) => {
  const { entry, nodes } = surveyed
  const [prefix, heading] = entry === undefined ? ["", ""] : [`${entry.number}/`, `Partition ${entry.number}: `]
  const answers = Array.getSuccesses(nodes.map(({ status }) => status))
  const decided = Math.max(0, ...answers.map(({ decided }) => decided))
  const advice = [warningOfClocks(nodes), warningOfMajority(answers), adviceOnVotes(answers)]
  return {
    answers: answers.map((status) => ({ ...status, node: prefix + status.node })),
    rows: nodes.map((node) => rowOf(node, decided)).map(([name, ...cells]) => [prefix + name, ...cells]),
    progress: rowsOfProgress(answers).map((row, at) => at === 0 ? row : row.with(0, prefix + row[0])),
    data: nodes.map(({ address, status }) =>
      Result.isSuccess(status)
        ? { address, ...Struct.omit(status.success, ["_tag", "id", "traffic"]), lag: decided - status.success.applied }
        : { address, problem: status.failure.problem, ...entry && { partition: { number: entry.number } } }
    ),
    advice: [
      ...advice.flatMap((words) => words === undefined ? [] : [heading + words]),
      ...Array.fromNullishOr(summaryOf(surveyed)).flatMap(notesOf),
    ],
  }
}

/** Prints the status of every node of every partition, and returns the exit code. Fails at the end if none answered. */
export const status = Effect.gen(function* () {
  const all = yield* survey(yield* ReplicatedClient)
  const [nodes, parts] = [all.flatMap(({ nodes }) => nodes), all.map(partOf)]
  const answers = parts.flatMap(({ answers }) => answers)
  const versions = rowsOfVersions(answers)
  const tables = [[head, ...parts.flatMap(({ rows }) => rows)], versions, ...parts.map(({ progress }) => progress)]
  const problems = nodes.flatMap(({ status }) => Result.isFailure(status) ? [status.failure.problem] : [])
  yield* print(
    parts.flatMap(({ data }) => data),
    ({ part }) =>
      tables.flatMap((rows) => rows.length === 0 ? [] : [tableOf(rows, part)])
        .toSpliced(1, 0, ...problems.map(part)).join("\n\n"),
  )
  for (const { diskBytes, keptBytes, mostBytes, mostDiskBytes = Infinity, node, warnings } of answers) {
    if (mostBytes > 0 && keptBytes >= mostBytes) yield* printError(`${node}: it is full; ${lackOf({}).cure}`)
    if (diskBytes >= mostDiskBytes) yield* printError(`${node}: its disk is full; ${lackOf({ isDisk: true }).cure}`)
    for (const warning of warnings) yield* printError(`${node}: ${warning}`)
  }
  const allPropose = answers.some(({ allPropose }) => allPropose)
  for (const warning of warningsOfVersions(versions, allPropose)) yield* printError(warning)
  for (const { advice } of parts) yield* Effect.forEach(advice, printError)
  if (answers.length === 0) return yield* failure(whyNoneAnswers(nodes))
  const differ = answers.some(({ divergences }) => divergences?.[0] !== undefined)
  const hasWrongProgram = all.some((one) => summaryOf(one)?.state === "wrong program")
  return differ ? replicasDiffer : hasWrongProgram || parts.some(({ answers }) => answers.length === 0) ? 1 : 0
})

/** Prints the partitions with their load during one second. Returns the exit code, which is 1 unless all serve. */
export const partitions = Effect.gen(function* () {
  const client = yield* ReplicatedClient
  const read = Effect.map(survey(client), (all) => all.flatMap((one) => summaryOf(one) ?? []))
  const before = yield* read
  // This fails with the reason.
  if (before.length === 0) yield* reportOf(client)
  const all = withLoad(before, yield* Effect.delay(read, "1 second"))
  yield* printAll(all, tableOf([columns().map((name) => name.toLowerCase()), ...all.map(cellsOf)]))
  yield* Effect.forEach(all.flatMap(notesOf), printError)
  return all.length > 0 && all.every(({ state }) => state === "serving") ? 0 : 1
})
