/**
 * Runs one step with every possible outcome.
 *
 * @module
 */
import { Formatter } from "effect"
import * as Address from "../../model/Address.ts"
import { freeze } from "../../model/storable/freeze.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { Role } from "../../role/Role.ts"
import { InvariantViolation } from "../../role/invariant.ts"
import { changedInPlace, RoleDefect, runStep } from "../../role/runStep.ts"
import type { Output, Step } from "../../role/Step.ts"
import { normalise, text } from "./Canonical.ts"
import type { Disks } from "./Disks.ts"
import type { Envelope, Stimulus } from "./Event.ts"
import type { Chronicle } from "./Histories.ts"
import { InvalidModel } from "./InvalidModel.ts"
import type { Layout, Slot } from "./Layout.ts"
import type { Outcome, Outcomes, Remains } from "./Outcome.ts"
import { collect } from "./Outputs.ts"
import type { Letter, Local, Parts } from "./Parts.ts"
import { largestBound, Script } from "./Script.ts"
import { Symbols } from "./Symbols.ts"

/** A step to run. */
export interface Task {
  /** The role's local state when it takes the step. */
  readonly local: Local
  /**
   * The id of the local state before the step, with its timer still set or its node still down. A step that ends in the
   * same state was idle.
   */
  readonly id: number
  readonly stimulus: Stimulus
  /** The letter, if the stimulus is a message. */
  readonly letter?: Letter
  /** The role whose handler runs, for example one that takes an action. Default: the role of `local`. */
  readonly role?: Role
  /** Whether the step is part of a batch, so that the mailbox is not drained after it. */
  readonly inBatch?: boolean
}

/** Runs steps, once for each combination of their random draws. */
export class Runner {
  private readonly layout: Layout
  private readonly parts: Parts
  private readonly disks: Disks
  private readonly histories: Chronicle
  private readonly symbols = new Symbols()

  constructor(layout: Layout, parts: Parts, disks: Disks, histories: Chronicle) {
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
    const { orders } = this.parts
    const compare = (topic: string, change: Partial<Task>) =>
      orders.compare(
        topic,
        this.effects(outcomes),
        () => this.effects(orders.unwatched(() => this.runAll({ ...task, ...change }))),
      )
    for (const [topic, state] of task.local.reversals()) compare(topic, { local: { ...task.local, state } })
    for (const [topic, message] of task.letter?.reversals() ?? []) {
      compare(topic, { stimulus: { _tag: "Message", message } })
    }
    return outcomes
  }

  /** A text that is equal for steps with the same effects. */
  private effects({ all }: Outcomes): string {
    const { links } = this.parts
    const queue = (letter: number) => this.layout.world.network === "ordered" ? links[letter] ?? 0 : letter
    return all.map(({ event, local, sends }) => {
      const happened = this.histories.events[event]
      const emitted = happened?._tag === "Handled" ? happened.emitted : []
      return text([local, sends.toSorted((a, b) => queue(a) - queue(b)), normalise(emitted)], Formatter.format)
    }).sort().join()
  }

  private runAll(task: Task): Outcomes {
    const script = new Script()
    const all: Array<Outcome> = []
    try {
      do {
        const outcome = this.once(task, script)
        if (outcome !== undefined) all.push(outcome)
      } while (script.advance())
      return { all, defect: undefined }
    } catch (cause) {
      const inner = cause instanceof RoleDefect ? cause.cause : cause
      if (inner instanceof InvalidModel) throw inner
      const problem = cause instanceof RoleDefect ? cause.problem : messageOf(cause)
      const what = inner instanceof InvariantViolation ? `it violates an invariant: ${problem}` : problem
      return { all: [], defect: `${describe(task.local.slot, task.stimulus)}: ${what}` }
    }
  }

  /** One outcome; `undefined` if the handler declines. */
  private once({ id, inBatch = false, local, stimulus, ...rest }: Task, script: Script): Outcome | undefined {
    const { slot, state: before } = local
    const { letter, role = slot.role } = rest
    const from = letter?.envelope.from ?? slot.self
    const outputs: Array<Output> = []
    let isDeclined = false
    const step = (from: Address.Address): Step => ({
      self: slot.self,
      members: this.layout.members,
      from,
      outputs,
      randomInt: (bound) => script.draw(this.checkedBound(slot, bound)),
      keys: slot.role.signs ? this.symbols.keysOf(slot.self.node) : undefined,
      onDecline: () => isDeclined = true,
    })
    freeze(before)
    const given = this.written(local)
    const asked = stimulus._tag === "Action" ? { _tag: "Message" as const, message: stimulus } : stimulus
    let after = runStep(role, before, asked, step(from))
    if (isDeclined) return undefined
    if (slot.role.handlesDrained && !inBatch) after = runStep(slot.role, after, { _tag: "Drained" }, step(slot.self))
    if (given !== this.written(local)) throw new Error(changedInPlace)
    const { beforeSync, emitted, letters, sent, timers } = collect(local, outputs, this.layout.members, this.parts)
    const known = this.parts.locals[id]
    const isSame = after === known?.state && timers.join() === known.timers.join()
    const next = isSame ? id : this.parts.local(slot, after, timers, false, before)
    const { self } = slot
    const event = this.histories.event({ _tag: "Handled", self, from, stimulus, before, after, sent, emitted })
    const cut = (sent: ReadonlyArray<Envelope>) =>
      this.histories.event({ _tag: "Torn", self, from, stimulus, before, sent })
    const isEarly = beforeSync.sent.length > 0
    let torn: Remains | undefined
    if (inBatch || (isEarly && this.disks.durable(slot, before) !== this.disks.durable(slot, after))) {
      const event = cut(beforeSync.sent)
      torn = { sends: beforeSync.letters, event, held: inBatch && isEarly ? cut([]) : event }
    }
    const idle = next === id && sent.length === 0 && emitted.length === 0
    return { local: next, sends: letters, event, idle, torn }
  }

  /** The encoded state, if a handler could change it unnoticed. */
  private written({ isSolid, slot, state }: Local): string | undefined {
    return isSolid ? undefined : text(this.parts.codecsOf(slot.role).state.encode(state))
  }

  private checkedBound(slot: Slot, bound: number): number {
    if (Number.isInteger(bound) && bound >= 1 && bound <= largestBound) return bound
    throw new InvalidModel({
      model: this.layout.world.name,
      problem: `${
        Address.format(slot.self)
      } draws one of ${bound} numbers, and the explorer tries each of them; draw from 1 to ${largestBound}`,
    })
  }
}

const describe = ({ self }: Slot, stimulus: Stimulus): string => {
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
