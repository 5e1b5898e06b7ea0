/**
 * Enumerates everything that can happen next in a global state.
 *
 * @module
 */
import { Formatter } from "effect"
import { at } from "../../internal/Rows.ts"
import { CachedPredicate } from "./CachedPredicate.ts"
import { standstill } from "./Clocks.ts"
import { type Actor, crashable } from "./Layout.ts"
import { type Choice, Choices, crashRank, Draft, type Move, Moves, type SendList } from "./Moves.ts"
import { noPacket } from "./Parts.ts"
import type { Outcome, Outcomes, TornStep } from "./Steps.ts"
import type { Tables } from "./Tables.ts"

/** Receives everything that can happen in a state. */
export interface Visitor {
  /**
   * Called for each transition, with the next state and the events. Both are valid only during the call. An optional
   * transition, such as a fault, never has to happen.
   */
  transition(next: Int32Array, events: ReadonlyArray<number>, isOptional: boolean): void
  /** Called if a handler fails. */
  defect(message: string): void
}

// ---------------------------------------------------------------------------------------------------------------------
// The effects of crashes on a global state.

/** A step or a batch that a crash interrupts. */
interface Torn {
  /** The actor of the role that takes the step. */
  readonly actor: number
  /** Adds to a new draft what happened before the crash. Returns false if this transition is not possible. */
  happen(): boolean
}

/** Enumerates the starts, and the crashes that are possible in a draft's state. */
class Crashes<H> {
  private readonly tables: Tables<H>
  private readonly draft: Draft<H>
  private readonly restartable: ReadonlyArray<number>
  private readonly stoppable: ReadonlyArray<number>
  /** The event ids of each node. */
  private readonly events: ReadonlyArray<{ readonly Restarted: number; readonly Stopped: number }>
  private visitor: Visitor = { transition: () => {}, defect: () => {} }

  constructor(tables: Tables<H>, draft: Draft<H>) {
    const { faults } = tables.layout.world
    this.tables = tables
    this.draft = draft
    this.restartable = crashable(tables.layout, faults?.restarts)
    this.stoppable = crashable(tables.layout, faults?.stops)
    this.events = tables.layout.nodes.map((node) => ({
      Restarted: tables.histories.event({ _tag: "Restarted", node }),
      Stopped: tables.histories.event({ _tag: "Stopped", node }),
    }))
  }

  /** Whether the role in this actor belongs to a stopped node. */
  isDown(actor: number): boolean {
    return this.stoppable.length > 0 && this.tables.parts.locals[this.draft.local(actor)]?.down === true
  }

  /** Visits every way in which all roles can start. */
  starts(visitor: Visitor): void {
    this.visitor = visitor
    this.startAll(this.tables.layout.actors, "kept", () => {
      this.draft.begin()
      return true
    }, "first")
  }

  /** Visits every way in which the node of this actor can stop or restart between steps. */
  between(visitor: Visitor, kind: "stop" | "restart", actor: number): void {
    this.visitor = visitor
    this[kind](this.tables.layout.actors[actor]?.node ?? 0, undefined)
  }

  /** Visits every crash in the middle of a step. */
  visit(visitor: Visitor, torn: Torn): void {
    const { columns, layout } = this.tables
    const node = layout.actors[torn.actor]?.node ?? 0
    this.visitor = visitor
    if (this.draft.has(columns.stops) && this.stoppable.includes(node)) this.stop(node, torn)
    if (this.draft.has(columns.restarts) && this.restartable.includes(node)) this.restart(node, torn)
  }

  private stop(node: number, torn: Torn | undefined): void {
    const { columns, layout, steps } = this.tables
    if (!this.crash("Stopped", node, torn, columns.stops)) return
    for (const { index } of layout.actorsOfNode[node] ?? []) {
      this.draft.put(index, steps.stop(this.draft.local(index)))
    }
    this.visitor.transition(this.draft.next, this.draft.events, true)
  }

  private restart(node: number, torn: Torn | undefined): void {
    const { columns, layout, steps } = this.tables
    const actors = layout.actorsOfNode[node] ?? []
    const begin = () => this.crash("Restarted", node, torn, columns.restarts)
    this.startAll(actors, "kept", begin, "again")
    const mayLoseMore = actors.some(({ index }) => {
      const local = this.draft.local(index)
      return steps.restart(local, "lost") !== steps.restart(local, "kept")
    })
    if (mayLoseMore) this.startAll(actors, "lost", begin, "again")
  }

  /** Begins a transition with a crash: first the effects of the interrupted step, then the crash event. */
  private crash(tag: "Restarted" | "Stopped", node: number, torn: Torn | undefined, column: number): boolean {
    const event = this.events[node]?.[tag]
    this.draft.begin()
    if (event === undefined || !this.draft.spend(column)) return false
    if (torn !== undefined && !torn.happen()) return false
    this.draft.happen(event)
    return true
  }

  /**
   * Starts these roles from their disks, with every combination of their random draws. Each start may also be
   * interrupted once by another crash.
   */
  private startAll(
    actors: ReadonlyArray<Actor>,
    lazy: "kept" | "lost",
    begin: () => boolean,
    which: "first" | "again" | "after a torn one",
  ): void {
    const steps = actors.map((actor) => this.tables.steps.restart(this.draft.local(actor.index), lazy))
    // The times of a start depend on what a torn step before it has read.
    if (steps.some(({ at }) => at !== undefined) && !begin()) return
    // All nodes first start at the same moment. A leap would tell them apart by their order.
    const starts = steps.map((step) => which === "first" ? step.at?.(standstill) ?? step : this.draft.allowed(step))
    for (const { defect } of starts) if (defect !== undefined) this.visitor.defect(defect)
    const combinations = starts.reduce((count, { all }) => count * all.length, 1)
    for (let combination = 0; combination < combinations; combination++) {
      if (!begin()) return
      let rest = combination
      for (const [i, { index }] of actors.entries()) {
        const all = starts[i]?.all ?? []
        const outcome = all[rest % all.length]
        rest = Math.floor(rest / all.length)
        if (outcome === undefined) continue
        this.draft.become(index, outcome)
        this.draft.send(outcome.sends)
      }
      if (this.draft.isPossible && (which === "first" || this.draft.isChange)) {
        this.visitor.transition(this.draft.next, this.draft.events, which !== "first")
      }
    }
    if (which === "after a torn one") return
    for (const [i, { node }] of actors.entries()) {
      if (!this.restartable.includes(node)) continue
      for (const { torn } of starts[i]?.all ?? []) {
        if (torn !== undefined) this.startAll(actors, lazy, () => begin() && this.tear(node, torn), "after a torn one")
      }
    }
  }

  /** Interrupts a start by a crash; another start follows. */
  private tear(node: number, torn: TornStep): boolean {
    const event = this.events[node]?.Restarted
    if (event === undefined || !this.draft.spend(this.tables.columns.restarts)) return false
    this.draft.read(torn.nowMs)
    this.draft.send(torn.sends)
    this.draft.happen(torn.event)
    this.draft.happen(event)
    return true
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Batches: how a role that handles `Drained` processes several messages at once.

/** One message of a batch: the choice, the role's state before it, and the outcome. */
interface Part {
  readonly choice: Choice
  readonly before: number
  readonly outcome: Outcome
}

/**
 * Enumerates the batches of two messages or more. A batch is extended only if `Drained` would do something now:
 * otherwise it is equivalent to two separate batches, which are explored as such.
 */
class Batches<H> {
  private readonly tables: Tables<H>
  private readonly draft: Draft<H>
  private readonly crashes: Crashes<H>
  private readonly choices: Choices<H>
  private readonly maxLength: number
  /** The messages of the current batch so far. */
  private readonly parts: Array<Part> = []
  private visitor: Visitor = { transition: () => {}, defect: () => {} }

  constructor(tables: Tables<H>, draft: Draft<H>, crashes: Crashes<H>, choices: Choices<H>) {
    this.tables = tables
    this.draft = draft
    this.crashes = crashes
    this.choices = choices
    this.maxLength = tables.layout.world.batch ?? 1
  }

  /** Visits every batch that can start in the draft's state. */
  visit(visitor: Visitor): void {
    if (this.maxLength === 1) return
    const { budget, layout } = this.tables
    const { row } = this.draft
    this.visitor = visitor
    for (const actor of layout.actors) {
      if (!actor.role.handlesDrained || this.crashes.isDown(actor.index)) continue
      this.extend(actor, this.draft.local(actor.index), at(row, actor.index), at(row, budget))
    }
  }

  /** Visits those that begin with this message. */
  beginWith(visitor: Visitor, choice: Choice): void {
    const { draft, tables: { budget, budgets, layout, sites } } = this
    const actor = layout.actors[choice.actor]
    if (this.maxLength === 1 || actor?.role.handlesDrained !== true) return
    this.visitor = visitor
    const site = sites.minus(at(draft.row, actor.index), choice.consumes)
    this.take(actor, draft.local(actor.index), choice, site, budgets.spend(at(draft.row, budget), choice.column))
  }

  /** Extends the batch by each message that the role may take, given its state, the inbox of a site and the budgets. */
  private extend(actor: Actor, local: number, site: number, budget: number): void {
    const { budgets, sites } = this.tables
    for (const choice of this.choices.messages(actor, site, budget)) {
      if (choice.kind === "loss") continue
      this.take(actor, local, choice, sites.minus(site, choice.consumes), budgets.spend(budget, choice.column))
    }
  }

  private take(actor: Actor, before: number, choice: Choice, site: number, budget: number): void {
    const { budgets, steps } = this.tables
    const { all, defect } = budgets.allowed(budget, steps.take(before, choice.subject))
    if (defect !== undefined) this.defect(defect)
    for (const outcome of all) {
      if (outcome.idle && choice.consumes === noPacket && choice.kind === "delivery") continue
      this.parts.push({ choice, before, outcome })
      this.tear(actor, this.parts, outcome)
      const left = budgets.read(budget, outcome.nowMs)
      const drained = budgets.allowed(left, steps.drain(outcome.local))
      if (this.parts.length > 1) this.drain(actor, outcome.local, drained)
      const goesOn = this.parts.length < this.maxLength && drained.all.some(({ idle }) => !idle)
      if (goesOn) this.extend(actor, outcome.local, site, left)
      this.parts.pop()
    }
  }

  private drain(actor: Actor, before: number, { all, defect }: Outcomes): void {
    const { draft, parts } = this
    if (defect !== undefined) this.defect(defect)
    for (const outcome of all) {
      draft.begin()
      for (const part of parts) {
        this.consume(part)
        draft.become(actor.index, part.outcome)
      }
      draft.become(actor.index, outcome)
      draft.send([...parts.flatMap(({ outcome }) => outcome.sends), ...outcome.sends])
      if (draft.isChange || parts.some(({ choice }) => choice.kind === "request")) {
        this.visitor.transition(draft.next, draft.events, parts.some(({ choice }) => choice.isOptional))
      }
      this.tear(actor, [...parts, { before, outcome }], outcome)
    }
  }

  private consume({ choice: { column, consumes, actor } }: Part): void {
    this.draft.spend(column)
    this.draft.consume(actor, consumes)
  }

  /**
   * Crashes the node after these steps of the batch, before the sync. A message marked `beforeSync` has already left,
   * unless an earlier step of the batch changed the durable state: then the message waits for the sync too.
   */
  private tear(actor: Actor, done: ReadonlyArray<Pick<Part, "before" | "outcome">>, { local }: Outcome): void {
    const { steps } = this.tables
    const stored = steps.disk(this.draft.local(actor.index))
    if (steps.disk(local) === stored) return
    const sends: Array<number> = []
    const events: Array<number> = []
    for (const { before, outcome: { torn } } of done) {
      if (torn === undefined) continue
      const leaves = steps.disk(before) === stored
      if (leaves) sends.push(...torn.sends)
      events.push(leaves ? torn.event : torn.held)
    }
    if (sends.length === 0) return
    this.crashes.visit(this.visitor, {
      actor: actor.index,
      happen: () => {
        for (const part of this.parts) this.consume(part)
        for (const { outcome } of done) this.draft.read(outcome.nowMs)
        this.draft.send(sends)
        for (const event of events) this.draft.happen(event)
        return true
      },
    })
  }

  private defect(message: string): void {
    const { packets } = this.tables.parts
    const before = this.parts.map(({ choice }) => Formatter.format(packets[choice.subject]?.envelope.message))
    this.visitor.defect(before.length === 0 ? message : `${message} (in a batch, after ${before.join(", ")})`)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Actions and requests with a guard. A guard may read the whole state, so a site alone does not say whether they are
// possible.

/** An action or a request of one actor, and its guard. */
interface Guarded<H> {
  readonly choice: Choice
  readonly guard: CachedPredicate<H>
}

const guardedRequests = <H>(tables: Tables<H>, { requests }: Choices<H>): ReadonlyArray<Guarded<H>> =>
  requests.flatMap((choice, index) => {
    const { name, node, when } = tables.layout.world.clients?.[index] ?? {}
    if (node === undefined || when === undefined) return []
    return {
      choice,
      guard: new CachedPredicate(tables, `guard of "${name}"`, (view) => !view.down(node) && when(view)),
    }
  })

const guardedActions = <H>(tables: Tables<H>, choices: Choices<H>): ReadonlyArray<Guarded<H>> => {
  const { members, actors, world } = tables.layout
  return actors.flatMap((actor) =>
    actor.actions.flatMap((index) => {
      const { name, when } = world.actions?.[index] ?? {}
      if (when === undefined) return []
      const { role, self } = actor
      const guard = new CachedPredicate(
        tables,
        `guard of "${name}"`,
        (view) => !view.down(self.node) && when(view.state(role, self.node), { self, members, from: self }, view),
      )
      return { choice: choices.action(actor, index), guard }
    })
  )
}

// ---------------------------------------------------------------------------------------------------------------------
// All transitions together.

const isDelivery = ({ choice }: Move): boolean => choice.kind === "delivery"

/** Enumerates the transitions from a state. */
export class Successors<H> {
  private readonly tables: Tables<H>
  private readonly draft: Draft<H>
  private readonly choices: Choices<H>
  private readonly moves: Moves<H>
  private readonly crashes: Crashes<H>
  private readonly batches: Batches<H>
  private readonly guarded: ReadonlyArray<Guarded<H>>
  /** Whether the model has guards or batches. */
  private readonly hasOthers: boolean
  private readonly isTimely: boolean
  private readonly hasUrgent: boolean
  /** The moves that `gather` has found, followed by stale ones. */
  private readonly gathered: Array<Move> = []

  constructor(tables: Tables<H>) {
    const choices = this.choices = new Choices(tables)
    this.tables = tables
    this.draft = new Draft(tables)
    this.moves = new Moves(tables, choices)
    this.crashes = new Crashes(tables, this.draft)
    this.batches = new Batches(tables, this.draft, this.crashes, choices)
    this.guarded = [...guardedRequests(tables, choices), ...guardedActions(tables, choices)]
    this.hasOthers = this.guarded.length > 0 || (tables.layout.world.batch ?? 1) > 1
    this.isTimely = tables.layout.world.timely ?? false
    this.hasUrgent = tables.layout.world.urgent !== undefined
  }

  get bytes(): number {
    return this.moves.bytes
  }

  /** The row of the state before any role has started. */
  unstarted(): Int32Array {
    const { layout, sites, steps, width } = this.tables
    const row = new Int32Array(width)
    for (const actor of layout.actors) row[actor.index] = sites.of(steps.initial(actor), 0)
    return row
  }

  /** Visits every state in which all roles have started. */
  starts(visitor: Visitor): void {
    this.draft.row.set(this.unstarted())
    this.crashes.starts(visitor)
  }

  /** Visits every transition from the state whose row begins at `start`. Steps that change nothing are left out. */
  from(rows: Int32Array, start: number, visitor: Visitor): void {
    const { draft: { row }, gathered, tables: { width } } = this
    for (let i = 0; i < width; i++) row[i] = rows[start + i] ?? 0
    const count = this.gather(row)
    if (this.hasUrgent && this.takeUrgent(row, count, visitor)) return
    const timersWait = this.isTimely && gathered.slice(0, count).some(isDelivery)
    let hasOthers = this.hasOthers
    for (let i = 0; i < count; i++) {
      const move = gathered[i]
      if (move === undefined || (timersWait && move.choice.kind === "timer")) continue
      if (hasOthers && move.rank >= crashRank) {
        this.takeOthers(row, visitor)
        hasOthers = false
      }
      this.take(row, move, visitor)
    }
    if (hasOthers) this.takeOthers(row, visitor)
  }

  /**
   * The choices in a state, for a search that takes only one of them. It runs only the handlers that decide whether a
   * message must go first, so some of the choices may have no transition.
   */
  choicesIn(row: Int32Array): ReadonlyArray<Choice> {
    const { budget, layout } = this.tables
    this.draft.row.set(row)
    const all: Array<Choice> = []
    for (const actor of layout.actors) all.push(...this.choices.all(actor, at(row, actor.index), at(row, budget)))
    const arrives = (choice: Choice) => choice.kind === "delivery" && this.moves.ofChoice(row, choice).length > 0
    const urgent = all.filter((choice) => choice.isUrgent === true && arrives(choice))
    if (urgent.length > 0) return this.due(urgent)
    for (const { choice, guard } of this.guarded) {
      if (this.draft.has(choice.column) && guard.holds(row)) all.push(choice)
    }
    return this.isTimely && all.some(arrives) ? all.filter(({ kind }) => kind !== "timer") : all
  }

  /** Visits the transitions that begin with one of `choicesIn`, also those that only send a message again. */
  by(row: Int32Array, choice: Choice, visitor: Visitor): void {
    this.draft.row.set(row)
    for (const move of this.moves.ofChoice(row, choice)) this.take(row, move, visitor)
    const isMessage = choice.kind === "request" || choice.kind === "delivery" || choice.kind === "duplicate"
    const isAlone = choice.isUrgent === true || this.guarded.some((guarded) => guarded.choice === choice)
    if (isMessage && !isAlone) this.batches.beginWith(visitor, choice)
  }

  /** The names of the timers that could fire in this state if they had not used up their budgets. */
  withheld(row: Int32Array): ReadonlyArray<string> {
    const { budget, layout } = this.tables
    const names = layout.actors.flatMap((actor) =>
      this.choices.spentTimers(actor, at(row, actor.index), at(row, budget))
    )
    if (names.length === 0) return names
    const count = this.gather(row)
    const goesFirst = (move: Move) => move.choice.isUrgent === true || (this.isTimely && isDelivery(move))
    return this.gathered.slice(0, count).some(goesFirst) ? [] : names
  }

  /** Whether the time makes a difference to some step from this state. */
  dependsOnTime(row: Int32Array): boolean {
    return this.tables.clocks.tried.size > 0 &&
      this.choicesIn(row).some((choice) => this.moves.dependsOnTime(row, choice))
  }

  /** Delivers the urgent messages that are due among the gathered moves. Returns whether there are any. */
  private takeUrgent(row: Int32Array, count: number, visitor: Visitor): boolean {
    const urgent = this.gathered.filter(({ choice }, i) => i < count && choice.isUrgent === true)
    const due = this.due(urgent.map(({ choice }) => choice))
    for (const move of urgent) if (due.includes(move.choice)) this.take(row, move, visitor)
    return urgent.length > 0
  }

  /** The urgent messages that may arrive next: those of the first role that has any. */
  private due(urgent: ReadonlyArray<Choice>): ReadonlyArray<Choice> {
    const first = Math.min(...urgent.map(({ actor }) => actor))
    const due = urgent.filter(({ actor }) => actor === first)
    const { layout, parts } = this.tables
    const senderOf = ({ subject }: Choice) => parts.packets[subject]?.envelope.from.node
    const [next] = layout.world.inTurn === true ? due.map(senderOf).sort() : []
    return next === undefined ? due : due.filter((choice) => senderOf(choice) === next)
  }

  /** Gathers the moves that change the state, sorted by rank, and returns their number. */
  private gather(row: Int32Array): number {
    const { gathered } = this
    const actors = this.tables.layout.actors.length
    let count = 0
    for (let actor = 0; actor < actors; actor++) {
      const moves = this.moves.of(row, actor)
      for (let i = 0; i < moves.length; i++) {
        const move = moves[i]
        if (move === undefined || !this.changes(row, move)) continue
        let place = count++
        for (; place > 0; place--) {
          const earlier = gathered[place - 1]
          if (earlier === undefined || earlier.rank <= move.rank) break
          gathered[place] = earlier
        }
        gathered[place] = move
      }
    }
    return count
  }

  private changes(row: Int32Array, move: Move): boolean {
    if (move.isCertain) return true
    const { history } = this.tables
    for (let send = move.sends; send !== undefined; send = send.rest) {
      const site = row[send.actor] ?? 0
      if (this.siteAfter(site, send) !== site) return true
    }
    const before = row[history] ?? 0
    return this.historyAfter(before, move) !== before
  }

  private siteAfter(site: number, send: SendList): number {
    if (send.lastSite === site) return send.lastSum
    send.lastSite = site
    return send.lastSum = this.tables.sites.plus(site, send.packet)
  }

  private historyAfter(before: number, move: Move): number {
    return move.lastBefore === before ? move.lastAfter : this.record(before, move)
  }

  private record(before: number, move: Move): number {
    const { histories } = this.tables
    const history = move.first < 0 ? before : histories.after(before, move.first)
    move.lastAfter = move.second < 0 ? history : histories.after(history, move.second)
    move.lastBefore = before
    return move.lastAfter
  }

  /** Takes the steps that are not among the moves of a site. */
  private takeOthers(row: Int32Array, visitor: Visitor): void {
    for (const { choice, guard } of this.guarded) {
      if (!this.draft.has(choice.column) || !guard.holds(row)) continue
      for (const move of this.moves.ofChoice(row, choice)) if (this.changes(row, move)) this.take(row, move, visitor)
    }
    this.batches.visit(visitor)
  }

  private take(row: Int32Array, move: Move, visitor: Visitor): void {
    if (move.isStub) return this.takeStub(move, visitor)
    const { draft, tables: { budget, history } } = this
    const { next } = draft
    for (let actor = 0; actor < history; actor++) next[actor] = row[actor] ?? 0
    next[move.actor] = move.site
    next[history] = this.historyAfter(row[history] ?? 0, move)
    next[budget] = move.budgets
    for (let send = move.sends; send !== undefined; send = send.rest) {
      next[send.actor] = this.siteAfter(next[send.actor] ?? 0, send)
    }
    visitor.transition(next, move.events, move.choice.isOptional)
    if (move.torn !== undefined) this.tear(move.choice, move.torn, visitor)
  }

  private takeStub({ choice: { kind, actor }, defect }: Move, visitor: Visitor): void {
    if (defect !== undefined) visitor.defect(defect)
    else if (kind === "stop" || kind === "restart") this.crashes.between(visitor, kind, actor)
  }

  private tear({ column, consumes, actor }: Choice, { event, nowMs, sends }: TornStep, visitor: Visitor): void {
    const happen = () => {
      if (!this.draft.spend(column)) return false
      this.draft.consume(actor, consumes)
      this.draft.read(nowMs)
      this.draft.send(sends)
      this.draft.happen(event)
      return true
    }
    this.crashes.visit(visitor, { actor, happen })
  }
}
