/**
 * The moves of a site: its choices with their outcomes, prepared once for all states that contain the site. A
 * transition of several steps is built as a draft instead.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import { at } from "../../internal/Rows.ts"
import * as Address from "../../model/Address.ts"
import { type Actor, crashable } from "./Layout.ts"
import { type Client, environment } from "./Model.ts"
import { noPacket, Pairs } from "./Parts.ts"
import type { Outcome, Outcomes, TornStep } from "./Steps.ts"
import { spent, type Tables } from "./Tables.ts"

// ---------------------------------------------------------------------------------------------------------------------
// What can happen at one site: requests, deliveries, losses, timers, actions and crashes.

/** Something that can happen to a role. A duplicate is a delivery that leaves a copy in the network. */
export interface Choice {
  readonly kind: "request" | "delivery" | "duplicate" | "loss" | "timer" | "action" | "stop" | "restart"
  readonly actor: number
  /** The id of the packet, or the index of the timer, the action or the node. */
  readonly subject: number
  /** The packet that leaves the network, or `noPacket`. */
  readonly consumes: number
  /** For a loss in an ordered link: how many packets are ahead of the lost one. Default: none. */
  readonly ahead?: number
  /** The column of the budget that it uses. */
  readonly column: number
  /** Whether the choice never has to happen. */
  readonly isOptional: boolean
  /** Whether the choice delivers one of the model's `urgent` messages. */
  readonly isUrgent?: boolean
  /**
   * Its rank among the choices of all sites: requests, then packets from old to new, timers and actions, and crashes.
   * So a counterexample tells its steps in a natural order.
   */
  readonly rank: number
}

/** The rank of stops. Restarts follow. */
export const crashRank = 2 ** 29

const own = (
  kind: "timer" | "action",
  { index }: Actor,
  subject: number,
  column: number,
  isOptional = false,
): Choice => (
  { kind, actor: index, subject, consumes: noPacket, column, isOptional, rank: crashRank - 1 }
)

/** The address that a client's requests come from. It differs between clients, and between the nodes that they ask. */
const addressOf = ({ name, node }: Client): Address.Address => Address.make(environment, name, node)

/** Lists the choices at a site that the budgets allow. */
export class Choices<H> {
  private readonly tables: Tables<H>
  /** By client. */
  readonly requests: ReadonlyArray<Choice>
  /** By actor. The first actor of a node stands for the node. */
  private readonly crashes: ReadonlyMap<number, ReadonlyArray<Choice>>
  /** By packet. */
  private readonly deliveries: Array<ReadonlyArray<Choice> | undefined> = []

  constructor(tables: Tables<H>) {
    const { columns, layout, parts } = this.tables = tables
    this.crashes = Map.groupBy(
      (["stop", "restart"] as const).flatMap((kind, i) =>
        crashable(layout, layout.world.faults?.[`${kind}s`]).map((node) => ({
          kind,
          actor: layout.actorsOfNode[node]?.[0]?.index ?? 0,
          subject: node,
          consumes: noPacket,
          column: columns[`${kind}s`],
          isOptional: true,
          rank: crashRank + i,
        }))
      ),
      ({ actor }) => actor,
    )
    this.requests = (layout.world.clients ?? []).map((client, i, { length }) => {
      const to = layout.actorAt.get(client.node)?.get(client.role.name)
      invariant(to !== undefined, `client ${client.name} asks a role that the model does not have`)
      return {
        kind: "request",
        actor: to.index,
        subject: parts.packet(addressOf(client), to, client.message, parts.codecsOf(client.role).receives),
        consumes: noPacket,
        column: columns.clients[i] ?? columns.unlimited,
        isOptional: client.optional ?? false,
        rank: i - length,
      }
    })
  }

  /** The requests without a guard to a site, and what can happen to its packets. */
  messages({ index }: Actor, site: number, budgets: number): ReadonlyArray<Choice> {
    const { clients, faults, network } = this.tables.layout.world
    const choices = this.requests.filter(({ actor }, i) => actor === index && clients?.[i]?.when === undefined)
    for (const packet of this.tables.sites.receivable(site)) {
      choices.push(...this.deliveries[packet] ??= this.deliveriesOf(index, packet))
    }
    // Only the first packet of an ordered link can arrive, but any can be lost.
    for (const { ahead, packet } of network === "ordered" && faults?.loss ? this.tables.sites.behind(site) : []) {
      const deliveries = this.deliveries[packet] ??= this.deliveriesOf(index, packet)
      choices.push(...deliveries.filter(({ kind }) => kind === "loss").map((loss) => ({ ...loss, ahead })))
    }
    return this.affordable(choices, budgets)
  }

  /** Everything that can happen at a site, except for guarded actions and requests. */
  all(actor: Actor, site: number, budgets: number): ReadonlyArray<Choice> {
    const { columns, layout, parts, sites } = this.tables
    const local = parts.locals[sites.locals[site] ?? 0]
    const messages = this.messages(actor, site, budgets)
    if (local === undefined || local.down) return messages.filter(({ kind }) => kind === "loss")
    const timers = local.timers.map((i) =>
      own("timer", actor, i, columns.timers[actor.index]?.[i] ?? columns.unlimited)
    )
    const actions = actor.actions.filter((i) => !layout.world.actions?.[i]?.when).map((i) => this.action(actor, i))
    return messages.concat(this.affordable(timers.concat(actions, this.crashes.get(actor.index) ?? []), budgets))
  }

  /** The names of the timers that are set at a site, and have used up a budget that was not 0. */
  spentTimers({ index, role }: Actor, site: number, budgets: number): ReadonlyArray<string> {
    const { columns, parts, sites } = this.tables
    const set = parts.locals[sites.locals[site] ?? 0]?.timers
    return role.timers.filter((_, timer) => {
      const column = columns.timers[index]?.[timer] ?? columns.unlimited
      return set?.includes(timer) && columns.limits[column] !== 0 &&
        this.tables.budgets.spend(budgets, column) === spent
    })
  }

  action(actor: Actor, index: number): Choice {
    const { columns, layout } = this.tables
    return own("action", actor, index, columns.unlimited, layout.world.actions?.[index]?.optional)
  }

  private deliveriesOf(actor: number, packet: number): ReadonlyArray<Choice> {
    const { columns, layout, parts, sites } = this.tables
    const envelope = parts.packets[packet]?.envelope
    const isUrgent = envelope !== undefined && layout.world.urgent?.(envelope) === true
    const choice = (kind: Choice["kind"], consumes: number, column: number): Choice => ({
      kind,
      actor,
      subject: packet,
      consumes,
      column,
      isOptional: kind !== "delivery",
      isUrgent: isUrgent && kind === "delivery",
      rank: sites.queue(packet),
    })
    // If an urgent packet stayed in a set, its repeats would come before everything else, and after every restart.
    return layout.world.network === "set" ? [choice("delivery", isUrgent ? packet : noPacket, columns.unlimited)] : [
      choice("delivery", packet, columns.unlimited),
      choice("duplicate", noPacket, columns.duplication),
      choice("loss", packet, columns.loss),
    ]
  }

  private affordable(choices: ReadonlyArray<Choice>, budgets: number): ReadonlyArray<Choice> {
    return choices.filter(({ column }) => this.tables.budgets.spend(budgets, column) !== spent)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The choices with their outcomes.

/** A list of packets, each with the actor that it goes to. */
export interface SendList {
  readonly actor: number
  readonly packet: number
  readonly rest: SendList | undefined
  /** The site that the packet last went to, and that site with the packet. Neighbouring states share most sites. */
  lastSite: number
  lastSum: number
}

/** One outcome of a choice. */
export interface Move {
  readonly choice: Choice
  /** The rank of the move's choice. */
  readonly rank: number
  readonly actor: number
  /** The site and the budgets after it. */
  readonly site: number
  readonly budgets: number
  /** The packets to other actors. */
  readonly sends: SendList | undefined
  /** The ids of its events, and those of the first and the second that the history records, or -1. */
  readonly events: ReadonlyArray<number>
  readonly first: number
  readonly second: number
  /** The history in which it was last tried, and the history after it. */
  lastBefore: number
  lastAfter: number
  /** Whether the move is a transition in every state. Otherwise its packets or its events must change something. */
  readonly isCertain: boolean
  readonly torn: TornStep | undefined
  /** Whether the move only stands for its choice: a crash that `Crashes` has to enumerate, or a handler with a `defect`. */
  readonly isStub: boolean
  readonly defect: string | undefined
}

/** A model with more moves than this forgets them, and prepares them again when it needs them. */
const maxMoves = 500_000

/** Prepares and remembers moves. Leaves out those that can never change anything. */
export class Moves<H> {
  private readonly tables: Tables<H>
  private readonly choices: Choices<H>
  /** Indices of `lists`, by site and budgets. */
  private readonly ids = new Pairs()
  private lists: Array<ReadonlyArray<Move>> = []
  private count = 0
  /** The loss events, by the packet and the number of packets ahead of it. */
  private readonly losses = new Pairs()
  /** The restart event of each node. */
  private readonly restarts: ReadonlyArray<number>

  constructor(tables: Tables<H>, choices: Choices<H>) {
    this.tables = tables
    this.choices = choices
    this.restarts = tables.layout.nodes.map((node) => tables.histories.event({ _tag: "Restarted", node }))
  }

  get bytes(): number {
    return this.ids.bytes + 260 * this.count
  }

  /** The moves of an actor in the state with this row, by rank. */
  of(row: Int32Array, actor: number): ReadonlyArray<Move> {
    const id = this.ids.get(row[actor] ?? 0, row[this.tables.budget] ?? 0)
    if (id >= 0) return this.lists[id] ?? []
    this.prepare(row)
    return this.of(row, actor)
  }

  /** The moves of one choice in the state with this row. They are not remembered. */
  ofChoice(row: Int32Array, choice: Choice): ReadonlyArray<Move> {
    const moves: Array<Move> = []
    this.add(moves, choice, at(row, choice.actor), at(row, this.tables.budget))
    return moves
  }

  /** Whether the time makes a difference to one choice in the state with this row. */
  dependsOnTime(row: Int32Array, choice: Choice): boolean {
    const { budget, budgets, sites } = this.tables
    const step = this.outcomes(choice, sites.locals[at(row, choice.actor)] ?? 0)
    return step !== undefined && budgets.allowed(at(row, budget), step).dependsOnTime === true
  }

  /** Prepares all new sites of a state together. Their steps run by rank, because that ranks the packets they send. */
  private prepare(row: Int32Array): void {
    if (this.count > maxMoves) {
      this.ids.clear()
      this.lists = []
      this.count = 0
    }
    const budgets = at(row, this.tables.budget)
    const actors = this.tables.layout.actors.filter(({ index }) => this.ids.get(at(row, index), budgets) < 0)
    const choices: Array<Choice> = []
    for (const actor of actors) choices.push(...this.choices.all(actor, at(row, actor.index), budgets))
    if (actors.length > 1) choices.sort((a, b) => a.rank - b.rank)
    const moves: Array<Move> = []
    for (const choice of choices) this.add(moves, choice, at(row, choice.actor), budgets)
    for (const { index } of actors) {
      this.ids.add(at(row, index), budgets, this.lists.push(moves.filter(({ actor }) => actor === index)) - 1)
    }
    this.count += actors.length + moves.length
  }

  private add(moves: Array<Move>, choice: Choice, before: number, budgetsBefore: number): void {
    const { parts, sites } = this.tables
    const { ahead, column, consumes, kind, rank, actor } = choice
    const local = sites.locals[before] ?? 0
    const step = this.outcomes(choice, local)
    const outcomes = step && this.tables.budgets.allowed(budgetsBefore, step)
    const defect = outcomes?.defect
    const isStub = outcomes === undefined || defect !== undefined
    const budgets = this.tables.budgets.spend(budgetsBefore, column)
    for (const outcome of isStub ? [unmoved(local, 0)] : outcomes.all) {
      const { event, idle, torn } = outcome
      let site = sites.with(sites.minus(before, consumes, ahead), outcome.local)
      for (const packet of outcome.sends) if (parts.targets[packet] === actor) site = sites.plus(site, packet)
      // A client's request counts as a step even if the role ignores it.
      const isCertain = site !== before || kind === "request" || isStub
      if (idle && !isCertain && kind !== "restart") continue
      const events = kind === "restart" ? [this.restarts[choice.subject] ?? 0, event] : [event]
      const [first = -1, second = -1] = idle ? events.slice(0, -1) : events
      const sends = this.sendListOf(actor, outcome.sends)
      // The fields that every state reads come first, so that they share a cache line.
      moves.push({
        isCertain,
        sends,
        lastBefore: -1,
        lastAfter: -1,
        rank,
        first,
        second,
        isStub,
        actor,
        site,
        budgets: this.tables.budgets.read(budgets, outcome.nowMs),
        events,
        choice,
        torn,
        defect,
      })
    }
  }

  private sendListOf(from: number, packets: ReadonlyArray<number>): SendList | undefined {
    return packets.reduceRight<SendList | undefined>((rest, packet) => {
      const actor = this.tables.parts.targets[packet] ?? 0
      return actor === from ? rest : { actor, packet, rest, lastSite: -1, lastSum: -1 }
    }, undefined)
  }

  /** The outcomes of a choice; `undefined` for all crashes but the plain restart of a node with one role. */
  private outcomes({ ahead = 0, kind, subject }: Choice, local: number): Outcomes | undefined {
    const { histories, layout, parts, steps } = this.tables
    if (kind === "stop" || (kind === "restart" && layout.actorsOfNode[subject]?.length !== 1)) return undefined
    if (kind === "restart") {
      const kept = steps.restart(local, "kept")
      const isPlain = kept.at === undefined && kept.all.every(({ torn }) => torn === undefined)
      return kept === steps.restart(local, "lost") && isPlain ? kept : undefined
    }
    if (kind === "timer") return steps.fire(local, subject)
    if (kind === "action") return steps.act(local, subject)
    const envelope = parts.packets[subject]?.envelope
    if (kind !== "loss" || envelope === undefined) return steps.receive(local, subject)
    const known = this.losses.get(subject, ahead)
    const event = known >= 0
      ? known
      : this.losses.add(subject, ahead, histories.event({ _tag: "Lost", envelope, ...ahead > 0 && { ahead } }))
    return { all: [unmoved(local, event)], defect: undefined }
  }
}

/** The outcome of an event in which the role does nothing. */
const unmoved = (local: number, event: number): Outcome => (
  { local, sends: [], event, idle: false, nowMs: undefined, torn: undefined }
)

// ---------------------------------------------------------------------------------------------------------------------
// Builds a transition step by step.

/** A transition from the state `row` to the state `next`, with its events. */
export class Draft<H> {
  readonly row: Int32Array
  readonly next: Int32Array
  /** The ids of the events, in order. */
  events: Array<number> = []
  private readonly tables: Tables<H>

  constructor(tables: Tables<H>) {
    this.tables = tables
    this.row = new Int32Array(tables.width)
    this.next = new Int32Array(tables.width)
  }

  /** Starts a new transition from `row`. */
  begin(): void {
    const { next, row, tables: { width } } = this
    for (let i = 0; i < width; i++) next[i] = row[i] ?? 0
    this.events = []
  }

  /** The local state of an actor in `row`. */
  local(actor: number): number {
    return this.tables.sites.locals[this.row[actor] ?? 0] ?? 0
  }

  /** Whether this bounded choice can still be used in `row`. */
  has(column: number): boolean {
    const { budget, budgets, columns } = this.tables
    return column === columns.unlimited || budgets.spend(at(this.row, budget), column) !== spent
  }

  /** Uses a bounded choice once. Returns false if it is used up: then there is no such transition. */
  spend(column: number): boolean {
    const { budget, budgets, columns } = this.tables
    if (column === columns.unlimited) return true
    const left = budgets.spend(at(this.next, budget), column)
    if (left === spent) return false
    this.next[budget] = left
    return true
  }

  /** Notes the time that a step has read, if any. */
  read(nowMs: number | undefined): void {
    const { budget, budgets } = this.tables
    this.next[budget] = budgets.read(at(this.next, budget), nowMs)
  }

  /** The outcomes of a step that comes next in the transition. */
  allowed(outcomes: Outcomes): Outcomes {
    return this.tables.budgets.allowed(at(this.next, this.tables.budget), outcomes)
  }

  /** Whether the times that its steps have read fit together. If not, there is no such transition. */
  get isPossible(): boolean {
    return this.next[this.tables.budget] !== spent
  }

  /** Removes a packet to this actor from the network; none if it is `noPacket`. */
  consume(actor: number, packet: number): void {
    this.next[actor] = this.tables.sites.minus(at(this.next, actor), packet)
  }

  /** Sets the local state of an actor. */
  put(actor: number, local: number): void {
    this.next[actor] = this.tables.sites.with(this.next[actor] ?? 0, local)
  }

  /** Sets the role's state after a step. The history does not record an idle step. */
  become(actor: number, outcome: Outcome): void {
    this.put(actor, outcome.local)
    this.read(outcome.nowMs)
    if (outcome.idle) this.events.push(outcome.event)
    else this.happen(outcome.event)
  }

  /** Adds packets to the network. */
  send(packets: ReadonlyArray<number>): void {
    const { next, tables } = this
    for (let i = 0; i < packets.length; i++) {
      const packet = packets[i] ?? 0
      const actor = tables.parts.targets[packet] ?? 0
      next[actor] = tables.sites.plus(next[actor] ?? 0, packet)
    }
  }

  /** Records an event in the history. */
  happen(event: number): void {
    const { histories, history } = this.tables
    this.events.push(event)
    this.next[history] = histories.after(this.next[history] ?? 0, event)
  }

  /** Whether the transition changes anything besides the budgets. */
  get isChange(): boolean {
    const { budget } = this.tables
    for (let i = 0; i < budget; i++) if (this.next[i] !== this.row[i]) return true
    return false
  }
}
