/**
 * The requests of a replica's own node, on their way into the log (section 4.1).
 *
 * The replica believes no answer of another node. It answers its client when it finds the request in a slot that it has
 * decided itself. A read is a request without a command.
 *
 * @module
 */
import * as Address from "../../model/Address.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import * as JsonText from "../../model/JsonText.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { send } from "../../role/Command.ts"
import { sign } from "../../role/signing.ts"
import { hasSameCommands } from "../log/Entry.ts"
import { ProposalRefused, ProposalsDecided, ProposalsUnresolved, type Propose, ReadAt } from "../log/messages.ts"
import type { Withdraw } from "../log/messages.ts"
import { type Action, type Context, leads, patienceOf, pipelineOf, primaryOf, role } from "./Action.ts"
import { type Batch, type Bundle, fits, isWellFormed } from "./Batch.ts"
import { Request } from "./messages.ts"
import { isActive, type Sent, type State } from "./state.ts"
import { Asked } from "./statements.ts"
import { growthOf, suspect } from "./suspecting.ts"

/** Lets a proposal wait for the next bundle. */
export function* onPropose(state: State, proposal: Propose, context: Context): Action {
  const { checks, maxPending } = context.rules
  const mayPropose = !checks || leads(state, context)
  if (mayPropose && Log.length(state.waiting) < maxPending) {
    return { ...state, waiting: Log.append(state.waiting, proposal) }
  }
  const reason = mayPropose && isActive(state) ? "Overloaded" : "NoLeader"
  yield* send(proposal.client, ProposalRefused({ request: proposal.request, reason }))
  return state
}

/** Forgets the waiting proposals that the client has given up. */
export const withdrawn = (state: State, { upTo }: Withdraw): State => ({
  ...state,
  waiting: Log.fromIterable(Array.from(state.waiting).filter(({ request }) => request > upTo)),
  sent: state.sent.filter(({ proposals, read }) => read !== null || proposals.some(({ request }) => request > upTo)),
})

/** The heartbeats after which the primary should have ordered a bundle. */
const deadlineOf = (state: State, context: Context): number => 2 * patienceOf(context) * growthOf(state)

/** Hands the waiting requests to the primary, as far as the pipeline has room. */
export function* bundle(state: State, context: Context): Action {
  const { rules: { maxBatch, maxMessageLength }, self } = context
  const { read, view, waiting } = state
  if (!isActive(state) || (Log.isEmpty(waiting) && read === null)) return state
  // A bundle that is overdue may be lost, and must not hold up the others.
  if (state.sent.filter(({ age }) => age < patienceOf(context)).length >= pipelineOf(context)) return state
  const first = Log.firstIndex(waiting)
  const next = Log.slice(waiting, first, first + maxBatch)
  const proposals = next.slice(
    0,
    JsonLength.fitting(next, ({ command }) => JsonText.lengthOf(command), maxMessageLength),
  )
  // If the primary could guess the ticket, it could order a read before the client has asked.
  const asked = Asked({ proposal: proposals[0]?.request ?? null, read: read?.request ?? null })
  const { signature: ticket } = yield* sign(asked)
  const own: Bundle = { ticket, commands: proposals.map(({ command }) => command) }
  const primary = primaryOf(view, context)
  if (primary !== self) yield* send(Address.make(primary, role), Request({ view, bundle: own }))
  return yield* bundle({
    ...state,
    waiting: Log.dropBefore(waiting, first + proposals.length),
    read: null,
    sent: [...state.sent, { ticket, proposals, read, age: 0 }],
    queue: primary === self ? [...state.queue, { node: self, bundle: own }] : state.queue,
  }, context)
}

/** The primary lets the bundle of a backup wait for a slot. Each backup has its own share of the queue. */
export const requested = (state: State, { bundle, view }: Request, context: Context): State => {
  const { from, rules } = context
  if (view !== state.view || !leads(state, context) || (rules.checks && bundle.commands.length > 0)) return state
  const theirs = state.queue.filter(({ node }) => node === from)
  const hasRoom = theirs.length < 2 * pipelineOf(context) && theirs.every((one) => one.bundle.ticket !== bundle.ticket)
  return hasRoom && isWellFormed([bundle]) && fits([bundle], rules)
    ? { ...state, queue: [...state.queue, { node: from, bundle }] }
    : state
}

/** Whether the primary has ordered a bundle as it was sent. */
const isIntact = ({ proposals }: Sent, { commands }: Bundle): boolean =>
  commands.length === proposals.length &&
  (proposals.every(({ command }, index) => command === commands[index]) ||
    hasSameCommands({ commands }, { commands: proposals.map(({ command }) => command) }))

/** Answers the requests of this node that a decided slot holds. */
export function* answer(state: State, slot: Slot.Slot, batch: Batch): Action {
  let { sent } = state
  let offset = 0
  for (const ordered of batch) {
    const own = sent.find((one) => one.ticket === ordered.ticket && isIntact(one, ordered))
    if (own !== undefined) {
      const { proposals, read } = own
      const requests = proposals.map(({ request }, index) => ({ request, index: offset + index }))
      if (proposals[0] !== undefined) yield* send(proposals[0].client, ProposalsDecided({ slot, requests }))
      if (read !== null) yield* send(read.client, ReadAt({ slot: Slot.advance(slot), requests: [read.request] }))
      sent = sent.filter((one) => one !== own)
    }
    offset += ordered.commands.length
  }
  return { ...state, sent }
}

/** Gives up the bundles of a view that is over. They may be decided or not. The node repeats its reads by itself. */
export function* abandon(state: State, { rules }: Context): Action {
  // The service checks the time of a command, so one that has waited through a view change would depose the next primary.
  const waiting = rules.checks ? Log.empty() : state.waiting
  const lost = [...state.sent.flatMap(({ proposals }) => proposals), ...rules.checks ? state.waiting : []]
  const requests = lost.map(({ request }) => request)
  if (lost[0] !== undefined) yield* send(lost[0].client, ProposalsUnresolved({ requests }))
  return { ...state, waiting, sent: [], queue: [] }
}

/** Counts a heartbeat for each bundle, and suspects a primary that leaves one out for too long. */
export function* age(state: State, context: Context): Action {
  const deadline = deadlineOf(state, context)
  const older = state.sent.map((one) => ({ ...one, age: one.age + 1 }))
  const aged = { ...state, sent: older.filter(({ age, proposals }) => age < deadline || proposals.length > 0) }
  const isOverdue = !leads(state, context) && older.some(({ age }) => age === deadline)
  return isOverdue ? yield* suspect(aged, context, "it has not ordered a request of this node") : aged
}
