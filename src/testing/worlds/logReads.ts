/**
 * Small worlds for the reads of any replicated log: leaders take over from each other, and clients read at any moment.
 *
 * @module
 */
import { Schema } from "effect"
import * as Address from "../../model/Address.ts"
import { agree, type Decisions } from "../../protocols/log/invariants.ts"
import { ReadAt, ReadIndex } from "../../protocols/log/messages.ts"
import type * as Message from "../../role/Message.ts"
import * as Model from "../explore/Model.ts"
import { always, type Property, sometimes } from "../explore/Property.ts"
import { decisions, type Stage } from "./log.ts"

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

const isCurrent = ({ answers, decidedBefore }: Read) => answers.every((slot) => slot >= decidedBefore)

/** No read is stale, and none is early. */
export const linearizableReads: ReadonlyArray<Property<Readings>> = [
  always(
    "a read covers all slots that were decided before it was asked",
    ({ history }) => Object.values(history.reads).every(isCurrent),
  ),
  always("a read is answered only with decided slots", ({ history }) => !history.isEarly),
]

const client = Address.make(Model.environment, "Reader")

/** The readers of a small world. */
export interface Readers {
  /** How many reads clients send to each replica, at any moment. */
  readonly readers: { readonly [node: string]: number }
  /** Conditions that must be reachable. */
  readonly reaches?: { readonly [what: string]: (readings: Readings) => boolean }
}

/** Replicas that take over from each other while clients read. Checks that no read returns a stale slot. */
export const readsOn = <State extends object, Own extends Message.Any>(
  { role, world }: Stage<State, Own>,
  name: string,
  { reaches = {}, readers }: Readers,
): Model.Model<Readings> => {
  const nodes = Object.entries(readers).flatMap(([node, count]) => Array.from({ length: count }, () => node))
  const asked = nodes.map((node, request) =>
    Model.client(`read ${request}`, { node, role, message: ReadIndex({ client, request, askedMs: 0 }) })
  )
  return Model.make({
    ...world,
    name,
    clients: asked,
    history: readings,
    properties: [
      ...linearizableReads,
      always(
        "agreement: no two replicas decide different commands for a slot",
        ({ history }) => agree(history.decisions),
      ),
      ...Object.entries(reaches).map(([what, reached]) => sometimes<Readings>(what, ({ history }) => reached(history))),
    ],
  })
}
