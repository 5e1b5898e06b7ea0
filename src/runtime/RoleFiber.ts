/**
 * Runs a role. It takes the mailbox batch by batch: it runs the handlers, syncs what they have changed, and only then
 * releases their outputs.
 *
 * @module
 */
import { Clock, Context, Effect, Random, type Schema } from "effect"
import { bindMetric, type Update } from "../internal/bindMetric.ts"
import { Timers } from "../internal/time/Timers.ts"
import * as Address from "../model/Address.ts"
import { ChangesInPlace } from "../model/ChangesInPlace.ts"
import type { Keys } from "../model/Keys.ts"
import type { NodeId } from "../model/NodeId.ts"
import { freeze, isChangeInPlace } from "../model/storable/freeze.ts"
import { clockRead, Recorder } from "../model/Trace.ts"
import type * as Message from "../role/Message.ts"
import { isUnchecked } from "../role/mistakes.ts"
import type { Role, Stimulus } from "../role/Role.ts"
import { RoleDefect, runStep } from "../role/runStep.ts"
import type { Output, Step } from "../role/Step.ts"
import type { Contents, StorageError, TextStorage, Write } from "../storage/Storage.ts"
import { Durable } from "./Durable.ts"
import type { Commit } from "./GroupCommit.ts"
import type { Item, Mailbox } from "./Mailbox.ts"
import * as metrics from "./metrics.ts"
import * as SchemaCodec from "./SchemaCodec.ts"

interface Armed {
  readonly id: number
  readonly cancel: () => void
}

/**
 * Named one-shot timers that can be restarted. If a timer is restarted or cancelled after it rang but before the role
 * saw it, that ring is ignored.
 */
class RoleTimers {
  private readonly armed = new Map<string, Armed>()
  private lastId = 0
  private readonly timers: Timers
  private readonly ring: (name: string, id: number) => void

  constructor(timers: Timers, ring: (name: string, id: number) => void) {
    this.timers = timers
    this.ring = ring
  }

  set(name: string, delayMs: number): void {
    const before = this.armed.get(name)
    const id = ++this.lastId
    this.armed.set(name, { id, cancel: this.timers.after(delayMs, () => this.ring(name, id)) })
    before?.cancel()
  }

  cancel(name: string): void {
    this.armed.get(name)?.cancel()
    this.armed.delete(name)
  }

  /** Whether this ring is from the timer's latest start. If so, the timer is now off. */
  take(name: string, id: number): boolean {
    return this.armed.get(name)?.id === id && this.armed.delete(name)
  }

  cancelAll(): void {
    for (const { cancel } of this.armed.values()) cancel()
    this.armed.clear()
  }
}

/** A step that can be run again: its outputs can be discarded. */
type Redoable = { -readonly [K in keyof Step]: Step[K] }

/** Runs the handler for a stimulus and returns the next state. */
type Stepper = (state: object, stimulus: Stimulus, step: Redoable) => object

/**
 * Runs steps on frozen states and messages, so that no handler can change in place what the disk holds. If a handler
 * tries, it runs again on copies, which gives the result that its author expected. `onCopy` is called first, and may
 * throw to reject this.
 */
const guarded = (role: Role, onCopy: (defect: RoleDefect) => void): Stepper => {
  const copier = <A>(schema: Schema.Codec<A, unknown>) => {
    let codec: SchemaCodec.JsonCodec<A> | undefined
    return (value: A) => SchemaCodec.copy(codec ??= SchemaCodec.make(schema, { disableChecks: true }), value)
  }
  const copyState = copier(role.state)
  const copyMessage = copier(role.receives)
  const run: Stepper = (state, stimulus, step) => {
    freeze(state)
    if (stimulus._tag === "Message") freeze(stimulus.message)
    const next = runStep(role, state, stimulus, step)
    freeze(next, state)
    return next
  }
  return (state, stimulus, step) => {
    try {
      return run(state, stimulus, step)
    } catch (defect) {
      if (!(defect instanceof RoleDefect) || !isChangeInPlace(defect.cause)) throw defect
      onCopy(defect)
      step.outputs = []
      const again = stimulus._tag === "Message" ? { ...stimulus, message: copyMessage(stimulus.message) } : stimulus
      return runStep(role, copyState(state), again, step)
    }
  }
}

/** Guards the steps of a role, unless it is `unchecked`. A change in place is refused, or logged once. */
const stepperOf = (role: Role, context: Context.Context<never>): Stepper => {
  if (isUnchecked(role)) return (...step) => runStep(role, ...step)
  const isRefusing = Context.get(context, ChangesInPlace) === "refused"
  let hasWarned = false
  return guarded(role, (defect) => {
    if (isRefusing) throw defect
    if (hasWarned) return
    hasWarned = true
    const [what] = defect.message.split("\n")
    Effect.runForkWith(context)(
      Effect.logWarning(`${what}. The handler ran again on a copy, which is slower`, defect.cause),
    )
  })
}

/** One instance of a role. The outputs of its last step are in `step.outputs`. */
class RoleInstance {
  readonly timers: RoleTimers
  /** Whether this instance has taken part in the current batch. */
  isTouched = false
  private readonly stepper: Stepper
  private readonly durable: Durable
  private readonly step: Redoable
  private state: object
  private stored: object
  /** The state before the last step. */
  private before: object

  constructor(
    role: Role,
    stepper: Stepper,
    durable: Durable,
    self: Address.Address,
    recovered: object | undefined,
    timers: RoleTimers,
    { keys, members, now, randomInt }: Pick<Step, "keys" | "members" | "now" | "randomInt">,
  ) {
    const initial = role.initial({ self, members })
    this.stepper = stepper
    this.durable = durable
    this.timers = timers
    this.stored = durable.held(self.instance, initial, recovered)
    this.state = { ...initial, ...recovered }
    this.before = this.state
    this.step = { self, members, from: self, outputs: [], randomInt, keys, now }
  }

  get self(): Address.Address {
    return this.step.self
  }

  /** Runs the handler for a stimulus and returns its outputs. */
  handle(stimulus: Stimulus, from: Address.Address): ReadonlyArray<Output> {
    const { step } = this
    step.outputs = []
    step.from = from
    this.before = this.state
    this.state = this.stepper(this.state, stimulus, step)
    return step.outputs
  }

  /** The state after the last step. */
  get current(): object {
    return this.state
  }

  /** Whether the last step changed the state. */
  get hasChanged(): boolean {
    return this.before !== this.state
  }

  /** Whether the disk holds everything that was durable before the last step. */
  get hadSynced(): boolean {
    return this.before === this.stored || this.durable.isHeld(this.stored, this.before)
  }

  /** The writes that bring the disk up to date. The caller must perform them. */
  takeChanges(): ReadonlyArray<Write> {
    if (this.state === this.stored) return []
    const writes = this.durable.changes(this.step.self.instance, this.stored, this.state)
    // Lazy fields that were not written stay pending, since they still differ from `stored`.
    if (writes.length > 0) this.stored = this.state
    return writes
  }

  /** The writes that bring the disk up to date, including lazy fields. Call it last. */
  lastChanges(): ReadonlyArray<Write> {
    return this.durable.allChanges(this.step.self.instance, this.stored, this.state)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Batches, for all instances of the role.

/** An output that leaves the role once its durable state is synced. */
type Leaving = Extract<Output, { readonly _tag: "Send" | "Broadcast" | "Emit" }>

/** The parts of a node that a role's fiber uses. */
export interface Host {
  readonly node: NodeId
  readonly members: ReadonlyArray<NodeId>
  /** The keys of the node, if the role signs. */
  readonly keys: Keys | undefined
  readonly commit: Commit
  /** Adds writes to the next sync, without causing one. */
  readonly write: (writes: ReadonlyArray<Write>) => void
  /** Where synced texts go; `undefined` if they stay in memory. */
  readonly texts: TextStorage | undefined
  /** Sends a message, or passes an event to its listeners. */
  readonly release: (self: Address.Address, output: Leaving) => void
  /** Lets the messages that were sent so far leave without waiting for others. */
  readonly flush: () => void
  /** Counts a handled message. */
  readonly count: (message: Message.Any) => void
  /** Whether to trace each batch as a span. */
  readonly spans: boolean
  /** Whether an instance is over for good; `undefined` if none ever is. */
  readonly isRetired?: ((instance: string) => boolean) | undefined
  /** Whether the disk can delete the state of a retired instance. */
  readonly deletesCells: boolean
}

type Turn = (batch: ReadonlyArray<Item>) => Effect.Effect<void, StorageError>

const start: Stimulus = { _tag: "Start" }
const drained: Stimulus = { _tag: "Drained" }

/** An output that waits for the sync. */
interface Held {
  readonly self: Address.Address
  readonly output: Leaving
}

/** The instances of a role, from one start of the role to its next crash. */
class RunningRole {
  readonly durable: Durable
  private readonly role: Role
  private readonly mailbox: Mailbox
  private readonly host: Host
  private readonly random: Random.Random
  private readonly timers: Timers
  private readonly recorder: Recorder
  private readonly clock: Clock.Clock
  private readonly setDepth: Update
  private readonly stepper: Stepper
  private readonly instances = new Map<string, RoleInstance>()
  // The current batch: the instances that took part, and their outputs.
  private touched: Array<RoleInstance> = []
  private held: Array<Held> = []
  private isSweepDue = false
  /** The time of the current step, once it has asked. */
  private nowMs: number | undefined

  constructor(role: Role, mailbox: Mailbox, host: Host, context: Context.Context<never>, random: Random.Random) {
    this.role = role
    this.mailbox = mailbox
    this.host = host
    this.random = random
    this.timers = Context.get(context, Timers)
    this.recorder = Context.get(context, Recorder)
    this.clock = Context.get(context, Clock.Clock)
    this.setDepth = bindMetric(metrics.mailboxDepth(role.name), context)
    this.durable = new Durable(role, role.initial({ self: Address.make(host.node, role.name), members: host.members }))
    this.stepper = stepperOf(role, context)
  }

  /** The first batch starts the stored instances, and deletes those that have retired. */
  recover(recovered: ReadonlyMap<string, object>): Effect.Effect<void, StorageError> {
    this.startInstance("", recovered.get(""))
    for (const [id, fields] of recovered) {
      if (this.host.isRetired?.(id)) this.addInstance(id, fields)
      else if (id !== "") this.startInstance(id, fields)
    }
    this.isSweepDue = true
    return this.endBatch()
  }

  readonly turn: Turn = (batch) => {
    this.setDepth(batch.length)
    for (const item of batch) this.handleItem(item)
    return this.endBatch()
  }

  /** Passes all unwritten changes to the disk, without a sync. */
  writeLastChanges(): void {
    for (const instance of this.instances.values()) this.host.write(instance.lastChanges())
  }

  cancelTimers(): void {
    for (const instance of this.instances.values()) instance.timers.cancelAll()
  }

  private handleItem(item: Item): void {
    if (item._tag === "Sweep") return void (this.isSweepDue = true)
    if (this.host.isRetired?.(item.instance)) return
    const instance = this.instances.get(item.instance) ?? this.startInstance(item.instance)
    if (item._tag === "Message") {
      this.host.count(item.message)
      this.recorder?.({ _tag: "Received", from: item.from, to: instance.self, message: item.message })
      this.step(instance, item, item.from)
    } else if (instance.timers.take(item.name, item.id)) {
      this.recorder?.({ _tag: "TimerFired", self: instance.self, timer: item.name })
      this.step(instance, item, instance.self)
    }
  }

  private step(instance: RoleInstance, stimulus: Stimulus, from: Address.Address): void {
    if (!instance.isTouched) this.touched.push(instance)
    instance.isTouched = true
    this.nowMs = undefined
    const outputs = instance.handle(stimulus, from)
    if (this.recorder !== undefined && (instance.hasChanged || stimulus._tag === "Start")) {
      this.recorder({ _tag: "Changed", self: instance.self, state: instance.current })
    }
    this.dispatch(instance, outputs)
  }

  private dispatch(instance: RoleInstance, outputs: ReadonlyArray<Output>): void {
    const { held, host, random, recorder } = this
    for (const output of outputs) {
      switch (output._tag) {
        case "SetTimer": {
          const { maxMs, minMs } = output.delay
          instance.timers.set(output.name, minMs + (maxMs - minMs) * (minMs === maxMs ? 0 : random.nextDoubleUnsafe()))
          break
        }
        case "CancelTimer":
          instance.timers.cancel(output.name)
          break
        case "Become":
          recorder?.({ _tag: "Became", self: instance.self, mode: output.mode })
          break
        case "Emit":
          held.push({ self: instance.self, output })
          break
        case "Send":
        case "Broadcast":
          // A crash loses the whole batch. So if earlier steps of the batch changed durable state, this message waits
          // for the sync too.
          if (output.beforeSync && instance.hadSynced) host.release(instance.self, output)
          else held.push({ self: instance.self, output })
      }
    }
  }

  /** Runs `onDrained`, syncs the changes, and then releases the outputs. */
  private endBatch(): Effect.Effect<void, StorageError> {
    const { durable, held, host, touched } = this
    if (this.role.handlesDrained) { for (const instance of touched) this.step(instance, drained, instance.self) }
    // Peers can work on the early messages while this node encodes and syncs its changes.
    host.flush()
    const changes: Array<{ readonly state: object; readonly writes: ReadonlyArray<Write> }> = []
    const writes: Array<Write> = []
    for (const instance of touched) {
      instance.isTouched = false
      const own = instance.takeChanges()
      if (own.length > 0) changes.push({ state: instance.current, writes: own })
      for (const write of own) writes.push(write)
    }
    this.touched = []
    this.held = []
    if (this.isSweepDue) this.sweep(writes)
    if (writes.length === 0) {
      this.release(held)
      return Effect.void
    }
    return Effect.map(host.commit(writes), () => {
      const { texts } = host
      if (texts !== undefined) { for (const { state, writes } of changes) durable.synced(state, writes, texts) }
      this.release(held)
    })
  }

  private release(held: ReadonlyArray<Held>): void {
    for (const { output, self } of held) this.host.release(self, output)
  }

  private startInstance(id: string, recovered?: object): RoleInstance {
    const instance = this.addInstance(id, recovered)
    this.step(instance, start, instance.self)
    return instance
  }

  private addInstance(id: string, recovered?: object): RoleInstance {
    const { durable, host, mailbox, randomInt, role, stepper } = this
    const timers = new RoleTimers(this.timers, (timer, ring) => mailbox.ring(timer, ring, id))
    const self = Address.make(host.node, role.name, id)
    const now = () => this.nowMs ??= this.readClock(self)
    const instance = new RoleInstance(role, stepper, durable, self, recovered, timers, { ...host, now, randomInt })
    this.instances.set(id, instance)
    return instance
  }

  /** Removes the retired instances, and adds the writes that delete their state. */
  private sweep(writes: Array<Write>): void {
    const { durable, host, instances } = this
    this.isSweepDue = false
    for (const [id, instance] of instances) {
      if (!host.isRetired?.(id)) continue
      instance.timers.cancelAll()
      instances.delete(id)
      const deletions = durable.erase(id)
      if (host.deletesCells) writes.push(...deletions)
    }
  }

  private readClock(self: Address.Address): number {
    const nowMs = Math.floor(this.clock.currentTimeMillisUnsafe())
    this.recorder?.({ _tag: "Emitted", self, event: clockRead(nowMs) })
    return nowMs
  }

  private readonly randomInt = (bound: number): number => Math.floor(this.random.nextDoubleUnsafe() * bound)
}

/** Runs each turn in a root span with the role's name. */
const traced = (role: Role, node: NodeId, turn: Turn): Turn => (batch) =>
  Effect.withSpan(Effect.suspend(() => turn(batch)), role.name, {
    attributes: { node, batchSize: batch.length },
    root: true,
    captureStackTrace: false,
  })

/**
 * Runs a role from its stored state until the fiber is interrupted, a handler has a defect, or the storage fails.
 *
 * The outputs of a batch leave after the batch is synced. If a batch crashes, its outputs never leave. When
 * interrupted, the fiber hands over its unwritten changes without a sync. A node that shuts down in order can then sync
 * them, and its disk is complete.
 */
export const run: (
  role: Role,
  mailbox: Mailbox,
  load: Effect.Effect<Contents, StorageError>,
  host: Host,
) => Effect.Effect<never, StorageError> = Effect.fnUntraced(function* (role, mailbox, load, host) {
  // Each role has its own random source, so its draws do not depend on those of other roles.
  const seed = yield* Random.nextInt
  const random = yield* Random.withSeed(Random.Random, `${seed} ${role.name}`)
  const running = new RunningRole(role, mailbox, host, yield* Effect.context<never>(), random)
  // In steps of its own, so that nothing holds on to what was loaded while the role runs.
  return yield* load.pipe(
    Effect.flatMap(running.durable.restore),
    Effect.flatMap((recovered) => running.recover(recovered)),
    Effect.flatMap(() => mailbox.drain(host.spans ? traced(role, host.node, running.turn) : running.turn)),
    Effect.onInterrupt(() => Effect.sync(() => running.writeLastChanges())),
    Effect.ensuring(Effect.sync(() => running.cancelTimers())),
  )
})
