/**
 * What can happen at one site: requests, deliveries, losses, timers, actions and crashes.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import { invariant } from "../../role/invariant.ts"
import { spent } from "./Budgets.ts"
import { crashable, type Slot } from "./Layout.ts"
import { type Client, environment } from "./Model.ts"
import { noLetter } from "./Sites.ts"
import type { Tables } from "./Tables.ts"

/** Something that can happen to a role. A duplicate is a delivery that leaves a copy in the network. */
export interface Choice {
  readonly kind: "request" | "delivery" | "duplicate" | "loss" | "timer" | "action" | "stop" | "restart"
  readonly slot: number
  /** The id of the letter, or the index of the timer, the action or the node. */
  readonly subject: number
  /** The letter that leaves the network, or `noLetter`. */
  readonly consumes: number
  /** For a loss in an ordered link: how many letters are ahead of the lost one. Default: none. */
  readonly ahead?: number
  /** The column of the budget that it uses. */
  readonly column: number
  /** Whether it never has to happen. */
  readonly isOptional: boolean
  /** Whether it delivers one of the model's `urgent` messages. */
  readonly isUrgent?: boolean
  /**
   * Its rank among the choices of all sites: requests, then letters from old to new, timers and actions, and crashes.
   * So a counterexample tells its steps in a natural order.
   */
  readonly rank: number
}

/** The rank of stops. Restarts follow. */
export const crashRank = 2 ** 29

const own = (
  kind: "timer" | "action",
  { index }: Slot,
  subject: number,
  column: number,
  isOptional = false,
): Choice => (
  { kind, slot: index, subject, consumes: noLetter, column, isOptional, rank: crashRank - 1 }
)

/** The address that a client's requests come from. It differs between clients, and between the nodes that they ask. */
const addressOf = ({ name, node }: Client): Address.Address => Address.make(environment, name, node)

/** Lists the choices at a site that the budgets allow. */
export class Choices<H> {
  private readonly tables: Tables<H>
  /** By client. */
  readonly requests: ReadonlyArray<Choice>
  /** By slot. The first slot of a node stands for the node. */
  private readonly crashes: ReadonlyMap<number, ReadonlyArray<Choice>>
  /** By letter. */
  private readonly fates: Array<ReadonlyArray<Choice> | undefined> = []

  constructor(tables: Tables<H>) {
    const { columns, layout, parts } = this.tables = tables
    this.crashes = Map.groupBy(
      (["stop", "restart"] as const).flatMap((kind, i) =>
        crashable(layout, layout.world.faults?.[`${kind}s`]).map((node) => ({
          kind,
          slot: layout.slotsOfNode[node]?.[0]?.index ?? 0,
          subject: node,
          consumes: noLetter,
          column: columns[`${kind}s`],
          isOptional: true,
          rank: crashRank + i,
        }))
      ),
      ({ slot }) => slot,
    )
    this.requests = (layout.world.clients ?? []).map((client, i, { length }) => {
      const to = layout.slotAt.get(client.node)?.get(client.role.name)
      invariant(to !== undefined, `client ${client.name} asks a role that the model does not have`)
      return {
        kind: "request",
        slot: to.index,
        subject: parts.letter(addressOf(client), to, client.message, parts.codecsOf(client.role).receives),
        consumes: noLetter,
        column: columns.clients[i] ?? columns.unlimited,
        isOptional: client.optional ?? false,
        rank: i - length,
      }
    })
  }

  /** The requests without a guard to a site, and what can happen to its letters. */
  messages({ index }: Slot, site: number, budgets: number): ReadonlyArray<Choice> {
    const { clients, faults, network } = this.tables.layout.world
    const choices = this.requests.filter(({ slot }, i) => slot === index && clients?.[i]?.when === undefined)
    for (const letter of this.tables.sites.receivable(site)) {
      choices.push(...this.fates[letter] ??= this.fatesOf(index, letter))
    }
    // Only the first letter of an ordered link can arrive, but any can be lost.
    for (const { ahead, letter } of network === "ordered" && faults?.loss ? this.tables.sites.behind(site) : []) {
      const fates = this.fates[letter] ??= this.fatesOf(index, letter)
      choices.push(...fates.filter(({ kind }) => kind === "loss").map((loss) => ({ ...loss, ahead })))
    }
    return this.affordable(choices, budgets)
  }

  /** Everything that can happen at a site, except for guarded actions and requests. */
  all(slot: Slot, site: number, budgets: number): ReadonlyArray<Choice> {
    const { columns, layout, parts, sites } = this.tables
    const local = parts.locals[sites.locals[site] ?? 0]
    const messages = this.messages(slot, site, budgets)
    if (local === undefined || local.down) return messages.filter(({ kind }) => kind === "loss")
    const timers = local.timers.map((i) => own("timer", slot, i, columns.timers[slot.index]?.[i] ?? columns.unlimited))
    const actions = slot.actions.filter((i) => !layout.world.actions?.[i]?.when).map((i) => this.action(slot, i))
    return messages.concat(this.affordable(timers.concat(actions, this.crashes.get(slot.index) ?? []), budgets))
  }

  /** The names of the timers that are set at a site, and have used up a budget that was not 0. */
  spentTimers({ index, role }: Slot, site: number, budgets: number): ReadonlyArray<string> {
    const { columns, parts, sites } = this.tables
    const set = parts.locals[sites.locals[site] ?? 0]?.timers
    return role.timers.filter((_, timer) => {
      const column = columns.timers[index]?.[timer] ?? columns.unlimited
      return set?.includes(timer) && columns.limits[column] !== 0 &&
        this.tables.budgets.spend(budgets, column) === spent
    })
  }

  action(slot: Slot, index: number): Choice {
    const { columns, layout } = this.tables
    return own("action", slot, index, columns.unlimited, layout.world.actions?.[index]?.optional)
  }

  private fatesOf(slot: number, letter: number): ReadonlyArray<Choice> {
    const { columns, layout, parts, sites } = this.tables
    const envelope = parts.letters[letter]?.envelope
    const isUrgent = envelope !== undefined && layout.world.urgent?.(envelope) === true
    const fate = (kind: Choice["kind"], consumes: number, column: number): Choice => ({
      kind,
      slot,
      subject: letter,
      consumes,
      column,
      isOptional: kind !== "delivery",
      isUrgent: isUrgent && kind === "delivery",
      rank: sites.queue(letter),
    })
    // If an urgent letter stayed in a set, its repeats would come before everything else, and after every restart.
    return layout.world.network === "set" ? [fate("delivery", isUrgent ? letter : noLetter, columns.unlimited)] : [
      fate("delivery", letter, columns.unlimited),
      fate("duplicate", noLetter, columns.duplication),
      fate("loss", letter, columns.loss),
    ]
  }

  private affordable(choices: ReadonlyArray<Choice>, budgets: number): ReadonlyArray<Choice> {
    return choices.filter(({ column }) => this.tables.budgets.spend(budgets, column) !== spent)
  }
}
