/**
 * Says what a program would meet in the data of a backup.
 *
 * @module
 */
import { Cause, Exit, Predicate, Struct } from "effect"
import { counted, sizeOf } from "../../../internal/counted.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import type { Range } from "../../../model/Partition.ts"
import type { RowStores } from "../../../model/RowStore.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { toPart, toWriteSet } from "../log/Chain.ts"
import { indexInWords } from "../codec/Placement.ts"
import { CommandMachine } from "../commands/CommandMachine.ts"
import { toBatch } from "../commands/packing.ts"
import { snapshotFirst } from "../commands/results.ts"
import { chooseBy, restoring } from "../engines.ts"
import type { Compiled } from "../service/Procedure.ts"
import { importing } from "../rows/StoredTables.ts"
import type { Watchdog } from "../run/slice.ts"
import * as Image from "../snapshot/Image.ts"
import { costOfRow, type Work } from "../snapshot/Work.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { StateMachine } from "../StateMachine.ts"
import { isRows } from "../stored/Stored.ts"
import type { StoredState } from "../stored/StoredState.ts"
import { type Faults, inspect, type Report, type TableReport } from "./inspect.ts"
import { Meter, offline, type Resources, type Room } from "./room.ts"
import { storedStateOf } from "./Upkeep.ts"

/** One thing that a deploy would meet. */
export interface Finding {
  /** `null` if it concerns the whole log. */
  readonly service: string | null
  readonly kind: "migration" | "index" | "room" | "unserved" | "commands" | "refused" | "collision" | "unreadable"
  /** Whether calls would fail because of it, might get other results, or could no longer reach some rows. */
  readonly fails: boolean
  readonly text: string
  /** Present if the data is unreadable because the key of its actors has changed. No migration mends that. */
  readonly hasOtherKeys?: true
  /** Present if it is about stored rows that the program cannot read. */
  readonly isOfRows?: true
  /** Present if the program lacks the service. */
  readonly isDropped?: true
}

/** What a deploy would meet, and how much was looked at. */
export interface Preflight {
  readonly services: ReadonlyArray<{ readonly name: string; readonly rows: number }>
  readonly findings: ReadonlyArray<Finding>
  /** What the data covers, if it is of one partition among several. */
  readonly partition?: Range & { readonly number: number }
}

type OfService = Omit<Finding, "service">

const listed = ({ first, omitted }: Faults, kind: Finding["kind"], table: string): ReadonlyArray<OfService> =>
  [...first, ...omitted > 0 ? [`… and ${omitted} more in ${table}`] : []]
    .map((text) => ({ kind, fails: true, text }))

const ofTable = ({ collisions, dropped, rebuilt, refused, rows, table }: TableReport): ReadonlyArray<OfService> => [
  ...[
    ...Array.from(rebuilt, (name) => `${indexInWords(name)} of ${table} will be built (${counted(rows, "row")})`),
    ...dropped.map((name) => `${indexInWords(name)} of ${table} will be dropped`),
  ].map((text) => ({ kind: "index", fails: false, text } as const)),
  ...listed(refused, "refused", table).map((finding): OfService => ({ ...finding, isOfRows: true })),
  ...listed(collisions, "collision", table),
]

const ofReport = ({ hasOtherKeys, migrations, obstacle, tables, unnamed }: Report): ReadonlyArray<OfService> =>
  obstacle !== undefined
    ? [{ kind: "unreadable", fails: true, text: obstacle, ...hasOtherKeys && { hasOtherKeys } }]
    : [
      ...migrations.map((name): OfService => ({
        kind: "migration",
        fails: false,
        text: `the migration "${name}" will run; after that, a version without it cannot serve`,
      })),
      ...tables.flatMap(ofTable),
      ...unnamed.map((text): OfService => ({ kind: "unserved", fails: true, text })),
    ]

/** Less is not worth a note. */
const minNotedBytes = 2 ** 20

const ofMemory = ({ memoryBytes }: Room): ReadonlyArray<OfService> =>
  memoryBytes < minNotedBytes ? [] : [{
    kind: "room",
    fails: false,
    text: `its migrations need ${sizeOf(memoryBytes)} of each node's memory for data, and all writes wait for them`,
  }]

/** Old rows stay on a disk for a while after they are rewritten. */
const ofDisk = (grown: number, rewritten: number, left: number): ReadonlyArray<Finding> => {
  const fails = grown > left
  if (grown + rewritten < minNotedBytes && !fails) return []
  const needs = `each node needs about ${sizeOf(Math.max(grown, 0))} more on its disk, and up to ${
    sizeOf(grown + rewritten)
  } meanwhile`
  const has = left === Infinity ? "" : `. The fullest has room for ${sizeOf(left)}`
  const outcome = fails
    ? ", so it would refuse writes, and the work would stop halfway. Delete data first, or give the nodes larger disks"
    : grown + rewritten > left
    ? ", so it may refuse writes at times"
    : ""
  return [{ service: null, kind: "room", fails, text: needs + has + outcome }]
}

/** A snapshot, and a place for the tables that its node had in a store. */
export interface Source {
  readonly parts: Iterable<string>
  readonly stores: RowStores
}

function* restore(machine: StateMachine, { parts: all, stores }: Source): Work<void> {
  const parts = Iterator.from(all)
  const image = Image.decode(parts)
  yield* restoring(machine, image, image.store && (yield* importing(stores, image.store, parts, 2 ** 20)))
}

/** Does to a new machine what a node would do at its start. Returns how many calls it has run again. */
export function* replay(
  machine: StateMachine,
  snapshot: Source | undefined,
  commands: Iterable<unknown>,
): Work<number> {
  if (snapshot === undefined) CommandMachine.start(machine)
  else yield* restore(machine, snapshot)
  let calls = 0
  for (const command of commands) {
    yield costOfRow
    const part = toPart(command)
    if (part === undefined) {
      const batch = toBatch(command)
      if (Exit.isFailure(batch)) throw Cause.squash(batch.cause)
      const source = CommandMachine.of(machine)
      if (source?.apply(batch.value) !== undefined) {
        calls += batch.value.entries.filter(({ _tag }) => _tag === "Call").length
      }
      if (source?.hasEnded === true) yield* source.converting()
    } else {
      chooseBy(machine, part)
      const link = machine.link(part)
      if (link._tag !== "Complete") continue
      machine.install(toWriteSet(part, link.text))
      yield link.text.length
    }
  }
  const source = CommandMachine.of(machine)
  if (source !== undefined) yield* source.converting()
  return calls
}

const ofCommands = (calls: number): Finding => ({
  service: null,
  kind: "commands",
  fails: true,
  text:
    `the log has ${counted(calls, "call")} from an older version of Synod or from many leaders, which this program ` +
    "would run again. Their results cannot be checked, so this deploy is safe only if your services are unchanged " +
    `(docs/upgrading.md). To change them, ${snapshotFirst}`,
})

const converted = "Table.migrate will store a table; after that, a version without the table cannot serve"

const isConverted = ({ obstacle, stored }: StoredState, { codecs }: Compiled): boolean =>
  obstacle === undefined &&
  codecs().tables.some(({ path }) =>
    Predicate.isNotNullish(partAt(stored, path)) && !isRows(partAt(stored, path), "Table")
  )

/** Begins a finding of a service that fails nothing. */
const note = /^note: /

/** Runs a check to its end. Each empty sentence begins a new time limit. */
function* sentencesOf(state: StoredState, check: () => Iterable<string>): Work<ReadonlyArray<string>> {
  let paused: { readonly rest: Iterator<string>; readonly found: Array<string> } | undefined
  const goOn = (): ReadonlyArray<string> | undefined => {
    const { found, rest } = paused ?? { found: [], rest: Iterator.from(check()) }
    // A stop breaks the iterator, so a further try starts over.
    paused = undefined
    for (let step = rest.next(); step.done !== true; step = rest.next()) {
      if (step.value === "") return void (paused = { found, rest })
      found.push(step.value)
    }
    return found
  }
  for (;;) {
    const found = state.underLimit("it", goOn)
    if (found !== undefined) return found
    yield costOfRow
  }
}

/** What the service itself finds. Rows that its Schema refuses make it throw, and so leave the rest unchecked. */
function* ofService(instance: ServiceInstance): Work<ReadonlyArray<OfService>> {
  const { preflight } = instance.service
  if (preflight === undefined) return []
  const state = storedStateOf(instance).migrated()
  try {
    const sentences = yield* sentencesOf(state, () => preflight(state.value, instance.providedSchemas()))
    return sentences.map((text) => ({ kind: "refused", fails: !note.test(text), text: text.replace(note, "") }))
  } catch (error) {
    return [{ kind: "refused", fails: true, text: `its own check has died: ${messageOf(error)}` }]
  }
}

/** A migration or a new index may have to wait for a transaction, and only its home can end that. */
const ofTransactions = ({ nowMs, transactions }: StateMachine, service: string): ReadonlyArray<OfService> =>
  Array.from(transactions.open.values()).flatMap((open) => {
    const { home } = open.ticket
    if (home === null || !open.hasUsed(service) || !open.hasTimedOutAt(nowMs)) return []
    const text = `the transaction ${open.name} is past its timeout, and has no answer from its home "${home.name}". ` +
      "After this deploy, the whole service might wait for it. Bring that cluster back first, or use synod transactions end"
    return [{ kind: "unserved", fails: true, text }]
  })

const changesData = ({ kind }: OfService): boolean => kind === "migration" || kind === "index"

function* ofPlacement(machine: StateMachine, service: Compiled): Work<ReadonlyArray<Finding>> {
  const { ownership } = machine
  const misfits = ownership === undefined ? [] : yield* ownership.inspect(machine, service)
  return misfits.map((misfit) => ({ service: service.name, kind: "unserved", ...misfit }))
}

/** Rows whose keys have another shape only seem to be misplaced, so their service is left out. */
function* ofPlacements(machine: StateMachine, known: ReadonlyArray<Finding>): Work<ReadonlyArray<Finding>> {
  const findings: Array<Finding> = []
  for (const { service } of machine.services.values()) {
    const hasOtherKeys = known.some((finding) => finding.service === service.name && finding.hasOtherKeys)
    if (!hasOtherKeys) findings.push(...yield* ofPlacement(machine, service))
  }
  return findings
}

/** Old commands die again as they did the first time, so it reports no defects. */
export const offlineMachine = (
  program: ReadonlyArray<Compiled>,
  resources: Resources,
): StateMachine => new StateMachine(program, () => {}, () => {}, undefined, undefined, undefined, resources)

/** Holds a program against a snapshot, if there is one, and the commands after it. `room` is what the nodes have. */
export function* preflight(
  program: ReadonlyArray<Compiled>,
  snapshot: Source | undefined,
  commands: Iterable<unknown>,
  room?: Room,
  watchdog?: Watchdog,
): Work<Preflight> {
  const resources = { ...offline(room), watchdog }
  const machine = offlineMachine(program, resources)
  let [grown, rewritten] = [0, 0]
  const [services, findings]: [Array<Preflight["services"][number]>, Array<Finding>] = [[], []]
  try {
    const calls = yield* replay(machine, snapshot, commands)
    if (calls > 0) findings.push(ofCommands(calls))
  } catch (error) {
    return { services, findings: [{ service: null, kind: "unreadable", fails: true, text: messageOf(error) }] }
  }
  for (const [service, { data }] of machine.records) {
    const instance = machine.services.get(service)
    if (data.stored === undefined || (instance !== undefined && instance === machine.owning?.service)) continue
    if (instance === undefined) {
      findings.push({
        service,
        kind: "unserved",
        fails: true,
        text: "this program lacks the service. Its data would be kept, but its calls would fail",
        isDropped: true,
      })
      continue
    }
    const meter = new Meter(room)
    const report = yield* inspect(storedStateOf(instance), true, meter, machine.ownership?.own)
    const needs = report.obstacle === undefined ? meter.needs : { memoryBytes: 0, diskBytes: 0 }
    grown += report.tables.reduce((sum, { rewritten: { after, before } }) => sum + after - before, needs.diskBytes)
    rewritten += report.tables.reduce((sum, { rewritten: { before } }) => sum + before, needs.diskBytes)
    if (isConverted(storedStateOf(instance), instance.service)) {
      findings.push({ service, kind: "migration", fails: false, text: converted })
    }
    services.push({ name: service, rows: report.tables.reduce((sum, { rows }) => sum + rows, 0) })
    const own = report.obstacle === undefined ? yield* ofService(instance) : []
    const found = ofReport(report)
    const waits = found.some(changesData) ? ofTransactions(machine, service) : []
    findings.push(...[...found, ...waits, ...own, ...ofMemory(needs)].map((finding) => ({ service, ...finding })))
  }
  findings.push(...yield* ofPlacements(machine, findings))
  findings.push(...ofDisk(grown, rewritten, resources.allowance.room.diskBytes))
  const own = machine.ownership?.own
  return { services, findings, ...own && { partition: Struct.pick(own, ["number", "from", "to"]) } }
}
