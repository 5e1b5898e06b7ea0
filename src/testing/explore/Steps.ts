/**
 * The steps of a model's roles. Each is run once and then remembered.
 *
 * @module
 */
import { Formatter } from "effect"
import { invariant, InvariantViolation, violated } from "../../internal/invariant.ts"
import { memoize } from "../../internal/memoize.ts"
import { messageOf } from "../../internal/messageOf.ts"
import * as Address from "../../model/Address.ts"
import { ofText } from "../../model/hash.ts"
import type { Keys } from "../../model/Keys.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { freeze } from "../../model/storable/freeze.ts"
import type * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import { changedInPlace, RoleDefect, runStep } from "../../role/runStep.ts"
import type { Output, Step } from "../../role/Step.ts"
import { StepTraps } from "../simulation/RealWorldTraps.ts"
import { normalise, text } from "./Canonical.ts"
import type { Clocks } from "./Clocks.ts"
import type { Envelope, Event, Handled, Stimulus, Torn } from "./Event.ts"
import { type Actor, InvalidModel, type Layout } from "./Layout.ts"
import { maxDrawValues } from "./limits.ts"
import type { History } from "./Model.ts"
import { bytesOf, type Local, type Packet, Pairs, type Parts } from "./Parts.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What surrounds a role: its disk, its outputs, its random draws and its keys.

/** Finds the durable part of a state, and the state of a role that restarts from its disk. */
class Disks {
  private readonly layout: Layout
  private readonly parts: Parts
  private readonly traps = new StepTraps()

  constructor(layout: Layout, parts: Parts) {
    this.layout = layout
    this.parts = parts
  }

  /** The initial state of a role with an empty disk. Throws `InvalidModel` if the role's `initial` throws. */
  initial({ role, self }: Actor): object {
    try {
      return this.traps.run(() => role.initial({ self, members: this.layout.members }))
    } catch (cause) {
      const problem = messageOf(cause)
      throw new InvalidModel({
        model: this.layout.world.name,
        problem: `the initial state of ${Address.format(self)} throws: ${problem}; correct its \`initial\``,
      })
    }
  }

  /** The state of a role that restarts from its disk, with its lazy fields kept or lost. */
  recovered({ actor, state }: Local, lazy: "kept" | "lost"): object {
    const { durable, lazy: lazyFields } = actor.role
    const fields = new Set(lazy === "kept" ? [...durable, ...lazyFields] : durable)
    return {
      ...this.initial(actor),
      ...Object.fromEntries(Object.entries(state).filter(([key]) => fields.has(key))),
    }
  }

  /** The durable part of a state as text: equal texts mean equal disks of the same role. */
  durable({ role }: Actor, state: object): string {
    const json = this.parts.codecsOf(role).state.encode(state)
    return text(role.durable.map((field) => Object.entries(json ?? {}).find(([key]) => key === field)))
  }
}

/** Messages that leave, in order. `packets` holds only those to roles of the model. */
interface Outgoing {
  readonly sent: ReadonlyArray<Envelope>
  readonly packets: ReadonlyArray<number>
}

/** The outputs of a step, grouped by kind. */
interface Collected extends Outgoing {
  /** The messages that are sent before the sync. */
  readonly beforeSync: Outgoing
  readonly emitted: ReadonlyArray<Message.Any>
  /** The timers that are set after the step. */
  readonly timers: ReadonlyArray<number>
}

/** The addresses that a send or a broadcast goes to. */
const recipients = (output: Output, self: Address.Address, members: ReadonlyArray<NodeId>, parts: Parts) => {
  if (output._tag === "Send") return [output.to]
  if (output._tag !== "Broadcast") return []
  return (output.among ?? members)
    .filter((member) => output.includeSelf || member !== self.node)
    .map((member) => Address.make(member, output.role, self.instance))
    // A broadcast reaches only the members that have the role.
    .filter((to) => parts.target(to) !== undefined)
}

/** Groups the outputs of a step. Throws if the role may not send, emit or set one of them. */
const collect = (
  { actor, timers }: Local,
  outputs: ReadonlyArray<Output>,
  members: ReadonlyArray<NodeId>,
  parts: Parts,
): Collected => {
  const { emits, sends } = parts.codecsOf(actor.role)
  const all = { sent: new Array<Envelope>(), packets: new Array<number>() }
  const beforeSync = { sent: new Array<Envelope>(), packets: new Array<number>() }
  const emitted: Array<Message.Any> = []
  const set = new Set(timers)
  const timer = (name: string): number => {
    const index = actor.role.timers.indexOf(name)
    if (index < 0) {
      throw new Error(`${actor.role.name} has no timer ${name}; its timers are ${actor.role.timers.join(", ")}`)
    }
    return index
  }
  for (const output of outputs) {
    switch (output._tag) {
      case "Send":
      case "Broadcast":
        for (const to of recipients(output, actor.self, members, parts)) {
          const { message } = output
          const target = parts.target(to)
          sends.encode(message)
          const packets = target === undefined ? [] : [parts.packet(actor.self, target, message, sends)]
          for (const outgoing of output.beforeSync ? [all, beforeSync] : [all]) {
            outgoing.sent.push({ from: actor.self, to, message })
            outgoing.packets.push(...packets)
          }
        }
        break
      case "Emit":
        emits.encode(output.event)
        emitted.push(output.event)
        break
      case "SetTimer":
        set.add(timer(output.name))
        break
      case "CancelTimer":
        set.delete(timer(output.name))
        break
      case "Become":
        break
    }
  }
  return { ...all, beforeSync, emitted, timers: Array.from(set).sort((a, b) => a - b) }
}

/**
 * Enumerates the random draws of one step.
 *
 * Replays a prefix of choices and then draws 0. `advance` moves on to the next combination.
 */
class DrawEnumerator {
  private choices: Array<number> = []
  private bounds: Array<number> = []
  private position = 0

  draw(bound: number): number {
    const choice = this.choices[this.position] ?? 0
    this.choices[this.position] = choice
    this.bounds[this.position] = bound
    this.position++
    return choice
  }

  /** Moves on to the next combination. Returns false if there is none. */
  advance(): boolean {
    this.choices.length = this.position
    this.position = 0
    for (;;) {
      const last = this.choices.pop()
      if (last === undefined) return false
      if (last + 1 < (this.bounds[this.choices.length] ?? 0)) {
        this.choices.push(last + 1)
        return true
      }
    }
  }
}

/** A short name for a term, the same in every search. A term may hold other terms, and would soon be very long. */
const nameOf = (term: string): string =>
  [ofText(term), ofText(term.split("").reverse().join(""))].map((part) => (part >>> 0).toString(36)).join("-")

/**
 * The keys of explored nodes. Signatures and digests are symbols, not numbers (Dolev and Yao, 1983): each stands for
 * exactly one term, such as "a signs this text". A role can make the signatures of its own node only.
 */
export class Symbols {
  private readonly terms = new Map<string, string>()

  keysOf(node: NodeId): Keys {
    return {
      node,
      sign: (text) => this.symbol(`${node}:`, text),
      verify: (signer, text, signature) => signature === this.symbol(`${signer}:`, text),
      digest: (text) => this.symbol("#", text),
    }
  }

  private symbol(operator: string, text: string): string {
    const symbol = operator + nameOf(text)
    invariant((this.terms.get(symbol) ?? text) === text, `the explorer has given two terms the name ${symbol}`)
    this.terms.set(symbol, text)
    return symbol
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The outcomes of steps, their events, and the values of the history variable.

/** The part of a step that remains if a crash interrupts it. */
export interface TornStep {
  /** The packets that are sent before the sync. */
  readonly sends: ReadonlyArray<number>
  /** The event in which these packets leave. */
  readonly event: number
  /** The event in which they do not leave, because an earlier step of the batch changed the durable state. */
  readonly held: number
  /** The time that the step read, if it asked. */
  readonly nowMs: number | undefined
}

/** One possible outcome of a step. */
export interface Outcome {
  /** The id of the role's local state after the step. */
  readonly local: number
  /** The packets sent to roles of the model, in order. */
  readonly sends: ReadonlyArray<number>
  readonly event: number
  /** Whether the step changed, sent and emitted nothing. */
  readonly idle: boolean
  /** The time that the step read, if it asked. */
  readonly nowMs: number | undefined
  /**
   * What remains if the node crashes before the sync. Set for every step within a batch, and for other steps only if it
   * differs from a crash after the step.
   */
  readonly torn: TornStep | undefined
}

/** All possible outcomes of a step, one for each combination of its random draws. */
export interface Outcomes {
  readonly all: ReadonlyArray<Outcome>
  /** The problem, if the handler failed. */
  readonly defect: string | undefined
  /** Set if the step asks for the time. It then has outcomes only at a given moment: see `Budgets.allowed`. */
  readonly at?: (moment: number) => Outcomes
  /** Whether the time makes a difference at that moment. */
  readonly dependsOnTime?: boolean
}

type EventTable = Pick<Histories<unknown>, "event" | "events">

/** Interned values of the history variable. */
export class Histories<H> {
  readonly events: Array<Event> = []
  readonly values: Array<H> = []
  private readonly sends: Array<ReadonlyArray<number>> = []
  private readonly history: History<H> | undefined
  private readonly ids = new Map<string, number>()
  private readonly next = new Pairs()
  private readonly model: string
  private valueBytes = 0

  /** The initial history has the id 0. In a model that records none it is the only one. */
  constructor(model: string, history: History<H> | undefined) {
    this.model = model
    this.history = history
    if (history !== undefined) this.value(history.initial)
  }

  get bytes(): number {
    return this.next.bytes + this.valueBytes + 700 * this.events.length
  }

  /** A number that grows whenever a handler or `record` has run. */
  get runs(): number {
    return this.events.length + this.next.count
  }

  /** Stores an event in which these packets leave, and returns its id. */
  event(event: Event, sends: ReadonlyArray<number> = []): number {
    this.sends.push(sends)
    return this.events.push(event) - 1
  }

  /** The packets that leave in an event. */
  sentIn(event: number): ReadonlyArray<number> {
    return this.sends[event] ?? violated(`no event has the id ${event}`)
  }

  value(value: H): number {
    const ordered = normalise(value)
    const key = text(ordered)
    const id = this.ids.get(key)
    if (id !== undefined) return id
    this.valueBytes += bytesOf(key)
    this.ids.set(key, this.values.length)
    return this.values.push(ordered) - 1
  }

  /** The id of the history after this event. */
  after(history: number, event: number): number {
    if (this.history === undefined) return history
    const known = this.next.get(history, event)
    return known >= 0 ? known : this.next.add(history, event, this.record(this.history, history, event))
  }

  private record(variable: History<H>, history: number, event: number): number {
    const value = this.values[history]
    const happened = this.events[event] ?? violated(`no event has the id ${event}`)
    try {
      const next = variable.record(value as H, happened)
      return next === value ? history : this.value(next)
    } catch (cause) {
      throw new InvalidModel({
        model: this.model,
        problem: `its history cannot record an event (${String(cause)}); ` +
          "`record` must return numbers, strings, booleans, arrays, objects, Sets or Maps",
      })
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Runs one step with every possible outcome.

/** A step to run. */
interface Task {
  /** The role's local state when it takes the step. */
  readonly local: Local
  /**
   * The id of the local state before the step, with its timer still set or its node still down. A step that ends in the
   * same state was idle.
   */
  readonly id: number
  readonly stimulus: Stimulus
  /** The packet, if the stimulus is a message. */
  readonly packet?: Packet
  /** The role whose handler runs, for example one that takes an action. Default: the role of `local`. */
  readonly role?: Role
  /** Whether the step is part of a batch, so that the mailbox is not drained after it. */
  readonly inBatch?: boolean
  /** What the clock shows. Without it, the step ends if it asks. */
  readonly nowMs?: number
}

/** What the handlers of a step return. */
interface Result {
  readonly after: object
  readonly outputs: ReadonlyArray<Output>
}

/** Ends a step that asks for the time before it has one. */
const askedForTime = new Error("it asked for the time")

const needsTime: Outcomes = { all: [], defect: undefined }

/** Runs steps, once for each combination of their random draws. */
class Runner {
  private readonly layout: Layout
  private readonly parts: Parts
  private readonly disks: Disks
  private readonly histories: EventTable
  private readonly clocks: Clocks
  private readonly symbols = new Symbols()
  private readonly traps = new StepTraps()

  constructor(layout: Layout, parts: Parts, disks: Disks, histories: EventTable, clocks: Clocks) {
    this.clocks = clocks
    this.layout = layout
    this.parts = parts
    this.disks = disks
    this.histories = histories
  }

  /**
   * The outcomes of a step, or the failure of its handler. Throws `InvalidModel` if it draws from too large a range.
   */
  run(task: Task): Outcomes {
    const outcomes = this.runAll(task)
    if (outcomes === needsTime) return this.timed(task)
    const { orders } = this.parts
    const compare = (topic: string, change: Partial<Task>) =>
      orders.compare(
        topic,
        this.effects(outcomes),
        () => this.effects(orders.unwatched(() => this.runAll({ ...task, ...change }))),
      )
    for (const [topic, state] of task.local.reversals()) compare(topic, { local: { ...task.local, state } })
    for (const [topic, message] of task.packet?.reversals() ?? []) {
      compare(topic, { stimulus: { _tag: "Message", message } })
    }
    return outcomes
  }

  /** The outcomes of a step that asks for the time. Moments that allow the same time share its outcomes. */
  private timed(task: Task): Outcomes {
    const runAt = memoize((nowMs) => this.run({ ...task, nowMs }))
    const at = memoize((moment): Outcomes => {
      const { dependsOnTime, times } = this.clocks.readings(moment, (nowMs) => this.probe({ ...task, nowMs }))
      const each = times.map(runAt)
      return each.find(({ defect }) => defect !== undefined) ??
        { all: each.flatMap(({ all }) => all), defect: undefined, dependsOnTime }
    })
    return { ...needsTime, at }
  }

  /** All that a step does, as text. It adds nothing to the tables. The delays of timers mean nothing to a model. */
  private probe(task: Task): string {
    const { sends, state } = this.parts.codecsOf(task.local.actor.role)
    const plain = (output: Output) =>
      "message" in output ? { ...output, message: sends.encode(output.message) } : { ...output, delay: null }
    const draws = new DrawEnumerator()
    const results: Array<unknown> = []
    try {
      do {
        const result = this.handle(task, draws)
        results.push(result && [state.encode(result.after), result.outputs.map(plain)])
      } while (draws.advance())
      return text(results, Formatter.format)
    } catch {
      // This is a behaviour of its own, so the step will run at such a time, and report its defect.
      return "it fails"
    }
  }

  /** A text that is equal for steps with the same effects. */
  private effects({ all }: Outcomes): string {
    const { links } = this.parts
    const queue = (packet: number) => this.layout.world.network === "ordered" ? links[packet] ?? 0 : packet
    return all.map(({ event, local, sends }) => {
      const happened = this.histories.events[event]
      const emitted = happened?._tag === "Handled" ? happened.emitted : []
      return text([local, sends.toSorted((a, b) => queue(a) - queue(b)), normalise(emitted)], Formatter.format)
    }).sort().join()
  }

  private runAll(task: Task): Outcomes {
    const draws = new DrawEnumerator()
    const all: Array<Outcome> = []
    try {
      do {
        const outcome = this.once(task, draws)
        if (outcome !== undefined) all.push(outcome)
      } while (draws.advance())
      return { all, defect: undefined }
    } catch (cause) {
      const inner = cause instanceof RoleDefect ? cause.cause : cause
      if (inner instanceof InvalidModel) throw inner
      if (inner === askedForTime) return needsTime
      const problem = cause instanceof RoleDefect ? cause.problem : messageOf(cause)
      const what = inner instanceof InvariantViolation ? `it violates an invariant: ${problem}` : problem
      const clock = task.nowMs === undefined ? "" : `, while its clock shows ${task.nowMs}`
      return { all: [], defect: `${describe(task.local.actor, task.stimulus)}${clock}: ${what}` }
    }
  }

  /** Runs the handlers of a step; `undefined` if one declines. */
  private handle(task: Task, draws: DrawEnumerator): Result | undefined {
    const { actor, state: before } = task.local
    const { inBatch = false, local, nowMs, packet, role = actor.role, stimulus } = task
    const from = packet?.envelope.from ?? actor.self
    const outputs: Array<Output> = []
    let isDeclined = false
    const step = (from: Address.Address): Step => ({
      self: actor.self,
      members: this.layout.members,
      from,
      outputs,
      randomInt: (bound) => draws.draw(this.checkedBound(actor, bound)),
      keys: actor.role.signs ? this.symbols.keysOf(actor.self.node) : undefined,
      now: () => {
        if (nowMs === undefined) throw askedForTime
        return nowMs
      },
      onDecline: () => isDeclined = true,
    })
    freeze(before)
    const given = this.written(local)
    const asked = stimulus._tag === "Action" ? { _tag: "Message" as const, message: stimulus } : stimulus
    const after = this.traps.run(() => {
      const handled = runStep(role, before, asked, step(from))
      const drains = actor.role.handlesDrained && !inBatch && !isDeclined
      return drains ? runStep(actor.role, handled, { _tag: "Drained" }, step(actor.self)) : handled
    })
    if (isDeclined) return undefined
    if (given !== this.written(local)) throw new Error(changedInPlace)
    return { after, outputs }
  }

  /** One outcome; `undefined` if the handler declines. */
  private once(task: Task, draws: DrawEnumerator): Outcome | undefined {
    const result = this.handle(task, draws)
    if (result === undefined) return undefined
    const { after, outputs } = result
    const { id, inBatch = false, local, local: { actor, state: before }, nowMs, packet, stimulus } = task
    const from = packet?.envelope.from ?? actor.self
    const { beforeSync, emitted, packets, sent, timers } = collect(local, outputs, this.layout.members, this.parts)
    const known = this.parts.locals[id]
    const isSame = after === known?.state && timers.join() === known.timers.join()
    const next = isSame ? id : this.parts.local(actor, after, timers, false, before)
    const { self } = actor
    const record = (event: Handled | Torn, packets: ReadonlyArray<number>) =>
      this.histories.event(nowMs === undefined ? event : { ...event, nowMs }, packets)
    const event = record({ _tag: "Handled", self, from, stimulus, before, after, sent, emitted }, packets)
    const cut = ({ packets, sent }: Outgoing) => record({ _tag: "Torn", self, from, stimulus, before, sent }, packets)
    const isEarly = beforeSync.sent.length > 0
    let torn: TornStep | undefined
    if (inBatch || (isEarly && this.disks.durable(actor, before) !== this.disks.durable(actor, after))) {
      const event = cut(beforeSync)
      const held = inBatch && isEarly ? cut({ packets: [], sent: [] }) : event
      torn = { sends: beforeSync.packets, event, held, nowMs }
    }
    const idle = next === id && sent.length === 0 && emitted.length === 0
    return { local: next, sends: packets, event, idle, nowMs, torn }
  }

  /** The encoded state, if a handler could change it unnoticed. */
  private written({ isSolid, actor, state }: Local): string | undefined {
    return isSolid ? undefined : text(this.parts.codecsOf(actor.role).state.encode(state))
  }

  private checkedBound(actor: Actor, bound: number): number {
    if (Number.isInteger(bound) && bound >= 1 && bound <= maxDrawValues) return bound
    throw new InvalidModel({
      model: this.layout.world.name,
      problem: `${
        Address.format(actor.self)
      } draws one of ${bound} numbers, and the explorer tries each of them; draw from 1 to ${maxDrawValues}`,
    })
  }
}

const describe = ({ self }: Actor, stimulus: Stimulus): string => {
  const where = Address.format(self)
  switch (stimulus._tag) {
    case "Message":
      return `${where}, handling ${Formatter.format(stimulus.message)}`
    case "Timer":
      return `${where}, when its timer ${stimulus.name} fires`
    case "Action":
      return `${where}, in its action ${stimulus.name}`
    case "Drained":
      return `${where}, when its mailbox is drained`
    case "Start":
      return `${where}, at its start`
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Remembers the outcomes.

/** The steps from one local state that have run so far. */
class StepCache {
  /** By packet. */
  received: Map<number, Outcomes> | undefined
  taken: Map<number, Outcomes> | undefined
  /** By the index of the timer or the action. */
  readonly fired: Array<Outcomes | undefined> = []
  readonly acted: Array<Outcomes | undefined> = []
  drained: Outcomes | undefined
  kept: Outcomes | undefined
  lost: Outcomes | undefined
  stopped: number | undefined
  disk: string | undefined
}

/** Runs each step when it is first needed, and remembers its outcomes. */
export class Steps {
  private readonly layout: Layout
  private readonly parts: Parts
  private readonly disks: Disks
  private readonly runner: Runner
  /** By local state. */
  private readonly known: Array<StepCache> = []

  constructor(layout: Layout, parts: Parts, histories: EventTable, clocks: Clocks) {
    this.layout = layout
    this.parts = parts
    this.disks = new Disks(layout, parts)
    this.runner = new Runner(layout, parts, this.disks, histories, clocks)
  }

  /** The role receives a message, and its mailbox is drained. */
  receive(id: number, packet: number): Outcomes {
    return this.message(this.from(id).received ??= new Map(), id, packet, false)
  }

  /** The role receives a message of a batch that continues. */
  take(id: number, packet: number): Outcomes {
    return this.message(this.from(id).taken ??= new Map(), id, packet, true)
  }

  /** The role's mailbox is drained at the end of a batch. */
  drain(id: number): Outcomes {
    return this.from(id).drained ??= this.runner.run({
      local: this.local(id),
      id,
      stimulus: { _tag: "Drained" },
      inBatch: true,
    })
  }

  /** The role's timer with this index fires. */
  fire(id: number, timer: number): Outcomes {
    return this.from(id).fired[timer] ??= this.runTimer(id, timer)
  }

  /** The role takes the model's action with this index. */
  act(id: number, action: number): Outcomes {
    return this.from(id).acted[action] ??= this.runAction(id, action)
  }

  /** The role restarts from its disk, with its lazy fields kept or lost. Without lazy data, both are one object. */
  restart(id: number, lazy: "kept" | "lost"): Outcomes {
    const known = this.from(id)
    return lazy === "kept" ? known.kept ??= this.runStart(id, lazy) : known.lost ??= this.runStart(id, lazy)
  }

  /** The durable part of a local state as text: equal texts mean equal disks of the same role. */
  disk(id: number): string {
    const { actor, state } = this.local(id)
    return this.from(id).disk ??= this.disks.durable(actor, state)
  }

  /** The local state of a role that has not started yet. */
  initial(actor: Actor): number {
    return this.parts.local(actor, this.disks.initial(actor), [])
  }

  /** The local state of a role whose node has stopped for good. */
  stop(id: number): number {
    const before = this.local(id)
    return this.from(id).stopped ??= this.parts.local(before.actor, this.disks.recovered(before, "kept"), [], true)
  }

  private from(id: number): StepCache {
    return this.known[id] ??= new StepCache()
  }

  private local(id: number): Local {
    return this.parts.locals[id] ?? violated(`no local state has the id ${id}`)
  }

  private message(known: Map<number, Outcomes>, id: number, packet: number, inBatch: boolean): Outcomes {
    let outcomes = known.get(packet)
    if (outcomes === undefined) known.set(packet, outcomes = this.runMessage(id, packet, inBatch))
    return outcomes
  }

  private runMessage(id: number, packetId: number, inBatch: boolean): Outcomes {
    const packet = this.parts.packets[packetId] ?? violated(`no packet has the id ${packetId}`)
    const { message } = packet.envelope
    return this.runner.run({ local: this.local(id), id, stimulus: { _tag: "Message", message }, packet, inBatch })
  }

  private runTimer(id: number, timer: number): Outcomes {
    const local = this.local(id)
    const name = local.actor.role.timers[timer] ?? ""
    const timers = local.timers.filter((other) => other !== timer)
    return this.runner.run({ local: { ...local, timers }, id, stimulus: { _tag: "Timer", name } })
  }

  private runAction(id: number, index: number): Outcomes {
    const local = this.local(id)
    const action = this.layout.world.actions?.[index] ?? violated(`no action has the index ${index}`)
    const role: Role = { ...local.actor.role, handle: (state, _, situation) => action.run(state, situation) }
    return this.runner.run({ local, id, stimulus: { _tag: "Action", name: action.name }, role })
  }

  private runStart(id: number, lazy: "kept" | "lost"): Outcomes {
    const local = this.local(id)
    const state = this.disks.recovered(local, lazy)
    const { encode } = this.parts.codecsOf(local.actor.role).state
    if (lazy === "lost" && text(encode(state)) === text(encode(this.disks.recovered(local, "kept")))) {
      return this.restart(id, "kept")
    }
    const reversals = this.parts.orders.reversals(state, { name: local.actor.role.name, encode })
    return this.runner.run({ local: { ...local, state, reversals, timers: [] }, id, stimulus: { _tag: "Start" } })
  }
}
