/**
 * What every replicated log promises, judged by the events and answers of its interface.
 *
 * @module
 */
import { Equal } from "effect"
import * as Log from "../../../model/Log.ts"
import type { Engine } from "../../../protocols/log/Engine.ts"
import { Leading } from "../../../protocols/log/events.ts"
import { agree, valid } from "../../../protocols/log/invariants.ts"
import type { Replaceable } from "../../../protocols/log/restore.ts"
import type * as Model from "../../explore/Model.ts"
import { emittedIn } from "../../explore/narrow.ts"
import { always, type Property, sometimes, type View } from "../../explore/Property.ts"
import { linearizableReads, type Read, type Readings, readings } from "../logReads.ts"
import type { Achievement } from "./restarting.ts"

/** The decisions, the reads, and every leadership that a replica has announced. */
export interface Annals extends Readings {
  /** The nodes that have led, by round. */
  readonly leaders: { readonly [round: number]: ReadonlyArray<string> }
}

/** Records the annals. */
export const annals: Model.History<Annals> = {
  initial: { ...readings.initial, leaders: {} },
  record: (history, event) => {
    let { leaders } = history
    for (const { ballot: { node, round } } of emittedIn(event, Leading)) {
      leaders = { ...leaders, [round]: [...new Set(leaders[round]).add(node)].sort() }
    }
    return { ...readings.record(history, event), leaders }
  },
}

/** Whether a replica has decided this command. */
export const isDecided = (command: string) => ({ history }: View<Annals>): boolean =>
  history.decisions.flat(2).includes(command)

/** What a log achieves. */
export const decision: Achievement<Annals> = { what: "a slot is decided", count: ({ decisions }) => decisions.length }

/** Whether each decided slot is on this many disks. A disk that was lost counts until its node votes again. */
const isHeld = ({ role }: Engine, copies: number) => ({ history, states }: View<Annals>): boolean =>
  history.decisions.every((decided, slot) =>
    decided.every((commands) =>
      states(role).filter(({ log, whole }) =>
        !whole || slot < Log.firstIndex(log) || Equal.equals(Log.get(log, slot)?.commands, commands)
      ).length >= copies
    )
  )

/**
 * The safety of a log whose clients propose these commands, and whose decisions must be on this many disks. Some
 * behaviour must decide a command.
 */
export const ofDecisions = (
  engine: Engine,
  proposed: ReadonlyArray<string>,
  copies: number,
): ReadonlyArray<Property<Annals>> => [
  always("agreement: no two replicas decide different commands for a slot", ({ history }) => agree(history.decisions)),
  always("validity: only proposed commands are decided", ({ history }) => valid(history.decisions, proposed)),
  always(`durability: a decided command stays on ${copies} or more disks`, isHeld(engine, copies)),
  // In a log that is not ordered, a leadership is a round and a node. So it has one leader by definition.
  ...engine.isOrdered
    ? [
      always<Annals>("each round has one leader", ({ history }) =>
        Object.values(history.leaders).every((nodes) => nodes.length === 1)),
    ]
    : [],
  sometimes("a command is decided", ({ history }) => history.decisions.flat(2).length > 0),
]

/** Whether a read has been asked and answered. */
export const isAnswered = (read: Read | undefined): boolean => read !== undefined && read.answers.length > 0

/** The safety of reads. Some behaviour must answer one. */
export const ofReads: ReadonlyArray<Property<Annals>> = [
  ...linearizableReads,
  sometimes("a read is answered", ({ history }) => Object.values(history.reads).some(isAnswered)),
]

/** Some behaviour must reach a state of this node, or the world says nothing about it. */
export const reaches = (
  what: string,
  { role }: Engine,
  node: string,
  is: (state: Replaceable) => boolean,
): Property<Annals> => sometimes(what, ({ state }) => is(state(role, node)))

/** Some behaviour must have two leaders. Otherwise a world says nothing about a change of leader. */
export const takesOver: Property<Annals> = sometimes(
  "a second node leads",
  ({ history }) => new Set(Object.values(history.leaders).flat()).size > 1,
)
