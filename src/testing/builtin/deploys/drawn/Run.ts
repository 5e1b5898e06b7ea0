/**
 * Plays a history on a cluster and on its twin. After each event, it reads the table in every order.
 *
 * @module
 */
import { Array as Arr, Equal } from "effect"
import { messageOf } from "../../../../internal/messageOf.ts"
import * as Table from "../../../../model/Table.ts"
import { skippedMs } from "../../../../replicated/machine/limits.ts"
import { Cluster, type Disk, type Outcome } from "./Cluster.ts"
import { Code, functionOf, type Rows } from "./Code.ts"
import { jsonOf } from "./fields.ts"
import { edited, type Event, firstOf, type History, type Version } from "./History.ts"
import {
  demand,
  judgeDeath,
  judgePreflight,
  judgeRead,
  judgeSet,
  Mismatch,
  perform,
  type Read,
  readsAround,
} from "./judge.ts"
import { Twin } from "./Twin.ts"

/** The situations that drawn histories should reach. */
export const historySituations = [
  "a drawn version that could not serve its data",
  "a drawn version that refused some rows",
  "a read that waited for an index",
  "a read that named a row",
  "a read during a migration of a table on the disk",
  "a due row of a drawn service",
  "a backup that was restored and migrated",
] as const

/** Hears of a situation. */
export type Reached = (situation: typeof historySituations[number]) => void

/** Whether an index gets other keys from a function with the same text. A sample may miss that, and then the look at all rows must find it. */
const isHidden = (before: Version, after: Version): boolean =>
  Object.entries(after.indexes).some(([name, index]) => {
    const old = before.indexes[name]
    const hasSameText = old !== undefined && String(functionOf(name, old)) === String(functionOf(name, index))
    return hasSameText && !Equal.equals([old, before.rows[index.field]], [index, after.rows[index.field]])
  })

/** Sets a row, unless its unique key is taken. */
const trySet = (rows: Rows, row: unknown): [Rows, isTaken: boolean] => {
  try {
    return [Table.set(rows, row), true]
  } catch (error) {
    if (error instanceof Table.DuplicateKey) return [rows, false]
    throw error
  }
}

class Run {
  private readonly cluster: Cluster
  private readonly reached: Reached
  private readonly isSlow: boolean
  private twin: Twin
  /** The versions to which the author can go back, the latest first. */
  private earlier: ReadonlyArray<Version> = []
  private backup: { readonly disk: Disk; readonly twin: Twin } | undefined
  /** Whether `preflight` has announced an index. */
  private mayWait = false
  /** The id of the row that was written last. */
  private latest = 0

  constructor(history: History, reached: Reached) {
    this.twin = new Twin(new Code(firstOf(history)))
    this.cluster = new Cluster(this.twin.code, history.isSlow)
    this.isSlow = history.isSlow
    this.reached = reached
    this.cluster.write((state) => [state, undefined])
  }

  play(event: Event): void {
    const { cluster, twin, twin: { code, code: { version } } } = this
    switch (event._tag) {
      case "Put":
        return this.set(code.rowsOf(event), event.id, () => code.rowsOf(event))
      case "Touch":
        return this.touch(event.id)
      case "Remove":
        return this.remove(event.id)
      case "SetState":
        return this.setState(event.n)
      case "Deploy":
        this.deploy(event.edits.reduce(edited, version))
        // A faulty step would fail for rows that its correction has not reached yet, and the twin cannot know which.
        if (event.edits.some(({ _tag }) => _tag === "Correct")) this.earlier = []
        return
      case "GoBack":
        return this.earlier.slice(event.versions - 1, event.versions).forEach((old) => this.deploy(old))
      case "Kill":
        return cluster.restart(event.node, code)
      case "Snapshot":
        return void cluster[event.node].snapshot()
      case "MoveToDisk":
        return cluster[event.node].moveToDisk()
      case "Slice":
        return cluster.slice()
      case "Settle":
        return cluster.settle()
      case "Wait":
        return this.wait()
      case "FailOver":
        return cluster.failOver()
      case "CatchUp":
        return cluster.restart("follower", code, cluster.leader.snapshot())
      case "Backup":
        return void (this.backup = { disk: cluster.leader.disk, twin: twin.deployed(code)[0] })
      case "Restore":
        return this.restore()
    }
  }

  /** Reads the fields beside the table, and the rows around the latest one. */
  look(role: "leader" | "follower"): void {
    const { cluster, twin, twin: { code } } = this
    this.expire()
    for (const read of readsAround(twin, twin.find(code.keyOf(this.latest)) ?? twin.rows.at(-1))) this.read(role, read)
    const outcome = cluster.read(role, (state) => code.fieldsIn(state))
    const found = outcome._tag === "Done" ? outcome.value : undefined
    demand(found === twin.fields, "the fields beside the table differ", () => ({ expected: twin.fields, outcome }))
  }

  /** Reads every row on both nodes, once the upkeep is done. */
  finish(): void {
    this.cluster.settle()
    for (const role of ["leader", "follower"] as const) {
      this.look(role)
      const refused = this.twin.rows.filter(({ text }) => text === undefined)
      this.read(role, { kind: "range", query: {} })
      for (const { key } of refused.length > 0 ? [...refused.slice(0, 5), ...this.twin.rows.slice(-20)] : []) {
        this.read(role, { kind: "getBy", query: { equals: key } })
      }
    }
  }

  private read(role: "leader" | "follower", read: Read): void {
    const { cluster, reached, twin, twin: { code } } = this
    const outcome = cluster.read(role, (state) => perform(read, code.rowsIn(state), code))
    if (this.waits(outcome)) return reached("a read that waited for an index")
    judgeRead(twin, read, outcome)
    if (outcome._tag === "Died") reached("a read that named a row")
    if (cluster.isMigratingOnDisk(role)) reached("a read during a migration of a table on the disk")
  }

  private waits(outcome: Outcome<unknown>): boolean {
    if (outcome._tag !== "Waits") return false
    demand(!this.cluster.isSettled, "a call waits for an index that nobody builds", () => outcome)
    demand(this.mayWait, "preflight has not announced an index", () => outcome)
    return true
  }

  /** Changes the table. Rows that were due have gone before. */
  private write<A>(change: (rows: Rows) => readonly [Rows, A]): Outcome<A> {
    const { code } = this.twin
    const outcome = this.cluster.write((state) => {
      const [rows, result] = change(code.rowsIn(state))
      return [code.stateWith(state, rows), result]
    })
    this.expire()
    return outcome
  }

  /** The handler has values of its own, since a node may take them over. */
  private set(values: ReadonlyArray<unknown>, id: number, own: (rows: Rows) => ReadonlyArray<unknown>): void {
    const { twin } = this
    const outcome = this.write((rows) => Arr.mapAccum(own(rows), rows, trySet))
    this.latest = id
    if (this.waits(outcome)) return
    if (outcome._tag !== "Done") return judgeDeath(twin, values.map((value) => twin.rowOf(value)), outcome.why)
    for (const [value, isTaken] of Arr.zip(values, outcome.value)) {
      const row = twin.rowOf(value)
      judgeSet(twin, row, isTaken)
      if (isTaken) twin.put(row.key, row)
    }
  }

  private touch(id: number): void {
    const { cluster, twin, twin: { code } } = this
    cluster.wait(0)
    this.expire()
    const equals = code.keyOf(id)
    const value = twin.find(equals)?.value
    if (value === undefined) return
    this.set([code.touched(value)], id, (rows) => Array.from(Table.range(rows, { equals }), (row) => code.touched(row)))
  }

  private remove(id: number): void {
    const key = this.twin.code.keyOf(id)
    const outcome = this.write((rows) => [Table.remove(rows, key), undefined])
    demand(outcome._tag === "Done", "a row cannot be removed", () => outcome)
    this.twin.put(key, undefined)
  }

  private setState(n: number): void {
    const { cluster, twin, twin: { code } } = this
    const fields = code.fields.decode(jsonOf(code.version.state, n))
    const outcome = cluster.write((state) => [code.stateWith(fields, code.rowsIn(state)), undefined])
    demand(outcome._tag === "Done", "the fields beside the table cannot be set", () => outcome)
    twin.setState(n)
  }

  /** Removes the rows that the handler of due rows has removed. Until a hidden change is found, it may run for others, in vain. */
  private expire(mayBeEarly = false): void {
    const { cluster, twin } = this
    for (const [key, text] of twin.code.expired.splice(0)) {
      const row = twin.find(key)
      const isDue = row?.text === text && this.isDue(row)
      if (mayBeEarly && !isDue) continue
      demand(isDue, "a row is handled that is not due", () => ({ key, text, nowMs: cluster.nowMs }))
      twin.put(key, undefined)
      this.reached("a due row of a drawn service")
    }
  }

  private isDue(row: Twin["rows"][number]): boolean {
    return ["due", "dueDate"].some((name) => Number(row.positions.get(name)) <= this.cluster.nowMs)
  }

  private wait(): void {
    this.cluster.settle()
    this.cluster.wait(skippedMs + 1000)
    this.expire()
    const left = this.twin.rows.find((row) => row.text !== undefined && this.isDue(row))
    demand(left === undefined, "a due row is not handled", () => left?.key)
  }

  private restore(): void {
    if (this.backup === undefined) return
    const { disk, twin } = this.backup
    const { version } = this.twin.code
    this.twin = twin.deployed(twin.code)[0]
    const serves = this.deploy(version, disk)
    this.earlier = []
    if (serves && version.steps.length > twin.code.version.steps.length) {
      this.reached("a backup that was restored and migrated")
    }
  }

  /** If the version cannot serve, the author goes back to the one before. Returns whether it serves. */
  private deploy(version: Version, backup?: Disk): boolean {
    const { cluster, twin: before } = this
    const code = new Code(version)
    const [twin, verdict] = before.deployed(code)
    const steps = version.steps.length - before.code.version.steps.length
    const said = cluster.preflight(code, backup)
    cluster.start(code, backup)
    const outcome = cluster.begin()
    const serves = outcome._tag === "Done"
    demand(
      verdict !== (serves ? "refuses" : "serves"),
      "a version must serve its data if it can, and only then",
      () => outcome,
    )
    // Preflight has time for a whole sample. So it may refuse a version with which a slow node only refuses some rows.
    const seesMore = this.isSlow && verdict === "either" && said.findings.some(({ kind }) => kind === "unreadable")
    judgePreflight(said, serves && !seesMore ? twin : undefined, steps)
    if (!serves) {
      this.reached("a drawn version that could not serve its data")
      this.mayWait = true
      cluster.start(before.code)
      return false
    }
    if (twin.rows.some(({ text }) => text === undefined)) this.reached("a drawn version that refused some rows")
    this.twin = twin
    this.earlier = [before.code.version, ...this.earlier]
    this.mayWait = seesMore || said.findings.some(({ kind }) => kind === "index")
    if ((this.isSlow || twin.rows.length > 256) && isHidden(before.code.version, version)) {
      cluster.settle()
      this.expire(true)
    }
    if (twin.storeDefaults()) this.write((rows) => [rows, undefined])
    return true
  }
}

/** How a history has failed. */
export interface Failure {
  /** Histories that fail by the same rule show the same bug. */
  readonly rule: string
  readonly message: string
}

/** Plays a history. Returns how the service has differed from its twin, if it has. */
export const check = (history: History, reached: Reached = () => {}): Failure | undefined => {
  let where = "at the start"
  try {
    const run = new Run(history, reached)
    history.events.forEach((event, at) => {
      where = `after event ${at + 1} (${event._tag})`
      run.play(event)
      run.look(at % 2 === 0 ? "follower" : "leader")
    })
    where = "at the end"
    return void run.finish()
  } catch (error) {
    const rule = error instanceof Mismatch ? error.rule : messageOf(error).replace(/\d+/g, "")
    return {
      rule,
      message: `${where}, ${error instanceof Error && !(error instanceof Mismatch) ? error.stack : messageOf(error)}`,
    }
  }
}
