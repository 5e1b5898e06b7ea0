/**
 * What every replicated log promises, judged by the events and answers of its interface. All worlds of logs share these
 * histories and properties.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import * as Log from "../../model/Log.ts"
import type { Engine, Replaceable } from "../../protocols/log/Engine.ts"
import { Decided, Leading } from "../../protocols/log/events.ts"
import * as Image from "../../protocols/log/Image.ts"
import { agree, type Decisions, record, snapshotMeetsLog, valid } from "../../protocols/log/invariants.ts"
import { ReadAt, ReadIndex } from "../../protocols/log/messages.ts"
import type { LogState } from "../../protocols/log/state.ts"
import type { Role } from "../../role/Role.ts"
import { emittedIn } from "../explore/Event.ts"
import * as Model from "../explore/Model.ts"
import { always, type Property, sometimes, type View } from "../explore/Property.ts"

/** Records everything that replicas decide. */
export const decisions: Model.History<Decisions> = {
  initial: [],
  record: (history, event) => emittedIn(event, Decided).reduce(record, history),
}

const isReadIndex = Schema.is(ReadIndex.schema)
const isReadAt = Schema.is(ReadAt.schema)

/** What the history records of one read. */
export interface Read {
  /** How many slots any replica had decided when the read was asked. Each answer must cover at least as many. */
  readonly decidedBefore: number
  /** The distinct slots that answered it. */
  readonly answers: ReadonlyArray<number>
}

/** Everything that replicas decide, and each read by its request number. */
export interface Readings {
  readonly decisions: Decisions
  readonly reads: { readonly [request: number]: Read }
  /** Whether a read was answered with a slot that no replica had decided. */
  readonly isEarly: boolean
}

/** Records decisions, reads and their answers. */
export const readings: Model.History<Readings> = {
  initial: { decisions: decisions.initial, reads: {}, isEarly: false },
  record: (history, event) => {
    if (event._tag !== "Handled") return history
    const decided = decisions.record(history.decisions, event)
    const { stimulus } = event
    let { isEarly, reads } = history
    if (
      stimulus._tag === "Message" && isReadIndex(stimulus.message) && event.from.node === Model.environment &&
      reads[stimulus.message.request] === undefined
    ) {
      const { request } = stimulus.message
      reads = { ...reads, [request]: { decidedBefore: history.decisions.length, answers: [] } }
    }
    for (const { message } of event.sent) {
      if (!isReadAt(message)) continue
      const { requests, slot } = message
      isEarly ||= slot > decided.length
      for (const request of requests) {
        const read = reads[request]
        if (read === undefined || read.answers.includes(slot)) continue
        reads = { ...reads, [request]: { ...read, answers: [...read.answers, slot].sort() } }
      }
    }
    return { decisions: decided, reads, isEarly }
  },
}

/** Whether no answer to a read is stale. */
export const isCurrent = ({ answers, decidedBefore }: Read): boolean => answers.every((slot) => slot >= decidedBefore)

/** The decisions alone, or a history that holds them. */
type WithDecisions = Decisions | { readonly decisions: Decisions }

const decisionsIn = (history: WithDecisions): Decisions => "decisions" in history ? history.decisions : history

/** No slot has two decisions. */
export const agreement: Property<WithDecisions> = always(
  "agreement: no two replicas decide different commands for a slot",
  ({ history }) => agree(decisionsIn(history)),
)

/** Nothing is decided but these commands. */
export const validity = (proposed: ReadonlyArray<string>): Property<WithDecisions> =>
  always("validity: only proposed commands are decided", ({ history }) => valid(decisionsIn(history), proposed))

/** Some behaviour must decide a command. */
export const someDecision: Property<WithDecisions> = sometimes(
  "a command is decided",
  ({ history }) => decisionsIn(history).flat(2).length > 0,
)

/** No read index covers a slot that is still open. */
export const noEarlyRead: Property<Readings> = always(
  "a read is answered only with decided slots",
  ({ history }) => !history.isEarly,
)

/** No read is stale, and none is early. */
export const linearizableReads: ReadonlyArray<Property<Readings>> = [
  always(
    "a read covers all slots that were decided before it was asked",
    ({ history }) => Object.values(history.reads).every(isCurrent),
  ),
  noEarlyRead,
]

/** The decisions, the reads, and every leadership that a replica has announced. */
export interface LogHistory extends Readings {
  /** The nodes that have led, by round. */
  readonly leaders: { readonly [round: number]: ReadonlyArray<string> }
}

/** Records decisions, reads and leaders. */
export const logHistory: Model.History<LogHistory> = {
  initial: { ...readings.initial, leaders: {} },
  record: (history, event) => {
    let { leaders } = history
    for (const { ballot: { node, round } } of emittedIn(event, Leading)) {
      leaders = { ...leaders, [round]: [...new Set(leaders[round]).add(node)].sort() }
    }
    return { ...readings.record(history, event), leaders }
  },
}

/** The nodes that have led. */
export const leadersIn = ({ leaders }: LogHistory): ReadonlyArray<string> => Object.values(leaders).flat()

export const isDecided = (command: string) => ({ history }: View<LogHistory>): boolean =>
  history.decisions.flat(2).includes(command)

/** Whether each decided slot is on this many disks. A disk that was lost counts until its node votes again. */
const isHeld = ({ role }: Engine, copies: number) => ({ history, states }: View<LogHistory>): boolean =>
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
): ReadonlyArray<Property<LogHistory>> => [
  agreement,
  validity(proposed),
  always(`durability: a decided command stays on ${copies} or more disks`, isHeld(engine, copies)),
  // In a log that is not ordered, a leadership is a round and a node. So it has one leader by definition.
  ...engine.isOrdered
    ? [
      always<LogHistory>("each round has one leader", ({ history }) =>
        Object.values(history.leaders).every((nodes) => nodes.length === 1)),
    ]
    : [],
  someDecision,
]

/** Whether a read has been asked and answered. */
export const isAnswered = (read: Read | undefined): boolean => read !== undefined && read.answers.length > 0

/** The safety of reads. Some behaviour must answer one. */
export const ofReads: ReadonlyArray<Property<LogHistory>> = [
  ...linearizableReads,
  sometimes("a read is answered", ({ history }) => Object.values(history.reads).some(isAnswered)),
]

/** Some behaviour must reach a state of this node, or the world says nothing about it. */
export const reaches = (
  what: string,
  { role }: Engine,
  node: string,
  is: (state: Replaceable) => boolean,
): Property<LogHistory> => sometimes(what, ({ state }) => is(state(role, node)))

/** Some behaviour must have two leaders. Otherwise a world says nothing about a change of leader. */
export const takesOver: Property<LogHistory> = sometimes(
  "a second node leads",
  ({ history }) => new Set(leadersIn(history)).size > 1,
)

/** The part of a snapshot that represents a slot. The first part of a snapshot represents none. */
export const partOf = (commands: unknown): string => JSON.stringify(commands)

/** Whether a replica's snapshot contains exactly the decided commands. */
const isOfDecisions = (state: LogState, history: Decisions): boolean =>
  Image.partsOf(state, 1).every((part, slot) => part === partOf(history[slot]?.[0]))

export const ofSnapshots = <State extends LogState>(role: Role<State>): ReadonlyArray<Property<WithDecisions>> => [
  always(
    "a snapshot contains the decided commands",
    (view) => view.states(role).every((state) => isOfDecisions(state, decisionsIn(view.history))),
  ),
  always("a log continues where its snapshot ends", (view) => view.states(role).every(snapshotMeetsLog)),
]
