/**
 * How an update travels from the head to the tail ("Chain Replication for Supporting High Throughput and Availability", van
 * Renesse and Schneider 2004, section 3).
 *
 * A server syncs an entry before it passes it on. So it holds all that its successor has got from it, which is the paper's
 * Update Propagation Invariant, and every server holds what reaches the tail.
 *
 * @module
 */
import { LogParts, OrderedLog } from "../../protocols/mod.ts"
import { Log, send, type Situation, Slot } from "../../role/mod.ts"
import { Ack, Missing, Pass } from "./messages.ts"
import type { Action, Head, Rules, State } from "./state.ts"

/** The head hands entries to its successor. */
export function* spread({ links }: Head, append: OrderedLog.Append, { self }: Situation): Action<void> {
  const chain = links.map(({ node }) => node)
  const [successor] = chain
  if (successor !== undefined) yield* send({ ...self, node: successor }, Pass({ append, chain }))
}

/** A server appends the entries, and passes them to its successor. The tail acknowledges them. */
export function* pass(state: State, message: Pass, situation: Situation, rules: Rules): Action {
  const { append, chain } = message
  const { ballot, chosen, entries, first } = append
  const { self } = situation
  const head = { ...self, node: ballot.node }
  if (rules.compare(ballot, state) < 0) return state
  const server = yield* LogParts.follow(state, ballot, situation, rules)
  if (!OrderedLog.continues(server, append)) {
    if (!server.asked) yield* send(head, Missing({ ballot, first: OrderedLog.matchedEnd(server) }))
    return { ...server, asked: true }
  }
  const successor = chain[chain.indexOf(self.node) + 1]
  if (successor !== undefined) yield* send({ ...self, node: successor }, message)
  else yield* send(head, Ack({ ballot, end: Slot.advance(first, entries.length), chain }))
  return yield* rules.learn(OrderedLog.withEntries(server, append), ballot, chosen)
}

/** The head commits only what every server of the chain holds. */
export const holdsAll = ({ links }: Head, { holders }: OrderedLog.Held): boolean =>
  links.every(({ node }) => holders.includes(node))

/** The head counts the copies that the tail vouches for. */
export function* acknowledged(state: Head, { ballot, chain, end }: Ack, situation: Situation, rules: Rules): Action {
  let head = state
  for (const node of chain) {
    const from = { ...situation.self, node }
    head = yield* OrderedLog.appended<State>(head, OrderedLog.Appended({ ballot, end }), { ...situation, from }, rules)
  }
  return head
}

/** Whether a log that ends at this slot lacks only a few committed entries, which the head still has. */
export const isNear = ({ chosen, log }: Head, end: Slot.Slot, { maxTransfer }: Rules): boolean =>
  end >= Math.max(Log.firstIndex(log), chosen - maxTransfer)

/** The head sends its entries from a slot on down the chain again. Servers that have them only pass them on. */
export function* resend(head: Head, from: Slot.Slot, situation: Situation, rules: Rules): Action<void> {
  for (let first = from; first < Log.endIndex(head.log);) {
    const append = OrderedLog.appendFrom(head, first, rules.ballotOf(head, situation), rules)
    yield* rules.spread(head, append, situation)
    first = Slot.advance(first, append.entries.length)
  }
}

/** The head fills a gap in a server's log. A server that is far behind catches up at the next heartbeat instead. */
export function* fillGap(head: Head, { ballot, first }: Missing, situation: Situation, rules: Rules): Action {
  if (rules.compare(ballot, head) === 0 && isNear(head, first, rules)) yield* resend(head, first, situation, rules)
  return head
}
