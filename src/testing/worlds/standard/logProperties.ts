/**
 * What every replicated log promises, judged by the events and answers of its interface.
 *
 * @module
 */
import { Effect, Equal } from "effect"
import * as Log from "../../../model/Log.ts"
import type { Engine, Replaceable } from "../../../protocols/log/Engine.ts"
import { Leading } from "../../../protocols/log/events.ts"
import { agree, valid } from "../../../protocols/log/invariants.ts"
import { InvalidModel } from "../../explore/InvalidModel.ts"
import { emittedIn, Judge } from "../../explore/Judge.ts"
import * as Layout from "../../explore/Layout.ts"
import type * as Model from "../../explore/Model.ts"
import { always, type Property, sometimes, type View } from "../../explore/Property.ts"
import { Walker } from "../../explore/Walker.ts"
import { linearizableReads, type Read, type Readings, readings } from "../logReads.ts"
import type { Achievement, WorldConfig } from "./WorldConfig.ts"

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

/** The members that lead in every way in which the world can start. */
const leadersAtStart = (walker: Walker<Annals>, members: ReadonlyArray<string>): ReadonlyArray<string> => {
  const { steps } = walker.starts()
  return members.filter((node) => {
    const leads = ({ history }: View<Annals>) => Object.values(history.leaders).flat().includes(node)
    const judge = new Judge(walker.tables, `whether ${node} leads`, leads)
    return steps.length > 0 && steps.every(({ row }) => judge.holds(row))
  })
}

/**
 * Finds a log in which another member leads from the start than its claims say. Its worlds would give every node the
 * wrong part.
 *
 * Returns the problem and its cure. An invalid model is left for its search to report.
 */
export const misfitOf = (
  world: Model.Model,
  { claims, first, members }: WorldConfig,
): Effect.Effect<string | undefined> =>
  Effect.gen(function* () {
    if (claims.firstLeader === "nobody") return undefined
    const model: Model.Model<Annals> = { ...world, history: annals }
    const leaders = leadersAtStart(new Walker(model, yield* Layout.make(model)), members)
    const rival = leaders.find((node) => node !== first)
    if (rival === undefined) return undefined
    return leaders.length > 1
      ? `${leaders.join(" and ")} lead from the start: let only one member lead, or claim firstLeader: "nobody"`
      : `${rival} leads from the start, and not ${first}: claim firstLeader: ${members.indexOf(rival)}`
  }).pipe(
    Effect.catchTag("InvalidModel", () => Effect.undefined),
    Effect.catchDefect((defect) => defect instanceof InvalidModel ? Effect.undefined : Effect.die(defect)),
  )
