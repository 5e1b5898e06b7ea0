/**
 * Small worlds for the snapshots of any replicated log: some replicas drop decided slots that others still lack.
 *
 * @module
 */
import * as Slot from "../../model/Slot.ts"
import type { Common } from "../../protocols/log/Action.ts"
import { entryAt } from "../../protocols/log/Entry.ts"
import * as Image from "../../protocols/log/Image.ts"
import { type Decisions, snapshotMeetsLog } from "../../protocols/log/invariants.ts"
import { Compact } from "../../protocols/log/messages.ts"
import type { LogState } from "../../protocols/log/state.ts"
import type * as Message from "../../role/Message.ts"
import { ignore, type Role } from "../../role/Role.ts"
import * as Model from "../explore/Model.ts"
import { always, type Property } from "../explore/Property.ts"
import { decisions, propertiesOf, type Replaceable, stage, type Subject, type World } from "./log.ts"

/** The replicas of a small world that make snapshots. */
export interface Compactions {
  /** How many slots each replica may compact into its snapshot: one at a time, at any moment after deciding them. */
  readonly compacts: { readonly [node: string]: number }
}

/** The part of a snapshot that represents a slot. The first part of a snapshot represents none. */
const partOf = (commands: unknown): string => JSON.stringify(commands)

/** The parts of the next snapshot, which covers one more slot. */
const nextParts = (state: LogState): ReadonlyArray<string> => {
  const { log, snapshot } = state
  const parts = snapshot.length === 0 ? [partOf("image")] : Image.partsOf(state)
  return [...parts, partOf(entryAt(log, snapshot.end).commands)]
}

/** Whether a replica's snapshot contains exactly the decided commands. */
const isOfDecisions = (state: LogState, history: Decisions): boolean =>
  Image.partsOf(state, 1).every((part, slot) => part === partOf(history[slot]?.[0]))

/** The step in which a replica moves one more decided slot into its snapshot. */
export const compaction = <State extends Replaceable, Own extends Message.Any>(
  role: Role<State, Common | Own>,
  compacts: Compactions["compacts"],
): Model.Action =>
  Model.action("Compact", role, (state: State, situation) => {
    const end = Slot.advance(state.snapshot.end)
    if (end > Math.min(state.chosen, compacts[situation.self.node] ?? 0)) return ignore(state)
    const message = Compact({ end, parts: nextParts(state) })
    return role.handle(state, { _tag: "Message", message }, situation) ?? ignore(state)
  })

/** The safety of snapshots, in a world whose history has the decisions. */
export const ofSnapshots = <State extends Replaceable, H>(
  role: Role<State>,
  decisionsIn: (history: H) => Decisions,
): ReadonlyArray<Property<H>> => [
  always(
    "a snapshot contains the decided commands",
    (view) => view.states(role).every((state) => isOfDecisions(state, decisionsIn(view.history))),
  ),
  always("a log continues where its snapshot ends", (view) => view.states(role).every(snapshotMeetsLog)),
]

/**
 * Replicas that take over from each other, drop decided slots, and send snapshots to replicas that lack those slots.
 */
export const snapshots = <State extends Replaceable, Own extends Message.Any>(
  subject: Subject<State, Own>,
  name: string,
  { compacts, ...options }: World<State, Own> & Compactions,
): Model.Model<Decisions> => {
  const staged = stage(subject, options)
  const { role, world } = staged
  return Model.make({
    ...world,
    name,
    actions: [compaction(role, compacts)],
    history: decisions,
    properties: [
      ...propertiesOf(subject, staged, options),
      ...ofSnapshots(role, (history: Decisions) => history),
    ],
  })
}
