/**
 * How a leader answers a follower that lacks slots, and how that follower takes its snapshot.
 *
 * @module
 */
import * as Ballot from "../../model/Ballot.ts"
import * as Slot from "../../model/Slot.ts"
import { emit, reply } from "../../role/Command.ts"
import type { StepContext } from "../../role/Step.ts"
import type { Action, LogRules } from "./Action.ts"
import { Served } from "./events.ts"
import { follow } from "./following.ts"
import type { Image } from "./Image.ts"
import { CatchUp, Part } from "./messages.ts"
import type { ReplicaOptions } from "./settings.ts"
import type { Leads, LogState } from "./state.ts"
import * as Transfer from "./transfer.ts"

/** Sends a follower the next parts of the snapshot. */
export function* sendParts<State extends LogState, Leading extends State & Leads>(
  state: Leading,
  request: CatchUp,
  context: StepContext,
  rules: LogRules<State>,
): Action<Leading> {
  const ballot = rules.ballotOf(state, context)
  const { index, parts, ...about } = yield* Transfer.serve(state, request, context, rules)
  for (const [offset, part] of parts.entries()) yield* reply(Part({ ballot, ...about, index: index + offset, part }))
  return Transfer.noteSent(state, { end: about.image.end, parts: index + parts.length }, context, rules)
}

/** Notes that a follower has been sent `count` slots from `first` on. */
export function* sentSlots<Leading extends Leads>(
  state: Leading,
  { count, first }: { readonly first: Slot.Slot; readonly count: number },
  context: StepContext,
  options: ReplicaOptions,
): Action<Leading> {
  const end = Slot.advance(first, count)
  yield* emit(Served({ node: context.from.node, first, received: null, isLast: end >= state.chosen }))
  return Transfer.noteSent(state, { end, parts: null }, context, options)
}

/** Takes a part of the leader's snapshot. Then the follower asks for more, or installs the complete snapshot. */
export function* takePart<State extends LogState>(
  state: State,
  message: Part,
  context: StepContext,
  rules: LogRules<State>,
): Action<State> {
  const { ballot, image, part } = message
  if (rules.compare(ballot, state) < 0) return state
  const follower = makeReady(yield* follow(state, ballot, context, rules), ballot, image)
  const taken = yield* Transfer.take(follower, { ...message, parts: [part] }, ballot, rules.attachedFiles)
  if (Transfer.expects(taken, image) && Transfer.complete(taken) !== null) {
    const installed = yield* Transfer.install(taken, image)
    yield* reply(CatchUp({ first: image.end, received: null }))
    return installed
  }
  const received = Transfer.received(taken)
  const isLast = received !== null && (received.position !== undefined || received.length % rules.maxParts === 0)
  if (taken !== follower && isLast) yield* reply(CatchUp({ first: taken.chosen, received }))
  return taken
}

/**
 * The follower, ready for parts of this snapshot if it is a later one than the incoming one, or comes from a later leader.
 * Parts of an earlier snapshot that arrive late change nothing. An incoming snapshot goes once the follower has learned all
 * that it covers.
 */
const makeReady = <State extends LogState>(state: State, ballot: Ballot.Ballot, image: Image): State => {
  const { chosen, incoming } = state
  if (image.end <= chosen) {
    return incoming !== null && incoming.image.end <= chosen ? { ...state, incoming: null } : state
  }
  const isNext = incoming === null || image.end > incoming.image.end ||
    !Transfer.expects(state, image) && Ballot.isGreaterThan(ballot, incoming.ballot)
  return isNext ? Transfer.begin(state, image, ballot) : state
}
