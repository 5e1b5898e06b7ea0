/**
 * What a log promises if every member proposes. The state of its replicas is unknown, so only events and answers count.
 *
 * @module
 */
import { Equal } from "effect"
import { Decided, Snapshotted } from "../../protocols/log/events.ts"
import { ProposalsDecided } from "../../protocols/log/messages.ts"
import * as Message from "../../role/Message.ts"
import { type Handled, sentIn } from "../explore/Event.ts"
import type * as Model from "../explore/Model.ts"
import { always, type Property, sometimes } from "../explore/Property.ts"
import { agreement, isAnswered, noEarlyRead, type Readings, readings, validity } from "./logProperties.ts"

interface Reported {
  /** The next slot that it must decide, in its current life. */
  readonly next: number
  /** The end of its latest snapshot, in any life. */
  readonly snapshotEnd: number
}

const rules = {
  order: "order: a replica reports each slot once, and leaves none out",
  answers: "a client is answered only with a decided slot that holds its command",
  snapshots: "a replica reports only snapshots that were made, and loses none",
}

/** The decisions, the reads and the answers. */
export interface Reports extends Readings {
  readonly replicas: { readonly [node: string]: Reported }
  /** The requests whose commands were acknowledged, in rising order. */
  readonly acknowledged: ReadonlyArray<number>
  /** Whether a replica has started without reporting its snapshot. Its node would wait for that. */
  readonly startedSilently: boolean
  /** The rule that the last step has broken. */
  readonly broken: keyof typeof rules | null
}

export const reportedBy = ({ replicas }: Reports, node: string): Reported =>
  replicas[node] ?? { next: 0, snapshotEnd: 0 }

/** The snapshot that any node makes of the slots below `end`. */
export const partsBelow = (end: number): ReadonlyArray<string> => end === 0 ? [] : [`head of ${end}`, `rest of ${end}`]

const afterEvents = (history: Reports, { emitted, self: { node }, stimulus }: Handled): Reports => {
  let { next, snapshotEnd } = reportedBy(history, node)
  let { broken } = history
  for (const event of emitted) {
    if (Message.is(Decided, event) && event.slot !== next++) broken = "order"
    if (!Message.is(Snapshotted, event)) continue
    const { end, first, parts } = event
    if (first > end || end < snapshotEnd || !Equal.equals([...parts], partsBelow(end))) broken = "snapshots"
    next = Math.max(next, first)
    snapshotEnd = end
  }
  const startedSilently = history.startedSilently ||
    (stimulus._tag === "Start" && !emitted.some((event) => Message.is(Snapshotted, event)))
  return { ...history, broken, startedSilently, replicas: { ...history.replicas, [node]: { next, snapshotEnd } } }
}

const afterAnswers = (history: Reports, step: Handled, commands: ReadonlyArray<string>): Reports => {
  let { acknowledged, broken } = history
  for (const { message: { requests, slot } } of sentIn(step, ProposalsDecided)) {
    for (const { index, request } of requests) {
      if (history.decisions[slot]?.some((held) => held[index] === commands[request]) !== true) broken = "answers"
      acknowledged = [...new Set(acknowledged).add(request)].sort((one, other) => one - other)
    }
  }
  return { ...history, acknowledged, broken }
}

/** The history of a world with these commands. The number of a request is the index of its command. */
export const reportsOn = (commands: ReadonlyArray<string>): Model.History<Reports> => ({
  initial: { ...readings.initial, replicas: {}, acknowledged: [], startedSilently: false, broken: null },
  record: (history, event) => {
    if (event._tag === "Restarted") {
      return {
        ...history,
        replicas: { ...history.replicas, [event.node]: { ...reportedBy(history, event.node), next: 0 } },
      }
    }
    if (event._tag !== "Handled") return history
    return afterAnswers(afterEvents({ ...history, ...readings.record(history, event) }, event), event, commands)
  },
})

const keeps = (rule: keyof typeof rules): Property<Reports> =>
  always(rules[rule], ({ history }) => history.broken !== rule)

/** The safety of a log whose clients propose these commands. Some behaviour must acknowledge one. */
export const ofCommands = (commands: ReadonlyArray<string>): ReadonlyArray<Property<Reports>> => [
  agreement,
  validity(commands),
  keeps("order"),
  keeps("answers"),
  sometimes("a command is acknowledged", ({ history }) => history.acknowledged.length > 0),
]

/** The safety of reads. They may miss empty slots, since a member can skip its own without telling a quorum. */
export const ofReads: ReadonlyArray<Property<Reports>> = [
  always(
    "a read covers all commands that were decided before it was asked",
    ({ history: { decisions, reads } }) =>
      Object.values(reads).every(({ answers, decidedBefore }) =>
        answers.every((slot) => decisions.slice(slot, decidedBefore).flat(2).length === 0)
      ),
  ),
  noEarlyRead,
  sometimes("a read is answered", ({ history }) => Object.values(history.reads).some(isAnswered)),
]

/** The safety of snapshots. Some behaviour must make one. */
export const ofSnapshots: ReadonlyArray<Property<Reports>> = [
  always("a replica emits Snapshotted when it starts", ({ history }) => !history.startedSilently),
  keeps("snapshots"),
  sometimes(
    "a node makes a snapshot",
    ({ history }) => Object.values(history.replicas).some(({ snapshotEnd }) => snapshotEnd > 0),
  ),
]
