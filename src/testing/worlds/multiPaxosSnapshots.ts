/**
 * Small worlds for the snapshots of Multi-Paxos: some replicas drop decided slots that others still lack.
 *
 * @module
 */
import * as Model from "../explore/Model.ts"
import { always, sometimes } from "../explore/Property.ts"
import * as Log from "../../model/Log.ts"
import * as Slot from "../../model/Slot.ts"
import {
  agree,
  decidedIsHeld,
  type Decisions,
  oneProposalABallot,
  snapshotMeetsLog,
  valid,
} from "../../protocols/log/invariants.ts"
import * as Image from "../../protocols/log/Image.ts"
import { Compact } from "../../protocols/log/messages.ts"
import type { ReplicaState } from "../../protocols/multipaxos/state.ts"
import { ignore } from "../../role/Role.ts"
import { decisions, stage, type World } from "./multiPaxos.ts"

/** A small world in which replicas make snapshots. */
export interface SnapshotWorld extends World {
  /** How many slots each replica may compact into its snapshot: one at a time, at any moment after deciding them. */
  readonly compacts: { readonly [node: string]: number }
}

/** The part of a snapshot that represents a slot. The first part of a snapshot represents none. */
const partOf = (commands: unknown): string => JSON.stringify(commands)

/** The parts of the next snapshot, which covers one more slot. */
const nextParts = (state: ReplicaState): ReadonlyArray<string> => {
  const { log, snapshot } = state
  const parts = snapshot.length === 0 ? [partOf("image")] : Image.partsOf(state)
  return [...parts, partOf(Log.get(log, snapshot.end)?.commands)]
}

/** Whether a replica's snapshot contains exactly the decided commands. */
const isOfDecisions = (state: ReplicaState, history: Decisions): boolean =>
  Image.partsOf(state, 1).every((part, slot) => part === partOf(history[slot]?.[0]))

/**
 * Replicas that take over from each other, drop decided slots, and send snapshots to replicas that lack those slots.
 */
export const snapshots = (name: string, { compacts, ...options }: SnapshotWorld): Model.Model<Decisions> => {
  const { proposed, quorums, role, world } = stage(options)
  const compact = Model.action("Compact", role, (state: ReplicaState, situation) => {
    const end = Slot.advance(state.snapshot.end)
    if (end > Math.min(state.chosen, compacts[situation.self.node] ?? 0)) return ignore(state)
    const message = Compact({ end, parts: nextParts(state) })
    return role.handle(state, { _tag: "Message", message }, situation) ?? ignore(state)
  })
  return Model.make({
    ...world,
    name,
    actions: [compact],
    history: decisions,
    properties: [
      always("agreement: no two replicas decide different commands for a slot", ({ history }) => agree(history)),
      always("validity: only proposed commands are decided", ({ history }) => valid(history, proposed)),
      always("a ballot proposes one thing per slot", (view) => oneProposalABallot(view.states(role))),
      always("a decided command is held by a quorum", (view) => decidedIsHeld(view.states(role), quorums.phase2)),
      always(
        "a snapshot contains the decided commands",
        (view) => view.states(role).every((state) => isOfDecisions(state, view.history)),
      ),
      always("a log continues where its snapshot ends", (view) => view.states(role).every(snapshotMeetsLog)),
      sometimes("a command is decided", ({ history }) => history.flat(2).length > 0),
      ...Object.entries(options.reaches ?? {}).map(([what, reached]) =>
        sometimes<Decisions>(what, (view) => reached(view.states(role), view.history))
      ),
    ],
  })
}
