/**
 * The steps of a model's roles. Each is run once and then remembered.
 *
 * @module
 */
import type { Role } from "../../role/Role.ts"
import { text } from "./Canonical.ts"
import { Disks } from "./Disks.ts"
import type { Chronicle } from "./Histories.ts"
import type { Layout, Slot } from "./Layout.ts"
import type { Outcomes } from "./Outcome.ts"
import type { Local, Parts } from "./Parts.ts"
import { Runner } from "./Runner.ts"

const none: Outcomes = { all: [], defect: undefined }

/** The steps from one local state that have run so far. */
class Known {
  /** By letter. */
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
  private readonly known: Array<Known> = []

  constructor(layout: Layout, parts: Parts, histories: Chronicle) {
    this.layout = layout
    this.parts = parts
    this.disks = new Disks(layout, parts)
    this.runner = new Runner(layout, parts, this.disks, histories)
  }

  /** The role receives a message, and its mailbox is drained. */
  receive(id: number, letter: number): Outcomes {
    return this.message(this.from(id).received ??= new Map(), id, letter, false)
  }

  /** The role receives a message of a batch that continues. */
  take(id: number, letter: number): Outcomes {
    return this.message(this.from(id).taken ??= new Map(), id, letter, true)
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
    const { slot, state } = this.local(id)
    return this.from(id).disk ??= this.disks.durable(slot, state)
  }

  /** The local state of a role that has not started yet. */
  initial(slot: Slot): number {
    return this.parts.local(slot, this.disks.initial(slot), [])
  }

  /** The local state of a role whose node has stopped for good. */
  stop(id: number): number {
    const before = this.local(id)
    return this.from(id).stopped ??= this.parts.local(before.slot, this.disks.revived(before, "kept"), [], true)
  }

  private from(id: number): Known {
    return this.known[id] ??= new Known()
  }

  private local(id: number): Local {
    const local = this.parts.locals[id]
    if (local === undefined) throw new Error(`no local state has the id ${id}`)
    return local
  }

  private message(known: Map<number, Outcomes>, id: number, letter: number, inBatch: boolean): Outcomes {
    let outcomes = known.get(letter)
    if (outcomes === undefined) known.set(letter, outcomes = this.runMessage(id, letter, inBatch))
    return outcomes
  }

  private runMessage(id: number, letterId: number, inBatch: boolean): Outcomes {
    const letter = this.parts.letters[letterId]
    if (letter === undefined) return none
    const { message } = letter.envelope
    return this.runner.run({ local: this.local(id), id, stimulus: { _tag: "Message", message }, letter, inBatch })
  }

  private runTimer(id: number, timer: number): Outcomes {
    const local = this.local(id)
    const name = local.slot.role.timers[timer] ?? ""
    const timers = local.timers.filter((other) => other !== timer)
    return this.runner.run({ local: { ...local, timers }, id, stimulus: { _tag: "Timer", name } })
  }

  private runAction(id: number, index: number): Outcomes {
    const local = this.local(id)
    const action = this.layout.world.actions?.[index]
    if (action === undefined) return none
    const role: Role = { ...local.slot.role, handle: (state, _, situation) => action.run(state, situation) }
    return this.runner.run({ local, id, stimulus: { _tag: "Action", name: action.name }, role })
  }

  private runStart(id: number, lazy: "kept" | "lost"): Outcomes {
    const local = this.local(id)
    const state = this.disks.revived(local, lazy)
    const { encode } = this.parts.codecsOf(local.slot.role).state
    if (lazy === "lost" && text(encode(state)) === text(encode(this.disks.revived(local, "kept")))) {
      return this.restart(id, "kept")
    }
    const reversals = this.parts.orders.reversals(state, { name: local.slot.role.name, encode })
    return this.runner.run({ local: { ...local, state, reversals, timers: [] }, id, stimulus: { _tag: "Start" } })
  }
}
