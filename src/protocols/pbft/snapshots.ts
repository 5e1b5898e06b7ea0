/**
 * The parts of snapshots on a replica's disk: those of the stable one, and behind them those of the next.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import { emit } from "../../role/Command.ts"
import { violated } from "../../role/invariant.ts"
import { Snapshotted } from "../log/events.ts"
import type { Action } from "./Action.ts"
import { Reconciled } from "./messages.ts"
import { put, type State } from "./state.ts"
import { type Certificate, endOf, type Reached } from "./statements.ts"

/** The number of parts of the snapshot that a statement names. */
export const countOf = ({ end, image }: Reached): number =>
  image?.parts ?? violated(`the checkpoint at slot ${end} names no snapshot`)

/** The index at which the parts of the next snapshot begin. */
export const nextOf = ({ parts, snapshot }: State): number =>
  Log.firstIndex(parts) + (snapshot === null ? 0 : countOf(snapshot[0].statement))

/** The state with a part of the next snapshot. It overwrites a tentative one. */
export const staged = (state: State, index: number, part: Text.Text, digest: string): State => ({
  ...state,
  tentative: null,
  parts: put(state.parts, nextOf(state) + index, part, ""),
  digests: put(state.digests, nextOf(state) + index, digest, ""),
})

/** Reports the latest snapshot, stable or not, and where the log begins. */
export function* tellOfSnapshot(state: State): Action {
  const { parts, snapshot, tentative } = state
  const next = nextOf(state)
  const texts = tentative === null
    ? Log.slice(parts, Log.firstIndex(parts), next)
    : Log.slice(parts, next, next + countOf(tentative.statement))
  const end = tentative === null ? endOf(snapshot) : tentative.statement.end
  yield* emit(Snapshotted({ first: Slot.make(Log.firstIndex(state.log)), end, parts: Text.lazily(texts) }))
  return state
}

/** Makes the next snapshot the stable one, and drops the slots below `first`. */
export function* promote(state: State, snapshot: Certificate<Reached>, first: number): Action {
  const next = nextOf(state)
  const only = <A>(log: Log.Log<A>) =>
    Log.dropBefore(Log.truncateFrom(log, next + countOf(snapshot[0].statement)), next)
  if (state.outvotedAt !== null) yield* emit(Reconciled({}))
  return yield* tellOfSnapshot({
    ...state,
    outvotedAt: null,
    snapshot,
    tentative: null,
    incoming: null,
    parts: only(state.parts),
    digests: only(state.digests),
    log: Log.dropBefore(state.log, first),
    proofs: Log.dropBefore(state.proofs, first),
  })
}
