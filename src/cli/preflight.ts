/**
 * Says what a deploy of this program would meet in the data of a cluster. It reads a backup, and changes nothing.
 *
 * @module
 */
import { Data, Effect, Result } from "effect"
import { counted } from "../internal/counted.ts"
import { rest } from "../internal/time/rest.ts"
import * as Log from "../model/Log.ts"
import type { NodeId } from "../model/NodeId.ts"
import { Slot } from "../model/Slot.ts"
import { allPropose } from "../protocols/Claims.ts"
import type { Decided } from "../protocols/log/Engine.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import { type Finding, type Preflight, preflight } from "../replicated/machine/deploy/preflight.ts"
import type { Room } from "../replicated/machine/deploy/room.ts"
import { inSlices } from "../replicated/replica/core.ts"
import { compileAll } from "../replicated/replica/options.ts"
import type { Status } from "../replicated/wire/messages.ts"
import { MaxMemoryBytes } from "../serve/limits.ts"
import * as Services from "../serve/services.ts"
import { fetchBackup } from "./backup/fetch.ts"
import { type Backup, decidedOf, open, temporaryStores } from "./backup/open.ts"
import type { Until } from "./backup/Until.ts"
import type { ClusterAccess } from "./cluster.ts"
import { Extensions } from "./Extensions.ts"
import { Logs } from "./logs.ts"
import { print } from "./output.ts"

/** There was no data to look at, or the program is invalid. */
export class NotChecked extends Data.TaggedError("NotChecked")<{ readonly problem: string }> {
  override get message(): string {
    return `nothing was checked: ${this.problem}`
  }
}

/** A finding as a line of output. */
export const lineOf = ({ fails, service, text }: Finding): string =>
  `${fails ? "FAILS" : "note "}  ${service === null ? "" : `${service}: `}${text}`

const linesOf = ({ findings, services }: Preflight, source: string): ReadonlyArray<string> => {
  const checked = services.map(({ name, rows }) => rows === 0 ? name : `${name} (${counted(rows, "row")})`)
  const isUnreadable = findings.some(({ kind }) => kind === "unreadable")
  const none = isUnreadable ? "this program cannot read its data" : "no data of this program's services"
  return [
    `Checked ${source}: ${checked.join(", ") || none}`,
    ...findings.map(lineOf),
    findings.some(({ fails }) => fails)
      ? "This deploy has not passed the check."
      : "This program can read all of that data.",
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

/** Holds this program's services against the data. */
const inspect = Effect.fnUntraced(function* (node: NodeId, { slots, snapshot: { end, parts } }: Decided, room: Room) {
  const services = Services.including((yield* Extensions).services)
  const program = yield* Effect.mapError(
    Effect.fromResult(compileAll({ id: node, services })),
    ({ problem }) => new NotChecked({ problem }),
  )
  const snapshot = end === 0 ? undefined : { parts, stores: yield* Effect.orDie(temporaryStores()) }
  // A signal is heard only between slices.
  return yield* Effect.orDie(inSlices(preflight(program, snapshot, slots.flat(), room), rest))
})

/** Prints the findings, and returns the exit code. */
const check = Effect.fnUntraced(
  function* ({ cluster, node, protocol, time }: Omit<Backup, "kept">, decided: Decided, room: Room) {
    const { slots, snapshot: { end } } = decided
    const inData = yield* inspect(node, decided, room)
    const runsCalls = (yield* Logs).some((log) => log.name === protocol && allPropose(log))
    const found = runsCalls ? { ...inData, findings: [...inData.findings, ofManyLeaders] } : inData
    yield* print(
      { cluster, time, ...found },
      ({ part }) =>
        linesOf(found, `cluster ${cluster} as of ${time ?? `slot ${end + slots.length}`}`).map(part).join("\n"),
    )
    return found.findings.some(({ fails }) => fails) ? 1 : 0
  },
  Effect.scoped,
)

const explainedAt = (from: string) =>
  Effect.mapError((problem: string) => new NotChecked({ problem: `"${from}": ${problem}` }))

/** Checks against a backup of any kind. */
export const ofBackup = Effect.fnUntraced(function* (from: string, until: Until | undefined) {
  const explained = explainedAt(from)
  const backup = yield* explained(open(from, until))
  return yield* check(backup, yield* explained(decidedOf(backup)), yield* roomOf([]))
}, Effect.scoped)

/** The findings on the disk of a cluster's only node, which has stopped. All that it has accepted counts as decided. */
export const ofSoleNode = Effect.fnUntraced(function* (directory: string) {
  const explained = explainedAt(directory)
  const { kept: { state, ...kept }, ...backup } = yield* explained(open(directory))
  const chosen = Slot.make(Log.endIndex(state.log))
  const decided = yield* explained(decidedOf({ ...backup, kept: { ...kept, state: { ...state, chosen } } }))
  return (yield* inspect(backup.node, decided, yield* roomOf([]))).findings
}, Effect.scoped)

/** Checks against the running cluster. */
export const ofCluster = Effect.fnUntraced(function* (access: ClusterAccess) {
  const { decided, header } = yield* Effect.catchTag(
    fetchBackup(access),
    "NotFetched",
    ({ message }) => new NotChecked({ problem: message }),
  )
  const nodes = (yield* (yield* ReplicatedClient).status).flatMap(({ status }) =>
    Result.isSuccess(status) ? [status.success] : []
  )
  return yield* check({ ...header, cluster: header.cluster.name }, decided, yield* roomOf(nodes))
})
