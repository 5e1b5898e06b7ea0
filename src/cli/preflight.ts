/**
 * Says what a deploy of this program would meet in the data of a cluster. It reads a backup, and changes nothing.
 *
 * @module
 */
import { Data, Effect, Result } from "effect"
import { counted } from "../internal/counted.ts"
import { messageOf } from "../internal/messageOf.ts"
import { rest } from "../internal/time/rest.ts"
import { Timers } from "../internal/time/Timers.ts"
import * as Log from "../model/Log.ts"
import { Slot } from "../model/Slot.ts"
import { allPropose } from "../protocols/Claims.ts"
import type { Decided } from "../protocols/log/Engine.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { type Finding, type Preflight, preflight } from "../replicated/machine/deploy/preflight.ts"
import type { Room } from "../replicated/machine/deploy/room.ts"
import { inSlices, watchdogOf } from "../replicated/replica/core.ts"
import { lackOfLayer } from "../replicated/replica/admission/Guards.ts"
import type { Status } from "../replicated/wire/messages.ts"
import { MaxMemoryBytes } from "../serve/limits.ts"
import { singletonsOf } from "../serve/services.ts"
import type { Access } from "./backup.ts"
import { fetchBackup } from "./backup/fetch.ts"
import { type Backup, decidedOf, open, ownProgram, partitionsIn, temporaryStores } from "./backup/open.ts"
import type { Until } from "./backup/Until.ts"
import type { ClusterAccess } from "./cluster.ts"
import { allClusters, atPartition, hasSplit, isPartial, onlyOne } from "./deployment.ts"
import { Extensions } from "./Extensions.ts"
import { Logs } from "./logs.ts"
import { print, printAll, printError } from "./output.ts"

/** There was no data to look at, or the program is invalid. */
export class NotChecked extends Data.TaggedError("NotChecked")<{ readonly problem: string }> {
  override get message(): string {
    return `nothing was checked: ${this.problem}`
  }
}

/** A finding as a line of output. */
export const lineOf = ({ fails, service, text }: Finding): string =>
  `${fails ? "FAILS" : "note "}  ${service === null ? "" : `${service}: `}${text}`

const linesOf = ({ findings, partition, services }: Preflight, source: string): ReadonlyArray<string> => {
  const checked = services.map(({ name, rows }) => rows === 0 ? name : `${name} (${counted(rows, "row")})`)
  const isUnreadable = findings.some(({ kind }) => kind === "unreadable")
  const none = isUnreadable ? "this program cannot read its data" : "no data of this program's services"
  return [
    `Checked ${partition ? `partition ${partition.number}, ` : ""}${source}: ${checked.join(", ") || none}`,
    ...findings.map(lineOf),
  ]
}

const ofManyLeaders: Finding = {
  service: null,
  kind: "commands",
  fails: false,
  text:
    "each node runs its logged calls again, and this check cannot tell whether a handler has changed. If one has, " +
    "follow the steps in docs/many-leaders.md#changing-a-handler",
}

/** This process stands in for a node, so its own memory counts too. */
const roomOf = (nodes: ReadonlyArray<Status>): Effect.Effect<Room> =>
  MaxMemoryBytes.useSync((own) => ({
    memoryBytes: Math.min(own, ...nodes.map(({ mostBytes }) => mostBytes || Infinity)),
    diskBytes: Math.min(
      ...nodes.map(({ diskBytes, mostDiskBytes = Infinity }) => Math.max(0, mostDiskBytes - diskBytes)),
    ),
  }))

/** Fails if no node of this program could start, as far as that shows without running its Layers. */
const checkProgram = Effect.gen(function* () {
  const [{ services, singletons }, context] = [yield* Extensions, yield* Effect.context<never>()]
  const catchAs = (error: unknown) => new NotChecked({ problem: messageOf(error) })
  yield* Effect.try({ try: () => singletonsOf(services, singletons), catch: catchAs })
  const [problem] = services.flatMap((service) => lackOfLayer(service, context) ?? [])
  if (problem !== undefined) return yield* new NotChecked({ problem })
})

/** Holds this program's services against the data. */
const inspect = Effect.fnUntraced(function* ({ slots, snapshot: { end, parts } }: Decided, room: Room) {
  const program = yield* Effect.mapError(ownProgram, ({ problem }) => new NotChecked({ problem }))
  const snapshot = end === 0 ? undefined : { parts, stores: yield* Effect.orDie(temporaryStores()) }
  const watchdog = watchdogOf(yield* Timers)
  // A signal is heard only between slices.
  return yield* Effect.orDie(inSlices(preflight(program, snapshot, slots.flat(), room, watchdog), rest))
})

/** The services that the operator has dropped on purpose. */
type Retired = ReadonlyArray<string>

const excusing = (retired: Retired) => (finding: Finding): Finding => {
  const { isDropped, service, text } = finding
  if (isDropped !== true || service === null) return finding
  return retired.includes(service)
    ? { ...finding, fails: false }
    : { ...finding, text: `${text}. If you have dropped it on purpose, pass --retired ${service}` }
}

/** Prints the findings in one cluster, and returns them. */
const check = Effect.fnUntraced(
  function* ({ cluster, protocol, time }: Omit<Backup, "kept">, decided: Decided, room: Room, retired: Retired) {
    const { slots, snapshot: { end } } = decided
    const inData = yield* inspect(decided, room)
    const runsCalls = (yield* Logs).some((log) => log.name === protocol && allPropose(log))
    const findings = [...inData.findings.map(excusing(retired)), ...runsCalls ? [ofManyLeaders] : []]
    const found = { ...inData, findings }
    yield* print(
      { cluster, time, ...found },
      ({ part }) =>
        linesOf(found, `cluster ${cluster} as of ${time ?? `slot ${end + slots.length}`}`).map(part).join("\n"),
    )
    return found
  },
  Effect.scoped,
)

const cureOfRows = "To read those rows, convert them with Migration.rows, or correct the step that fails for them. " +
  "If a field is only new, make it optional."

/** Prints the verdict, and returns the exit code. */
const conclude = Effect.fnUntraced(function* (all: ReadonlyArray<Preflight>) {
  const failures = all.flatMap(({ findings }) => findings).filter(({ fails }) => fails)
  if (failures.length === 0) return yield* Effect.as(printAll([], "This program can read all of that data."), 0)
  if (failures.some(({ isOfRows }) => isOfRows)) yield* printAll([], cureOfRows)
  return yield* Effect.as(printAll([], "This deploy has not passed the check."), 1)
})

const explainedAt = (from: string) =>
  Effect.mapError((problem: string) => new NotChecked({ problem: `"${from}": ${problem}` }))

/** Checks against a backup of any kind. */
export const ofBackup = Effect.fnUntraced(function* (from: string, until: Until | undefined, retired: Retired) {
  yield* checkProgram
  const explained = explainedAt(from)
  const checkOne = Effect.fnUntraced(function* (partition: number | undefined) {
    const backup = yield* explained(open(from, until, partition))
    return yield* check(backup, yield* explained(decidedOf(backup)), yield* roomOf([]), retired)
  }, Effect.scoped)
  const all = yield* Effect.forEach(yield* explained(partitionsIn(from)), checkOne)
  if (isPartial(all.map(({ partition }) => partition))) yield* printError(onlyOne)
  return yield* conclude(all)
})

/** The findings on the disk of a cluster's only node, which has stopped. All that it has accepted counts as decided. */
export const ofSoleNode = Effect.fnUntraced(function* (directory: string) {
  const explained = explainedAt(directory)
  const { kept: { state, ...kept }, ...backup } = yield* explained(open(directory))
  const chosen = Slot.make(Log.endIndex(state.log))
  const decided = yield* explained(decidedOf({ ...backup, kept: { ...kept, state: { ...state, chosen } } }))
  return (yield* inspect(decided, yield* roomOf([]))).findings
}, Effect.scoped)

const ofRunning = Effect.fnUntraced(function* (access: Access, retired: Retired) {
  const { decided, header } = yield* Effect.catchTag(
    fetchBackup(access),
    "NotFetched",
    ({ message }) => new NotChecked({ problem: message }),
  )
  const nodes = (yield* atPartition(access.partition, ReplicatedClient.use(({ status }) => status))).flatMap((
    { status },
  ) => Result.isSuccess(status) ? [status.success] : [])
  return yield* check({ ...header, cluster: header.cluster.name }, decided, yield* roomOf(nodes), retired)
})

/** Checks against the running cluster, one partition after the other. */
export const ofCluster = Effect.fnUntraced(function* (access: ClusterAccess, retired: Retired) {
  yield* checkProgram
  const all = yield* Effect.forEach(yield* allClusters, (partition) => ofRunning({ ...access, partition }, retired))
  if (isPartial(all.map(({ partition }) => partition))) return yield* Effect.fail(new Error(hasSplit))
  return yield* conclude(all)
})
