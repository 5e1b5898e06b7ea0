/**
 * A partition as one role. Its durable state stands for the log of a whole cluster, and each step for one slot.
 *
 * @module
 */
import { Schema } from "effect"
import { Message, reply, Role } from "@synod/synod/role"

const [count, list] = [Schema.Natural, Schema.Array(Schema.Natural)]

/** The rows of the sender's bucket. Its messages are 0, 1, and so on. The last of its letters has the number `sent`. */
const Sender = Schema.Struct({ posted: count, lane: list, sent: count, letters: list })
const Receiver = Schema.Struct({ received: count, handled: list })
const Rows = Schema.Struct({ sender: Sender, receiver: Receiver })
export type Rows = typeof Rows.Type

export const empty: Rows = {
  sender: { posted: 0, lane: [], sent: 0, letters: [] },
  receiver: { received: 0, handled: [] },
}

export const Letter = Message.make("Letter", { number: count, message: count })
export const Received = Message.make("Received", { number: count })
export const Page = Message.make("Page", { epoch: count, rows: Rows })
export const Copied = Message.make("Copied", { epoch: count })
export const Directory = Message.make("Directory", { from: count, to: count })

const fields = {
  /** The buckets that it owns. A spare cluster has none. */
  from: count,
  to: count,
  phase: Schema.Literals(["spare", "serving", "frozen", "cut", "undone"]),
  epoch: count,
  rows: Rows,
}
export type State = Role.StateOf<typeof fields>

/** What a partition owns at first, and what it will give to another. */
export interface Plan {
  readonly owns?: readonly [from: number, to: number]
  readonly gives?: { readonly from: number; readonly to: number; readonly target: string }
}

export const owns = ({ from, to }: State, bucket: number) => from <= bucket && bucket < to

/** The steps that planted bugs replace. */
export const rules = {
  mayWrite: (state: State, bucket: number, { gives }: Plan) =>
    owns(state, bucket) && !(state.phase === "frozen" && gives !== undefined && bucket >= gives.from),
  mayDeliver: ({ phase }: State): boolean => phase !== "frozen",
  isNext: (number: number, received: number) => number === received + 1,
  copy: (rows: Rows) => rows,
  takesPage: (state: State, epoch: number) => state.phase === "spare" && epoch >= state.epoch,
  mayCut: (state: State, epoch: number) => state.phase === "frozen" && state.epoch === epoch,
  mayUndo: ({ phase }: State): boolean => phase === "frozen",
}
export type Rules = typeof rules

export const withSender = (state: State, change: Partial<Rows["sender"]>): State => ({
  ...state,
  rows: { ...state.rows, sender: { ...state.rows.sender, ...change } },
})

export const handle = (state: State, message: number, received = state.rows.receiver.received): State => ({
  ...state,
  rows: { ...state.rows, receiver: { received, handled: [...state.rows.receiver.handled, message] } },
})

export const make = ({ isNext, mayCut, mayDeliver, takesPage }: Rules, plan: Plan, receiver: number) =>
  Role.make("Partition", {
    receives: [Letter, Received, Page, Copied, Directory],
    sends: [Letter, Received, Page, Copied, Directory],
    state: fields,
    durable: ["from", "to", "phase", "epoch", "rows"],
    initial: (): State => {
      const [from, to] = plan.owns ?? [0, 0]
      return { from, to, phase: plan.owns ? "serving" : "spare", epoch: 0, rows: empty }
    },
    on: {
      *Letter(state, { message, number }) {
        if (!owns(state, receiver) || !mayDeliver(state)) return state
        const next = isNext(number, state.rows.receiver.received) ? handle(state, message, number) : state
        yield* reply(Received({ number: next.rows.receiver.received }))
        return next
      },
      *Received(state, { number }) {
        const { letters, sent } = state.rows.sender
        const left = letters.filter((_, at) => sent - letters.length + at >= number)
        return mayDeliver(state) ? withSender(state, { letters: left }) : state
      },
      *Page(state, { epoch, rows }) {
        if (!takesPage(state, epoch)) return state
        yield* reply(Copied({ epoch }))
        return { ...state, epoch, rows }
      },
      *Copied(state, { epoch }) {
        return plan.gives && mayCut(state, epoch) ? { ...state, phase: "cut", to: plan.gives.from } : state
      },
      *Directory(state, { from, to }) {
        return state.phase === "spare" ? { ...state, from, to, phase: "serving", epoch: 0 } : state
      },
    },
  })
