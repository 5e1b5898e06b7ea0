/**
 * Takes single steps in a model for a reader who chooses them, and searches for a violation from any state so reached.
 *
 * @module
 */
import { at } from "../../internal/Rows.ts"
import * as Address from "../../model/Address.ts"
import { textOf } from "../../trace/json.ts"
import { partAt } from "../../trace/page/picture.ts"
import { nodeOf } from "../../trace/Trace.ts"
import { CachedPredicate } from "./CachedPredicate.ts"
import { Orders } from "./Canonical.ts"
import type { Counterexample, Happening, MessageSnapshot } from "./Counterexample.ts"
import { counterexamplesOf } from "./exploration.ts"
import type { Layout } from "./Layout.ts"
import { environment, type Model } from "./Model.ts"
import { type Choice, Choices, Draft } from "./Moves.ts"
import { noPacket } from "./Parts.ts"
import type { Property } from "./Property.ts"
import { type Limits, Search } from "./Search.ts"
import type { Outcomes } from "./Steps.ts"
import { Successors, type Visitor } from "./Successors.ts"
import * as Tables from "./Tables.ts"
import { happeningOf } from "./Tracer.ts"

/** A step that can be taken in a state. */
export interface Step {
  /** The state after it. */
  readonly row: Int32Array
  readonly happenings: ReadonlyArray<Happening>
  /** Whether the step never has to happen. */
  readonly isOptional: boolean
  /** Whether the step duplicates a message: it delivers one, and leaves a copy in a network that would consume it. */
  readonly keepsCopy: boolean
}

/** Everything that can happen in a state. */
export interface NextSteps {
  readonly steps: ReadonlyArray<Step>
  /** The failures of handlers. Their steps cannot be taken. */
  readonly defects: ReadonlyArray<string>
}

/** The causes of a step as text, without its effects. Steps with equal causes differ by chance. */
export const causeOf = (happenings: ReadonlyArray<Happening>): string =>
  textOf(happenings.map((one) => "role" in one ? [one._tag, one.node, one.role, one.from, one.stimulus] : { ...one })) +
  readingsIn(happenings).join()

/** The times that roles read in these events. */
export const readingsIn = (happenings: ReadonlyArray<Happening>): ReadonlyArray<number> =>
  happenings.flatMap((one) => "role" in one && one.nowMs !== undefined ? [one.nowMs] : [])

/** Names a step by its cause, and by whether it duplicates a message. */
export const choiceOf = ({ happenings, keepsCopy }: Step): string => `${causeOf(happenings)} ${keepsCopy}`

/** The message that a role receives in this event, from the network or from a client. */
export const receivedIn = (happening: Happening): MessageSnapshot | undefined => {
  if (!("role" in happening)) return undefined
  const message = partAt(happening.stimulus, ["message"])
  return message === undefined
    ? undefined
    : { from: happening.from, to: `${happening.role}@${happening.node}`, message }
}

const isDelivery = (happening: Happening): boolean => {
  const received = receivedIn(happening)
  return received !== undefined && nodeOf(received.from) !== environment
}

/**
 * Lists the steps from any state, as the search does. It adds those that change nothing, which a search leaves out: a
 * reader may want to see that a stale message is ignored. Its methods throw `InvalidModel`.
 */
export class Walker<H> {
  readonly model: Model<H>
  readonly tables: Tables.Tables<H>
  private readonly successors: Successors<H>
  private readonly choices: Choices<H>
  private readonly draft: Draft<H>
  private readonly constraint: CachedPredicate<H> | undefined
  /** By event. */
  private readonly happenings: Array<Happening | undefined> = []

  constructor(model: Model<H>, layout: Layout) {
    this.model = model
    // A search may find that orders matter, and start again. A walk cannot, so it keeps them apart from the start.
    this.tables = Tables.make(layout, model.history, new Orders(model.distinctOrders ?? true))
    this.successors = new Successors(this.tables)
    this.choices = new Choices(this.tables)
    this.draft = new Draft(this.tables)
    this.constraint = model.constraint && new CachedPredicate(this.tables, "constraint", model.constraint)
  }

  /** The ways in which the roles can start. */
  starts(): NextSteps {
    return this.gather(undefined, (visitor) => this.successors.starts(visitor))
  }

  from(row: Int32Array): NextSteps {
    const { defects, steps } = this.gather(row, (visitor) => this.successors.from(row, 0, visitor))
    return { defects, steps: [...steps, ...this.stutters(row, steps)] }
  }

  /** Whether a state satisfies the model's constraint. */
  isWithin(row: Int32Array): boolean {
    return this.constraint === undefined || this.constraint.holds(row)
  }

  private gather(row: Int32Array | undefined, visit: (visitor: Visitor) => void): NextSteps {
    const steps = new Map<string, Step>()
    const defects = new Set<string>()
    visit({
      transition: (next, events, isOptional) => {
        const keepsCopy = row !== undefined && this.keepsCopy(row, next, events)
        const step = { row: next.slice(), happenings: this.happeningsOf(events), isOptional, keepsCopy }
        // Many random draws may lead to the same state.
        const identity = `${choiceOf(step)} ${next}`
        if (!steps.has(identity)) steps.set(identity, step)
      },
      defect: (message) => defects.add(message),
    })
    return { steps: [...steps.values()], defects: [...defects] }
  }

  /** Whether a role's inbox holds more after these events than they explain. */
  private keepsCopy(row: Int32Array, next: Int32Array, events: ReadonlyArray<number>): boolean {
    const { histories, parts, sites } = this.tables
    const steps = events.flatMap((id) => {
      const event = histories.events[id]
      return event?._tag === "Handled" || event?._tag === "Torn" ? [event] : []
    })
    const received = steps.filter(({ from, stimulus }) => stimulus._tag === "Message" && from.node !== environment)
    const actor = received[0] && parts.target(received[0].self)
    if (actor === undefined || this.model.network === "set") return false
    const arriving = steps.flatMap(({ sent }) => sent).filter(({ to }) => Address.equals(to, actor.self))
    const size = (state: Int32Array) => sites.packets(at(state, actor.index)).length
    return size(next) > size(row) - received.length + arriving.length
  }

  /** The deliveries, timers and restarts that change nothing. They use no budget. */
  private stutters(row: Int32Array, changing: ReadonlyArray<Step>): ReadonlyArray<Step> {
    const { draft, tables: { budget, layout } } = this
    const timersWait = this.model.timely === true &&
      changing.some(({ happenings, isOptional }) => !isOptional && happenings.some(isDelivery))
    draft.row.set(row)
    return layout.actors
      .flatMap((actor) => this.choices.all(actor, at(row, actor.index), at(row, budget)))
      .filter(({ kind }) => kind !== "timer" || !timersWait)
      .flatMap((choice) => {
        if (!this.attempt(choice) || draft.isChange) return []
        return [{
          row,
          happenings: this.happeningsOf(draft.events),
          isOptional: true,
          keepsCopy: choice.kind === "duplicate",
        }]
      })
  }

  /** Drafts the first outcome of a delivery, a timer or a restart. Returns false if there is none. */
  private attempt({ consumes, kind, actor, subject }: Choice): boolean {
    const { draft, tables: { histories, layout, steps } } = this
    const take = (actor: number, step: Outcomes): boolean => {
      const [outcome] = draft.allowed(step).all
      if (outcome === undefined) return false
      draft.become(actor, outcome)
      draft.send(outcome.sends)
      return true
    }
    draft.begin()
    if (kind === "timer") return take(actor, steps.fire(draft.local(actor), subject))
    if (kind === "delivery" || kind === "duplicate") {
      return consumes === noPacket && take(actor, steps.receive(draft.local(actor), subject))
    }
    const node = layout.nodes[subject]
    if (kind !== "restart" || node === undefined) return false
    draft.happen(histories.event({ _tag: "Restarted", node }))
    return layout.actors.every(({ index, self }) =>
      self.node !== node || take(index, steps.restart(draft.local(index), "kept"))
    )
  }

  private happeningsOf(events: ReadonlyArray<number>): ReadonlyArray<Happening> {
    return events.map((id) => this.happenings[id] ??= happeningOf(this.tables, id))
  }
}

/** The result of a search. */
export interface Searched {
  /** A behaviour that breaks a property. Its start is the state in which the search began. */
  readonly counterexample: Counterexample | undefined
  readonly states: number
  /** The `sometimes` properties that held in none of those states. */
  readonly unreached: ReadonlyArray<string>
  /** Whether the search has seen every state that can be reached, within the constraint. */
  readonly isExhausted: boolean
  /** Whether the constraint has cut off some behaviours. */
  readonly isCut: boolean
  /** The reasons to doubt the liveness properties that it found to hold. */
  readonly doubts: ReadonlyArray<string>
}

/** How many states to explore between two pauses. Few, because the first states run most of the handlers. */
const chunk = 64

/** Checks these properties from the state with this row on, and pauses often. Throws `InvalidModel`. */
export function* searchFrom<H>(
  walker: Walker<H>,
  row: Int32Array,
  properties: ReadonlyArray<Property<H>>,
  limits: Limits,
): Generator<unknown, Searched> {
  const model = { ...walker.model, properties, untilReached: false }
  const search = new Search(walker.tables, model, limits, row)
  while (!search.isDone) yield search.advance(chunk)
  const [counterexample] = yield* counterexamplesOf(search, model, limits)
  return {
    counterexample,
    states: search.states.count,
    unreached: [...search.unreached],
    isExhausted: search.bound === undefined,
    isCut: search.beyond > 0,
    doubts: search.doubts,
  }
}
