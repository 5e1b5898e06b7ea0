/**
 * The state machines of a leader and a follower, with their snapshots, logs and stores. It drives them directly, since a network
 * would add nothing to what they compute.
 *
 * @module
 */
import { Clock, Effect, type Schema } from "effect"
import { invariant, violated } from "../../../../internal/invariant.ts"
import { InHeap } from "../../../../model/table/Contents.ts"
import { type Answer, Call, type Entry, Open } from "../../../../replicated/machine/Batch.ts"
import { toCommands, toPart, toWriteSet } from "../../../../replicated/machine/log/Chain.ts"
import { withWriteSets } from "../../../../replicated/machine/log/ClusterVersion.ts"
import { inspect } from "../../../../replicated/machine/deploy/inspect.ts"
import { type Preflight, preflight } from "../../../../replicated/machine/deploy/preflight.ts"
import { offline, type Resources } from "../../../../replicated/machine/deploy/room.ts"
import { storedStateOf } from "../../../../replicated/machine/deploy/Upkeep.ts"
import type { Evaluation } from "../../../../replicated/machine/Evaluator.ts"
import type { LeaderEvaluator } from "../../../../replicated/machine/LeaderEvaluator.ts"
import { importing, StoredTables, tablesIn } from "../../../../replicated/machine/rows/StoredTables.ts"
import * as Image from "../../../../replicated/machine/snapshot/Image.ts"
import { finish } from "../../../../replicated/machine/snapshot/Work.ts"
import { StateMachine } from "../../../../replicated/machine/StateMachine.ts"
import { MemoryEngine } from "../../../../storage/rows/Engine.ts"
import { Stores } from "../../../../storage/rows/Store.ts"
import type { Code } from "./Code.ts"

/** What a handler has returned, or why it has not. */
export type Outcome<A> =
  | { readonly _tag: "Done"; readonly value: A }
  | { readonly _tag: "Died" | "Waits" | "Unserved"; readonly why: string }

/** A snapshot, if there is one, with the parts of its store; and the commands after it. */
export interface Disk {
  readonly parts: ReadonlyArray<string>
  readonly log: ReadonlyArray<Schema.Json>
}

/** The cache of a store holds few rows, and write sets have many parts. */
const [cachedLength, partLength] = [16_384, 65_536]

const service = "Drawn"

const newStores = (): Stores => new Stores(new MemoryEngine(Effect.void))

/** Runs an effect without its pauses. */
const runAtOnce = <A>(effect: Effect.Effect<A, Error>): A =>
  Effect.runSync(
    Effect.clockWith((clock) =>
      Effect.provideService(effect, Clock.Clock, Object.assign(Object.create(clock), { sleep: () => Effect.void }))
    ),
  )

/** One run of a node. */
class Node {
  readonly machine: StateMachine
  readonly code: Code
  readonly stores: Stores
  disk: Disk
  private evaluator: LeaderEvaluator | undefined
  private snapshots = 0

  /** The node imports the rows of the snapshot, unless these stores have its checkpoint. */
  constructor(code: Code, resources: Resources, disk: Disk, stores?: Stores) {
    this.machine = new StateMachine([code.compiled()], () => {}, () => {}, undefined, undefined, undefined, resources)
    this.code = code
    this.stores = stores ?? newStores()
    this.disk = { parts: disk.parts, log: [] }
    if (disk.parts.length > 0) this.restore(Iterator.from(disk.parts), stores !== undefined)
    this.install(disk.log)
    if (stores === undefined && disk.parts.length > 0) this.snapshot()
  }

  get leading(): LeaderEvaluator {
    return this.evaluator ??= this.machine.fork({ overrunOf: () => undefined, isDeploying: () => false })
  }

  resign(): void {
    this.evaluator = undefined
  }

  install(commands: Disk["log"], own?: Evaluation): void {
    for (const command of commands) {
      const part = toPart(command) ?? violated("a command is no part of a write set")
      const link = this.machine.link(part)
      if (link._tag === "Complete") this.machine.install(own?.writeSet ?? toWriteSet(part, link.text), own)
    }
    this.disk = { ...this.disk, log: [...this.disk.log, ...commands] }
    this.write()
  }

  /** The store takes one step per batch, so a large table is on its way for a while. */
  moveToDisk(): void {
    const { machine, stores } = this
    for (const table of tablesIn(machine.records).filter(({ rows }) => rows.contents instanceof InHeap)) {
      machine.catchUp()
      ;(machine.tables ??= new StoredTables(stores.open(), cachedLength)).adopt(machine.records, table)
    }
    this.follow()
  }

  snapshot(): Disk {
    const { machine, machine: { tables }, stores } = this
    if (tables === undefined) return this.disk = { parts: Image.encode(machine.image), log: [] }
    while (this.write() > 0);
    const own = tables.imageOf(machine.records)
    const image = machine.imageWith(own.states)
    const { name, parts } = runAtOnce(tables.store.checkpoint(`${machine.batches}-${++this.snapshots}`))
    const ofRows = Array.from({ length: parts }, (_, at) => stores.part(name, at))
    const ofImage = Image.encode({ ...image, store: { name, parts, tables: own.tables } })
    return this.disk = { parts: [...ofImage, ...ofRows], log: [] }
  }

  private restore(parts: IteratorObject<string>, isOwn: boolean): void {
    const image = Image.decode(parts)
    const tables = image.store &&
      (isOwn
        ? new StoredTables(this.stores.open(image.store.name), cachedLength)
        : finish(importing(this.stores, image.store, parts, cachedLength)))
    finish(this.machine.restoring(image, tables))
  }

  /** Returns how much the store still lacks. */
  private write(): number {
    const { machine, machine: { batches, records, tables } } = this
    machine.catchUp()
    const waiting = tables === undefined ? 0 : tables.write(records, { batches, underWay: 0 })
    this.follow()
    return waiting
  }

  private follow(): void {
    const { machine, machine: { tables } } = this
    if (tables?.hasMoved !== true) return
    tables.hasMoved = false
    machine.readRecords()
    this.resign()
  }
}

/** Two nodes with one version. The leader does its upkeep only when it is told to. */
export class Cluster {
  leader: Node
  follower: Node
  nowMs = 0
  private batches = 0
  private readonly resources: Resources

  constructor(code: Code, isSlow: boolean) {
    this.resources = { ...offline(), beginSlice: () => () => isSlow }
    this.leader = new Node(code, this.resources, { parts: [], log: [] })
    this.follower = new Node(code, this.resources, this.leader.disk)
  }

  /** Whether the leader has no upkeep left. */
  get isSettled(): boolean {
    return this.leader.leading.upkeep.next(() => true) === undefined
  }

  /** Restarts both nodes with a version, from their own disks or from a backup. */
  start(code: Code, backup?: Disk): void {
    this.restart("leader", code, backup)
    this.restart("follower", code, backup)
  }

  restart(role: "leader" | "follower", code: Code, copy?: Disk): void {
    const { disk, stores } = this[role]
    this[role] = new Node(code, this.resources, copy ?? disk, copy === undefined ? stores : undefined)
  }

  failOver(): void {
    this.leader.resign()
    ;[this.leader, this.follower] = [this.follower, this.leader]
  }

  preflight(code: Code, { log, parts }: Disk = this.leader.disk): Preflight {
    return finish(preflight([code.compiled()], parts.length > 0 ? { parts, stores: newStores() } : undefined, log))
  }

  /** Whether a node has a table in its store of which some rows have yet to be migrated. */
  isMigratingOnDisk(role: "leader" | "follower"): boolean {
    return tablesIn(this[role].machine.records).some(({ rows }) =>
      rows.outdated > 0 && !(rows.contents instanceof InHeap)
    )
  }

  /** Begins the new migrations, or takes one slice. */
  slice(): void {
    this.leader.leading.upkeep.next(() => true)?.run()
    this.propose()
  }

  /** Proposes the first batch of a version, and tries a read. */
  begin(): Outcome<void> {
    this.slice()
    return this.read("leader", () => {})
  }

  /** Has the leader look at all rows, as it does in the background, and finish its upkeep. */
  settle(): void {
    const instance = this.leader.machine.services.get(service) ?? violated("the drawn service is missing")
    for (const { rebuilt: indexes, table } of finish(inspect(storedStateOf(instance))).tables) {
      if (indexes.size > 0) this.leader.leading.upkeep.invalidateIndexes({ service, table, indexes })
    }
    for (let left = 1000; left === 1000 || !this.isSettled; left--) {
      invariant(left > 0, "the upkeep does not end")
      this.slice()
    }
  }

  /** Lets time pass, and the leader handle the rows that are due then. */
  wait(ms: number): void {
    const { machine } = this.leader
    this.nowMs += ms
    for (let left = 100; left === 100 || Math.min(machine.serviceDue, machine.dateDue) <= this.nowMs; left--) {
      invariant(left > 0, "rows stay due")
      this.propose()
    }
  }

  write<A>(change: (state: unknown) => readonly [state: unknown, result: A]): Outcome<A> {
    const results: Array<A> = []
    this.leader.code.handle = (state) => {
      const [next, result] = change(state)
      results.push(result)
      return next
    }
    const [opened] = this.propose(Open({ nonce: "drawn" }))
    invariant(opened?._tag === "Opened", "the leader opens no session")
    const { session } = opened
    const [answer] = this.propose(Call({ session, request: 0, settled: 0, service, procedure: "Write", payload: null }))
    if (answer?._tag === "Unavailable") return { _tag: answer.isFinal ? "Unserved" : "Waits", why: answer.why }
    invariant(answer?._tag === "Answered", "a call gets no answer")
    return outcomeOf(answer.exit, results)
  }

  read<A>(role: "leader" | "follower", look: (state: unknown) => A): Outcome<A> {
    const [{ code, machine }, results]: [Node, Array<A>] = [this[role], []]
    code.handle = (state) => (results.push(look(state)), state)
    const found = machine.find(service, "Read")
    invariant(typeof found !== "string", "the drawn service is missing")
    const [exit, { obstacle }] = [machine.query(found, "Read", undefined, 1), machine]
    if (obstacle === undefined) return outcomeOf(exit, results)
    return { _tag: obstacle.isLasting ? "Unserved" : "Waits", why: obstacle.why }
  }

  private propose(...entries: ReadonlyArray<Entry>): ReadonlyArray<Answer> {
    const { follower, leader, nowMs } = this
    const head = { origin: "drawn", number: ++this.batches, seen: 0, nowMs, seed: 0, rules: withWriteSets, length: 0 }
    const evaluation = leader.leading.evaluate({ ...head, entries })
    const commands = toCommands(evaluation.writeSet, leader.machine.chain.last, partLength)
    leader.install(commands, evaluation)
    follower.install(commands)
    const [own, other] = [leader, follower].map(({ machine }) => JSON.stringify(machine.digests()))
    invariant(own === other, "the leader and the follower have different data")
    return evaluation.answers
  }
}

const outcomeOf = <A>(exit: ReturnType<StateMachine["query"]>, results: ReadonlyArray<A>): Outcome<A> => {
  if (exit._tag === "Died") return { _tag: "Died", why: exit.defect }
  const [outcome] = results.map((value) => ({ _tag: "Done", value } as const)).slice(-1)
  return outcome ?? violated("a handler has not run")
}
