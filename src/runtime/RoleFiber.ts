/**
 * Runs a role: one fiber drains the mailbox, batch by batch, for all instances of the role.
 *
 * @module
 */
import { Context, Effect, Random, type Schema } from "effect"
import { bindMetric } from "../internal/bindMetric.ts"
import { Timers } from "../internal/time/Timers.ts"
import * as Address from "../model/Address.ts"
import { ChangesInPlace } from "../model/ChangesInPlace.ts"
import type { Keys } from "../model/Keys.ts"
import type { NodeId } from "../model/NodeId.ts"
import { freeze, isChangeInPlace } from "../model/storable/freeze.ts"
import { Recorder } from "../model/Trace.ts"
import type * as Message from "../role/Message.ts"
import { isUnchecked } from "../role/mistakes.ts"
import type { Role, Stimulus } from "../role/Role.ts"
import { RoleDefect, runStep } from "../role/runStep.ts"
import type { Output, Step } from "../role/Step.ts"
import type { Contents, StorageError, TextStorage, Write } from "../storage/Storage.ts"
import * as Durable from "./Durable.ts"
import type { Commit } from "./GroupCommit.ts"
import type { Item, Mailbox } from "./Mailbox.ts"
import * as metrics from "./metrics.ts"
import * as SchemaCodec from "./SchemaCodec.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The named timers of one instance of a role.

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

// ---------------------------------------------------------------------------------------------------------------------
// Protects the stored state from handlers that mutate it.

/** A step that can be run again: its outputs can be discarded. */
type Redoable = { -readonly [K in keyof Step]: Step[K] }

/** Runs the handler for a stimulus and returns the next state. */
type Run = (state: object, stimulus: Stimulus, step: Redoable) => object

/**
 * Runs steps on frozen states and messages, so that no handler can change in place what the disk holds. If a handler
 * tries, it runs again on copies, which gives the result that its author expected. `onCopy` is called first, and may
 * throw to reject this.
 */
const guarded = (role: Role, onCopy: (defect: RoleDefect) => void): Run => {
  const copier = <A>(schema: Schema.Codec<A, unknown>) => {
    let edge: SchemaCodec.JsonEdge<A> | undefined
    return (value: A) => SchemaCodec.copy(edge ??= SchemaCodec.make(schema, { disableChecks: true }), value)
  }
  const [copyState, copyMessage] = [copier(role.state), copier(role.receives)]
  const run: Run = (state, stimulus, step) => {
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

// ---------------------------------------------------------------------------------------------------------------------
// One instance of a role: its state, its timers and its steps.

/** One instance of a role. The outputs of its last step are in `step.outputs`. */
class RoleInstance {
  readonly timers: RoleTimers
  /** Whether it has taken part in the current batch. */
  isTouched = false
  private readonly run: Run
  private readonly durable: Durable.Durable
  private readonly step: Redoable
  private state: object
  private stored: object
  /** The state before the last step. */
  private before: object

  constructor(
    role: Role,
    run: Run,
    durable: Durable.Durable,
    self: Address.Address,
    recovered: object | undefined,
    timers: RoleTimers,
    { keys, members, randomInt }: Pick<Step, "keys" | "members" | "randomInt">,
  ) {
    const initial = role.initial({ self, members })
    this.run = run
    this.durable = durable
    this.timers = timers
    this.stored = durable.held(self.instance, initial, recovered)
    this.state = { ...initial, ...recovered }
    this.before = this.state
    this.step = { self, members, from: self, outputs: [], randomInt, keys }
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
    this.state = this.run(this.state, stimulus, step)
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
// Runs a role: one fiber drains the mailbox, batch by batch, for all instances of the role.

/** An output that leaves the role once its durable state is synced. */
export type Leaving = Extract<Output, { readonly _tag: "Send" | "Broadcast" | "Emit" }>

/** The parts of a node that a role's fiber uses. */
export interface Host {
  readonly node: NodeId
  readonly members: ReadonlyArray<NodeId>
  /** The keys of the node, if the role signs. */
  readonly keys: Keys | undefined
  readonly commit: Commit
  /** Adds writes to the next sync, without causing one. */
  readonly note: (writes: ReadonlyArray<Write>) => void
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
  const timers = yield* Timers
  const recorder = yield* Recorder
  const context = yield* Effect.context<never>()
  const setDepth = bindMetric(metrics.mailboxDepth(role.name), context)
  // Each role has its own random source, so its draws do not depend on those of other roles.
  const seed = yield* Random.nextInt
  const random = yield* Random.withSeed(Random.Random, `${seed} ${role.name}`)
  const randomInt = (bound: number) => Math.floor(random.nextDoubleUnsafe() * bound)

  const isRefusing = Context.get(context, ChangesInPlace) === "refused"
  const initial = role.initial({ self: Address.make(host.node, role.name), members: host.members })
  const durable = Durable.make(role, initial)
  let isNamed = false
  const onCopy = (defect: RoleDefect) => {
    if (isRefusing) throw defect
    if (isNamed) return
    isNamed = true
    const [what] = defect.message.split("\n")
    Effect.runForkWith(context)(
      Effect.logWarning(`${what}. The handler ran again on a copy, which is slower`, defect.cause),
    )
  }
  const run: Run = isUnchecked(role) ? (...step) => runStep(role, ...step) : guarded(role, onCopy)
  const instances = new Map<string, RoleInstance>()
  const addInstance = (id: string, recovered?: object): RoleInstance => {
    const roleTimers = new RoleTimers(timers, (timer, ring) => mailbox.ring(timer, ring, id))
    const self = Address.make(host.node, role.name, id)
    const instance = new RoleInstance(role, run, durable, self, recovered, roleTimers, { ...host, randomInt })
    instances.set(id, instance)
    return instance
  }

  // The current batch: the instances that took part, and the outputs that wait for the sync.
  let touched: Array<RoleInstance> = []
  let held: Array<{ readonly self: Address.Address; readonly output: Leaving }> = []
  let isSweepDue = false

  const take = (instance: RoleInstance, outputs: ReadonlyArray<Output>) => {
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
  const handle = (instance: RoleInstance, stimulus: Stimulus, from: Address.Address) => {
    if (!instance.isTouched) touched.push(instance)
    instance.isTouched = true
    const outputs = instance.handle(stimulus, from)
    if (recorder !== undefined && (instance.hasChanged || stimulus._tag === "Start")) {
      recorder({ _tag: "Changed", self: instance.self, state: instance.current })
    }
    take(instance, outputs)
  }
  const handleItem = (item: Item) => {
    if (item._tag === "Sweep") return void (isSweepDue = true)
    if (host.isRetired?.(item.instance)) return
    const instance = instances.get(item.instance) ?? begin(item.instance)
    if (item._tag === "Message") {
      host.count(item.message)
      recorder?.({ _tag: "Received", from: item.from, to: instance.self, message: item.message })
      handle(instance, item, item.from)
    } else if (instance.timers.take(item.name, item.id)) {
      recorder?.({ _tag: "TimerFired", self: instance.self, timer: item.name })
      handle(instance, item, instance.self)
    }
  }
  const begin = (id: string, recovered?: object): RoleInstance => {
    const instance = addInstance(id, recovered)
    handle(instance, start, instance.self)
    return instance
  }
  const release = (outputs: typeof held) => {
    for (const { output, self } of outputs) host.release(self, output)
  }
  /** Removes the retired instances, and adds the writes that delete their state. */
  const sweep = (writes: Array<Write>) => {
    isSweepDue = false
    for (const [id, instance] of instances) {
      if (!host.isRetired?.(id)) continue
      instance.timers.cancelAll()
      instances.delete(id)
      const deletions = durable.erase(id)
      if (host.deletesCells) writes.push(...deletions)
    }
  }
  /** Ends the batch: runs `onDrained`, syncs the changes, and then releases the outputs. */
  const settle = (): Effect.Effect<void, StorageError> => {
    if (role.handlesDrained) { for (const instance of touched) handle(instance, drained, instance.self) }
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
    touched = []
    if (isSweepDue) sweep(writes)
    const outputs = held
    held = []
    if (writes.length === 0) {
      release(outputs)
      return Effect.void
    }
    return Effect.map(host.commit(writes), () => {
      const { texts } = host
      if (texts !== undefined) { for (const { state, writes } of changes) durable.synced(state, writes, texts) }
      release(outputs)
    })
  }
  const turn: Turn = (batch) => {
    setDepth(batch.length)
    for (const item of batch) handleItem(item)
    return settle()
  }

  // In steps of its own, so that nothing holds on to what was loaded while the role runs.
  const work = load.pipe(
    Effect.flatMap(durable.restore),
    Effect.flatMap((recovered) => {
      begin("", recovered.get(""))
      for (const [id, fields] of recovered) {
        if (host.isRetired?.(id)) addInstance(id, fields)
        else if (id !== "") begin(id, fields)
      }
      isSweepDue = true
      return settle()
    }),
    Effect.flatMap(() => mailbox.drain(host.spans ? traced(role, host.node, turn) : turn)),
  )
  const cancelTimers = Effect.sync(() => {
    for (const instance of instances.values()) instance.timers.cancelAll()
  })
  const noteTheRest = Effect.sync(() => {
    for (const instance of instances.values()) host.note(instance.lastChanges())
  })
  return yield* Effect.ensuring(Effect.onInterrupt(work, () => noteTheRest), cancelTimers)
})
