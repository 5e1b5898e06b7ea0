/**
 * Decides slots in order. The paper says that a replica executes them (section 4.2).
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import { emit } from "../../role/Command.ts"
import { digest } from "../../role/signing.ts"
import { Decided } from "../log/events.ts"
import type { Action, Context } from "./Action.ts"
import { commandsOf, weightOf } from "./Batch.ts"
import { certify, isAlike } from "./certificates.ts"
import { checkpoint, summaryOf } from "./checkpoints.ts"
import { type Committed, Milestone } from "./messages.ts"
import { answer } from "./requests.ts"
import { at, isActive, put, type State } from "./state.ts"
import { endOf } from "./statements.ts"
import { wait } from "./suspecting.ts"

/** Milestones are at least this far apart. */
export const leastSpacing = 4096

/** The greatest power of two that has a multiple in (before, after]. */
const spacingOf = (before: number, after: number): number => {
  let spacing = 1
  while (Math.floor(after / (2 * spacing)) > Math.floor(before / (2 * spacing))) spacing *= 2
  return spacing
}

/** Reports a decided slot. */
export function* tellOfSlot({ log, proofs }: State, slot: Slot.Slot): Action<void> {
  const { spacing } = at(proofs, slot)
  if (spacing >= leastSpacing) yield* emit(Milestone({ end: Slot.advance(slot), spacing }))
  yield* emit(Decided({ slot, commands: commandsOf(at(log, slot)) }))
}

/** Decides the next slot. */
export function* decide(state: State, { batch, commits }: Committed): Action {
  const { chosen: slot, votes } = state
  const [{ statement }] = commits
  const before = summaryOf(state, slot)
  const weight = before.weight + weightOf(batch)
  const history = yield* digest([before.history, statement.digest])
  const vote = Log.get(votes, slot)
  const isHeld = vote?.digest === statement.digest
  const next: State = {
    ...state,
    chosen: Slot.advance(slot),
    log: isHeld ? state.log : put(state.log, slot, batch, []),
    proofs: Log.append(state.proofs, { commits, history, weight, spacing: spacingOf(before.weight, weight) }),
    // A vote for another batch has lost for good.
    votes: isHeld || vote === undefined ? votes : Log.set(votes, slot, null),
  }
  yield* tellOfSlot(next, slot)
  return yield* answer(next, slot, batch)
}

/** The next slot, if a quorum has prepared a batch that the replica holds: committed-local in the paper. */
const nextCommitted = (state: State, context: Context): Committed | undefined => {
  const { chosen, log, unchecked, votes } = state
  const cast = state.commits.filter(({ statement }) => statement.slot === chosen)
  for (const { statement } of cast) {
    const commits = certify(cast.filter((other) => isAlike(other.statement, statement)), context)
    if (commits === undefined) continue
    const batch = Log.get(votes, chosen)?.digest === statement.digest
      ? at(log, chosen)
      : unchecked.find(({ vote }) => isAlike(vote.statement, statement))?.batch
    return batch && { batch, commits }
  }
}

/** Decides every slot that it can. If the replica is then beyond slot `since`, the primary has done its job. */
export function* proceed(state: State, since: Slot.Slot, context: Context): Action {
  let next = state
  for (let committed; (committed = nextCommitted(next, context)) !== undefined;) next = yield* decide(next, committed)
  const { chosen, incoming } = next
  if (chosen === since) return next
  next = {
    ...next,
    prepares: next.prepares.filter(({ statement }) => statement.slot >= chosen),
    commits: next.commits.filter(({ statement }) => statement.slot >= chosen),
    unchecked: next.unchecked.filter(({ vote }) => vote.statement.slot >= chosen),
    incoming: incoming !== null && endOf(incoming.manifest.certificate) > chosen ? incoming : null,
    idle: 0,
    stalled: 0,
  }
  // Slots of earlier views say nothing for a primary whose view has not begun.
  if (isActive(next)) next = yield* wait({ ...next, failures: 0 }, context)
  return yield* checkpoint(next, since, context)
}
