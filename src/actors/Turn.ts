/**
 * One run of an actor's handler. It holds the state of the service, and the handler's Effects replace that step by step.
 * The state is immutable, so nothing has changed if the handler fails.
 *
 * @module
 */
import { Clock, Effect, Formatter, Option, Record, Result, type Schema, SchemaIssue } from "effect"
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import type { ActorKey } from "../model/ActorKey.ts"
import * as Table from "../model/Table.ts"
import { open } from "../model/table/opening.ts"
import { propsOf } from "../replicated/machine/service/annotations.ts"
import { type Call, reenter } from "../replicated/ReplicatedService.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"
import { freshId, unseededId } from "../services/Leases.ts"
import * as Channels from "./Channels.ts"
import { Copies, hasMutableParts } from "./Copies.ts"
import type { Address, Delivering, Enqueued, Message, Running } from "./Current.ts"
import * as Deletions from "./deletion/Deletions.ts"
import { NewRows } from "./deletion/NewRows.ts"
import { beginPurge } from "./deletion/purge.ts"
import { movedTo } from "./grid.ts"
import { cancelNamed } from "./jobs/lifecycle.ts"
import * as limits from "./limits.ts"
import { problemOfNesting } from "./nesting.ts"
import { nowOf } from "./Now.ts"
import * as Outbox from "./Outbox.ts"
import { migrationsOf } from "./PayloadMigrations.ts"
import { isReplayed } from "./replayed.ts"
import { lackOfRoom } from "./replayedRoom.ts"
import { Room } from "./Room.ts"
import { type Change, ownTable, type SharedRow, type SharedTable, type Wrapping } from "./tables.ts"
import { type Dates, datesOf } from "./timing.ts"
import { rowKeyOf, type State, tableIn, type Type, withSystem, withTable } from "./Type.ts"
import type { Own } from "./types.ts"

const nameOf = ({ name, text }: Address): string => text === "null" ? name : `${name} ${text}`

// The Schemas of procedures need no services.
const codecOf = memoize((rpc: Rpc.Any) =>
  SchemaCodec.make(propsOf(rpc).payloadSchema as Schema.Codec<unknown, unknown>)
)

/** The JSON of a message. Dies if it does not match its Schema, so the sender learns of that, and not the receiver. */
const encode = ({ key, payload, rpc, to }: Message): Effect.Effect<Schema.Json> =>
  Effect.matchEffect(propsOf(rpc).payloadSchema.makeEffect({ key, payload }), {
    onSuccess: (made) => Effect.succeed(codecOf(rpc).encode(made)),
    onFailure: (issue) => {
      const fault = SchemaIssue.makeFormatterDefault()(issue)
      return Effect.die(new Error(`a message ${to.name}.${rpc._tag} does not match its Schema: ${fault}`))
    },
  })

/** Names a row among the copies of a run. */
const nameOfRow = (table: string, change: Change): string => JSON.stringify([table, change.key()])

const nameOfState = "state"

/** A run of a handler. */
export class Turn implements Running {
  readonly _tag = "Turn"
  state: State
  readonly caller: Running | undefined
  readonly room: Room
  private readonly type: Type
  private readonly key: ActorKey
  private readonly rowKey: Table.Key
  private readonly info: Call
  private readonly isReadOnly: boolean
  private knownAddress: Address | undefined
  private hasDeleted = false
  private copies: Copies | undefined

  constructor(type: Type, state: State, key: ActorKey, call: Call, isReadOnly: boolean, outer?: Running | Delivering) {
    this.type = type
    this.state = state
    this.key = key
    this.rowKey = rowKeyOf(type.contract.keys, key)
    this.info = call
    this.isReadOnly = isReadOnly
    this.caller = outer?._tag === "Turn" ? outer : undefined
    this.room = outer?.room ?? new Room()
  }

  get address(): Address {
    return this.knownAddress ??= this.type.contract.addressOf(this.key)
  }

  /** What the handler gets. */
  get self(): Omit<Own<ActorKey, unknown, never>, "timer"> & {
    readonly timer: (name: string, timing: unknown) => object
  } {
    const { key, type: { contract, tables } } = this
    return {
      key,
      date: this.date,
      exists: Effect.sync(() => Table.has(this.state.actors, this.rowKey)),
      state: Effect.sync(() => this.read()),
      set: (state) => Effect.sync(() => void this.write(state)),
      update: (f) => Effect.sync(() => this.write(f(this.read()))),
      timer: (name: string, timing: unknown) =>
        contract.messages(key, (message) => this.setTimer(name, message, timing)),
      cancel: (name) => Effect.sync(() => this.cancel(name)),
      delete: Effect.map(Clock.currentTimeMillis, (nowMs) => this.delete(nowMs)),
      ...Record.map(tables, (table, name) =>
        ownTable(table, {
          actor: key,
          parts: contract.keys.partsOf(key),
          read: () => this.newRowsOf(name) ?? open(tableIn(this.state, name)),
          lend: (row, setting) => this.lendRow(name, table, row, setting),
          check: (change) => void this.changed(name, change, this.newRowsOf(name)),
          write: (change) => this.writeTable(name, change),
        })),
    }
  }

  /** Ends a run that has succeeded, and returns the state of the service. */
  end(): State {
    this.writeCopies()
    return this.state
  }

  private get date(): Effect.Effect<number> {
    // Reading the clock tells a live query that its answer depends on the time.
    return Effect.map(Clock.currentTimeMillis, (nowMs) => this.info.dateMs ?? nowMs)
  }

  // The actor's own data.

  private read(): unknown {
    const { initial, states } = this.type
    const row = Table.get(this.state.actors, this.rowKey)
    const copies = this.copiesFor(states)
    if (copies === undefined) return Option.isSome(row) ? states.unwrap(row.value) : initial
    const original = Option.getOrElse(row, () => states.wrap(this.key, initial))
    return copies.of(nameOfState, original, states, (copy) => this.write(copy))
  }

  private lendRow(table: string, wrapping: Wrapping, row: SharedRow, setting: (row: unknown) => Change): unknown {
    const copies = this.copiesFor(wrapping)
    const own = wrapping.unwrap(row)
    if (copies === undefined) return own
    return copies.of(nameOfRow(table, setting(own)), row, wrapping, (copy) => this.writeTable(table, setting(copy)))
  }

  private copiesFor(wrapping: Wrapping): Copies | undefined {
    if (this.info.mustThaw === true) return this.copies ??= new Copies("all")
    if (!hasMutableParts(wrapping) || isReplayed(this.info)) return undefined
    return this.copies ??= new Copies("mutable")
  }

  private writeCopies(): void {
    if (!this.isReadOnly) this.copies?.writeChanged()
  }

  private write(state: unknown): unknown {
    this.checkWrite()
    this.state = withTable(this.state, "actors", Table.set(this.state.actors, this.type.states.wrap(this.key, state)))
    this.copies?.forget(nameOfState)
    return state
  }

  private changed(name: string, { apply, key }: Change, newRows: NewRows | undefined): SharedTable {
    return newRows === undefined ? apply(tableIn(this.state, name)) : newRows.changed(key(), apply)
  }

  private writeTable(name: string, change: Change): void {
    this.checkWrite()
    const newRows = this.newRowsOf(name)
    const changed = this.changed(name, change, newRows)
    if (changed === tableIn(this.state, name)) return
    this.copies?.forget(nameOfRow(name, change))
    this.create()
    this.state = withTable(this.state, name, changed)
    if (newRows !== undefined) this.mark(newRows.name, change.key(), Table.has(changed, change.key()))
  }

  /** Prepares for a new row or timer. */
  private create(): void {
    if (isReplayed(this.info)) this.checkNotDeleted()
    if (!Table.has(this.state.actors, this.rowKey)) this.write(this.read())
  }

  private checkWrite(): void {
    if (this.isReadOnly) {
      throw new Error("it is read-only, and tried to write or to send; remove its annotation ReadOnly")
    }
    for (let { caller } = this as Running; caller !== undefined; { caller } = caller) {
      if (caller.address.name !== this.address.name || caller.address.text !== this.address.text) continue
      throw new Error(
        `${
          nameOf(this.address)
        } would change while one of its handlers waits for a direct call; send it a message instead`,
      )
    }
  }

  // Deletion.

  private delete(nowMs: number): void {
    this.checkWrite()
    const without = withTable(this.state, "actors", Table.remove(this.state.actors, this.rowKey))
    this.state = beginPurge(this.type, without, this.key, nowMs, this.info)
    this.hasDeleted = true
    this.copies = undefined
  }

  private get deletion(): Deletions.Deletion | undefined {
    return Deletions.pending(this.state.system.deletions, this.address.text)
  }

  /** What the handler sees of a table that still has rows from before a deletion. */
  private newRowsOf(name: string): NewRows | undefined {
    const { deletion, state } = this
    if (deletion === undefined) return undefined
    return new NewRows(name, tableIn(state, name), deletion, state.system.deletions)
  }

  /** Keeps a new row or timer from a purge that is under way. */
  private mark(table: string, key: Table.Key, exists: boolean): void {
    const { deletion, state, type } = this
    if (deletion === undefined) return
    const deletions = Deletions.withMark(state.system.deletions, Deletions.markOf(deletion, table, key), exists)
    this.state = withSystem(state, { key: type.keyWithMarks, deletions })
  }

  private checkNotDeleted(): void {
    // A small actor is gone at once. If that were enough, such a handler would pass its tests, and die with real data.
    if (this.hasDeleted) {
      throw new Error("it added a row or a timer after it had deleted its actor; send the actor a message that does so")
    }
    if (this.deletion !== undefined) {
      throw new Error(`${nameOf(this.address)} was deleted, and its rows are still being removed; try again shortly`)
    }
  }

  // Other actors, timers and jobs.

  call<A, E>(to: Address, call: Effect.Effect<A, E>): Effect.Effect<A, E> {
    this.checkUse(to.name)
    const [own, other] = [this.address.partition(), to.partition()]
    if (own !== other) {
      throw new Error(
        `${nameOf(this.address)} cannot call ${nameOf(to)} directly, because their partition keys differ (${own} and ` +
          `${other}); use ${to.name}.send, or give both the same partitionKey`,
      )
    }
    this.info.waitUntilPlaced?.(to.name)
    const drift = this.info.partition && (this.info.whyUnplaced?.(to.name) ?? this.address.drift() ?? to.drift())
    if (drift !== undefined) throw new Error(`${nameOf(this.address)} cannot call ${nameOf(to)} directly: ${drift}`)
    let depth = 1
    for (let { caller } = this as Running; caller !== undefined; { caller } = caller) depth++
    if (depth > limits.maxDepth) {
      throw new Error(`direct calls nest deeper than ${limits.maxDepth}; send a message instead`)
    }
    this.writeCopies()
    return Effect.flatMap(reenter(this.state, call), ([state, exit]) => {
      this.state = state
      return exit
    })
  }

  send(message: Message, when: unknown): Effect.Effect<void> {
    this.checkUse(message.to.name)
    const lane = Outbox.laneTo(message.to.name, message.to.text)
    return Effect.flatMap(this.draftOf(message), (draft) => {
      if (when === undefined) return this.append({ ...draft, kind: "message", lane, dateMs: null })
      return Effect.flatMap(this.date, (todayMs) => {
        const dates = this.delayed(datesOf("a message", when, todayMs), todayMs)
        return this.append({ ...draft, kind: "scheduled", lane, ...dates }, dates.dateMs - todayMs > limits.laterMs)
      })
    })
  }

  enqueue({ job, name, orderBy, payload: json, ...stamp }: Enqueued): Effect.Effect<void> {
    this.checkUse(job)
    const payload = this.textOf("the payload of a job", json)
    const { address: { name: service, text: actor }, room: { hops } } = this
    const drawId = isReplayed(this.info) ? freshId : unseededId
    return Effect.flatMap(Effect.zip(drawId, this.storedCaller(false)), ([id, caller]) => {
      const lane = orderBy === undefined ? `${job}#${id}` : Outbox.laneTo(job, orderBy)
      const own = {
        id,
        isAwaited: this.type.awaited.has(job),
        dateMs: null,
        ...name !== undefined && { name },
        ...stamp,
      }
      return this.append({ actor, kind: "job", lane, service, procedure: job, payload, hops, ...own, ...caller })
    })
  }

  cancelJobs(job: string, name: string): Effect.Effect<void> {
    this.checkUse(job)
    this.checkWrite()
    return Effect.flatMap(nowOf(this.info), (now) =>
      Effect.map(
        Effect.gen(() => cancelNamed(this.type, this.outbox, [this.address.text, job, name], now)),
        (outbox) => this.setOutbox(outbox),
      ))
  }

  private setTimer(name: string, message: Message, timing: unknown): Effect.Effect<void> {
    const fault = this.faultOfTimerName(name)
    if (fault !== undefined) return Effect.die(fault)
    return Effect.zipWith(this.draftOf(message), this.date, (draft, todayMs) => {
      this.checkWrite()
      this.create()
      const dates = this.delayed(datesOf("a timer", timing, todayMs), todayMs)
      const timer: Outbox.Entry = { ...draft, kind: "timer", lane: name, number: 0, dueMs: null, ...dates }
      const crowd = isReplayed(this.info)
        ? {}
        : this.room.crowdOfTimer(this.address.name, this.withOrigin(timer), todayMs)
      this.setOutbox(Table.set(this.outbox, { ...timer, ...crowd }))
      this.mark(Deletions.timers, name, true)
    })
  }

  private faultOfTimerName(name: unknown): TypeError | undefined {
    if (typeof name === "string" || isReplayed(this.info)) return undefined
    return new TypeError(`the name of a timer is ${Formatter.format(name)}; use a string`)
  }

  private cancel(name: string): void {
    const fault = this.faultOfTimerName(name)
    if (fault !== undefined) throw fault
    this.checkWrite()
    this.setOutbox(Table.remove(this.outbox, [this.address.text, "timer", name, 0]))
  }

  /** A date that has passed counts as the next millisecond. A repeating timer still takes its later dates from it. */
  private delayed(dates: Dates, todayMs: number): Dates & Pick<Outbox.Draft, "hops" | "moved"> {
    const hops = this.hopsAfter(dates.dateMs - todayMs)
    const dateMs = Math.max(dates.dateMs, todayMs + Math.max(1, Outbox.throttleOf({ hops })))
    const isMoved = dateMs !== dates.dateMs && !isReplayed(this.info)
    return { ...dates, hops, ...isMoved ? movedTo(dates, dateMs) : { dateMs } }
  }

  private hopsAfter(waitMs: number): number {
    if (waitMs >= limits.restMs) return 0
    return isReplayed(this.info) ? this.room.hops : Outbox.hopsAfter(waitMs, this.room.hops, this.info)
  }

  private draftOf(message: Message): Effect.Effect<Omit<Outbox.Draft, "kind" | "lane" | "dateMs">> {
    const { rpc, to } = message
    return Effect.zipWith(encode(message), this.storedCaller(propsOf(rpc).middlewares.size > 0), (payload, caller) => ({
      actor: this.address.text,
      service: to.name,
      procedure: rpc._tag,
      payload: this.textOf("a message", payload),
      hops: this.room.hops,
      ...migrationsOf(rpc).stamp,
      ...caller,
    }))
  }

  private textOf(what: string, payload: Schema.Json): string {
    const problem = isReplayed(this.info) ? undefined : problemOfNesting(what, payload)
    if (problem !== undefined) throw new Error(problem)
    return JSON.stringify(payload)
  }

  private storedCaller(hasMiddleware: boolean): Effect.Effect<Pick<Outbox.Draft, "provided">> {
    return Effect.map(Effect.context<never>(), (context) => {
      const provided = this.type.encodeCaller(context, hasMiddleware, this.info)
      return provided === undefined ? {} : { provided }
    })
  }

  private append(draft: Outbox.Draft, isLater = false): Effect.Effect<void> {
    return Effect.map(Clock.currentTimeMillis, (nowMs) => {
      this.checkWrite()
      const findLast = draft.kind === "job" && !isReplayed(this.info) ? Outbox.lastBeforeGap : Outbox.lastOf
      this.setOutbox(Outbox.append(this.outbox, this.admit(draft, isLater), nowMs, findLast))
    })
  }

  private admit(draft: Outbox.Draft, isLater: boolean): Outbox.Draft {
    const { address, info, outbox, room } = this
    if (!isReplayed(info)) {
      const own = this.withOrigin(draft)
      this.checkReceiver(own)
      const admitted = room.admit(own, { type: address.name, outbox, isLater })
      return Result.getOrElse(admitted, (lack) => this.refuse(lack))
    }
    const lack = lackOfRoom(outbox, draft)
    return lack === undefined ? draft : this.refuse(lack)
  }

  /** Refuses a call whose message another partition does not want. */
  private checkReceiver(draft: Outbox.Draft): void {
    const { address, info: { partition }, state: { system }, type } = this
    const channel = partition && draft.hops === 0 && Channels.hasHolds(system) && type.channelOf(draft, partition)
    const lack = channel ? Channels.lackOf(address.name, system, channel, draft) : undefined
    if (lack !== undefined) this.refuse(lack)
  }

  /** What an actor sends in a direct call counts against the actor at which the run began. */
  private withOrigin(draft: Outbox.Draft): Outbox.Draft {
    let first = this.caller
    if (first === undefined) return draft
    while (first.caller !== undefined) first = first.caller
    return { ...draft, origin: Outbox.originOf(first.address.name, { actor: first.address.text }) }
  }

  /** A call is refused. The handler of a message or a timer dies instead, so its entry is listed, and tried again. */
  private refuse(lack: string): never {
    const why = `${nameOf(this.address)} cannot send now: ${lack}; "synod messages list --all" shows what waits`
    if (this.room.hops === 0) this.info.refuse?.(why)
    throw new Error(why)
  }

  private get outbox(): Outbox.Outbox {
    return this.state.system.outbox
  }

  private setOutbox(outbox: Outbox.Outbox): void {
    this.state = withSystem(this.state, { outbox })
  }

  private checkUse(name: string): void {
    if (this.type.uses.has(name)) return
    throw new Error(`the actor "${this.address.name}" uses "${name}"; add that to its option "uses"`)
  }
}
